package actors

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"nactor/actors/actorpb"
	"nactor/actors/replica"
	"nactor/internal/naming"
)

// A server that stands alone has no other node that could tell it after a restart what was registered
// before. Its clients register again within seconds, but until then queries would find nothing. So it
// writes its ephemeral instances down, and lists them again for one time-out.

// Remember writes down all ephemeral instances.
func (s *Services) Remember(to io.Writer) error { return s.remember(to, true) }

// RememberChanges writes what can follow what was written last: the ephemeral instances of the services that have changed
// since, also those that have ended. After an error only [Services.Remember] writes what is missing.
func (s *Services) RememberChanges(to io.Writer) error { return s.remember(to, false) }

func (s *Services) remember(to io.Writer, whole bool) error {
	now := s.cfg.Clock.Now()
	var entry []byte // a length, then a service
	for p := range naming.Partitions {
		for key, all := range s.cfg.Views.TakeChanged(p, whole) {
			all = slices.DeleteFunc(all, func(r naming.Registration) bool { return !r.Ephemeral || whole && r.Health == naming.Expired })
			if len(all) == 0 {
				continue
			}
			entry = protowire.AppendBytes(entry[:0], actorpb.EncodeService(key, all, now))
			if _, err := to.Write(entry); err != nil {
				return fmt.Errorf("write down the instances of service %s: %w", key, err)
			}
		}
	}
	return nil
}

// Recall lists again what [Services.Remember] has written, and returns how many services that are. Nobody
// judges their silence before [Services.Resume].
func (s *Services) Recall(from io.Reader) (int, error) {
	in := bufio.NewReader(from)
	var entry bytes.Buffer
	for n := 0; ; n++ {
		if err := readEntry(in, &entry); errors.Is(err, io.EOF) {
			return n, nil
		} else if err != nil {
			return n, fmt.Errorf("read the instances of service %d: %w", n+1, err)
		}
		key, all, err := actorpb.DecodeService(entry.Bytes(), s.cfg.Clock.Now())
		if err != nil {
			return n, fmt.Errorf("read the instances of service %d: %w", n+1, err)
		}
		for _, r := range all {
			s.time.Observe(r.Version.Time)
			if r.Instance == nil { // it has ended
				continue
			}
			if c := r.Instance.Client; c != nil { // its connection has ended with the process that had it
				r.Instance.Client = &naming.Client{ID: c.ID}
			}
		}
		s.cfg.Views.Merge(key, all, replica.FromOwner, s.time.Date)
	}
}

// readEntry reads a length, and then as many bytes. A length that is damaged takes no more memory than the file has.
func readEntry(in *bufio.Reader, entry *bytes.Buffer) error {
	size, err := binary.ReadUvarint(in)
	if err != nil {
		return err
	}
	entry.Reset()
	n, err := entry.ReadFrom(io.LimitReader(in, int64(size)))
	if err == nil && uint64(n) < size {
		return io.ErrUnexpectedEOF
	}
	return err
}
