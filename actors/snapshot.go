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

// A standalone server has no peer to recover its registrations from after a restart. Clients
// register again within seconds, but until then queries would find nothing. So it snapshots its
// ephemeral instances and restores them at startup. They time out as usual if their clients do not
// come back.

// WriteSnapshot writes all ephemeral instances.
func (s *Services) WriteSnapshot(w io.Writer) error { return s.writeSnapshot(w, true) }

// WriteChanges writes a delta to append to the previous output: the ephemeral instances, and the
// tombstones, of the services that have changed since. After an error, only
// [Services.WriteSnapshot] recovers what was lost.
func (s *Services) WriteChanges(w io.Writer) error { return s.writeSnapshot(w, false) }

func (s *Services) writeSnapshot(w io.Writer, full bool) error {
	now := s.cfg.Clock.Now()
	var entry []byte // a length-prefixed service
	for p := range naming.Partitions {
		for key, all := range s.cfg.Views.TakeChanged(p, full) {
			all = slices.DeleteFunc(all, func(r naming.Registration) bool { return !r.Ephemeral || full && r.Health == naming.Expired })
			if len(all) == 0 {
				continue
			}
			entry = protowire.AppendBytes(entry[:0], actorpb.EncodeService(key, all, now))
			if _, err := w.Write(entry); err != nil {
				return fmt.Errorf("write the instances of service %s: %w", key, err)
			}
		}
	}
	return nil
}

// ReadSnapshot restores what [Services.WriteSnapshot] wrote, and returns the number of services.
// Their instances do not time out before [Services.Resume].
func (s *Services) ReadSnapshot(src io.Reader) (int, error) {
	in := bufio.NewReader(src)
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
		}
		s.cfg.Views.Merge(key, all, replica.FromOwner, s.time.Timestamp)
	}
}

// readEntry reads a length-prefixed entry. A corrupt length cannot make it allocate more than the
// file holds.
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
