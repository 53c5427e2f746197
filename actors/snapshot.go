package actors

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"google.golang.org/protobuf/encoding/protowire"

	"nactor/actors/actorpb"
	"nactor/actors/partitions"
	"nactor/actors/replica"
	"nactor/actors/replication"
	"nactor/internal/naming"
)

// After a restart of all nodes, or of a standalone server, there is no peer to recover the
// registrations from. Clients register again within seconds, but until then subscribers would get
// partial lists. So every node snapshots its ephemeral instances and restores them at startup. They
// time out as usual if their clients do not come back.

// restart is the state of a node between [Services.ReadSnapshot] and [Services.Resume] or, in a
// cluster, the first owner.
type restart struct {
	pending  atomic.Bool
	starting map[string]bool // the processes of the peers that were seen before that
}

// settleRestart decides what becomes of the restored instances once a node serves. The snapshots of
// nodes that start together are merged. But a node that was serving before this one saw it start
// is more current, and may no longer have the tombstones of what it has removed.
func (s *Services) settleRestart(t partitions.Topology) {
	if !s.restart.pending.Load() {
		return
	}
	owners := map[string]bool{}
	for p := range naming.Partitions {
		owners[t.Owner(p)] = true
	}
	delete(owners, "")
	if slices.ContainsFunc(t.Peers, func(p replication.Peer) bool { return owners[p.ID] && !s.restart.starting[p.Process] }) {
		s.cfg.Logger.Info("discarding the restored ephemeral instances, because other nodes are serving")
		s.cfg.Views.Discard()
	}
	for _, p := range t.Peers {
		if !p.Suspect {
			s.restart.starting[p.Process] = true
		}
	}
	s.cfg.Views.HoldLeases(len(owners) == 0)
	s.restart.pending.Store(len(owners) == 0)
}

// WriteSnapshot writes all ephemeral instances, and the tombstones that outdate the snapshots of
// other nodes.
func (s *Services) WriteSnapshot(w io.Writer) error { return s.writeSnapshot(w, true) }

// WriteChanges writes a delta to append to the previous output: the same for what has changed
// since. After an error or one of [replica.Views.Drops], only [Services.WriteSnapshot]
// recovers what was lost.
func (s *Services) WriteChanges(w io.Writer) error { return s.writeSnapshot(w, false) }

func (s *Services) writeSnapshot(w io.Writer, full bool) error {
	now := s.cfg.Clock.Now()
	var service, entry []byte // an entry is a length-prefixed service
	for key, all := range s.cfg.Views.TakeChanged(full) {
		all = slices.DeleteFunc(all, func(r naming.Registration) bool { return !r.Ephemeral })
		if len(all) == 0 {
			continue
		}
		service = actorpb.AppendService(service[:0], key, all, now)
		entry = protowire.AppendBytes(entry[:0], service)
		if _, err := w.Write(entry); err != nil {
			return fmt.Errorf("write the instances of service %s: %w", key, err)
		}
	}
	return nil
}

// SnapshotEntry encodes the registrations of one service. A snapshot is a sequence of such entries.
func SnapshotEntry(key naming.Key, all []naming.Registration) []byte {
	return protowire.AppendBytes(nil, actorpb.AppendService(nil, key, all, 0))
}

// ReadSnapshot restores what [Services.WriteSnapshot] wrote, and returns the number of services.
// Their instances do not time out before [Services.Resume] or, in a cluster, before a node serves.
// Call it before the first [Services.SetTopology].
func (s *Services) ReadSnapshot(src io.Reader) (int, error) {
	s.restart.pending.Store(true)
	s.cfg.Views.HoldLeases(true) // there is no node to reconnect to yet
	if s.cfg.Peers != nil {
		s.restart.starting = map[string]bool{}
		s.cfg.Views.SetProcesses(map[string]bool{}) // so that leases continue where they were
	}
	return readServices(src, s.cfg.Clock.Now, func(key naming.Key, all []naming.Registration) {
		for _, r := range all {
			s.time.Observe(max(r.Version.Time, r.HealthTime))
		}
		s.cfg.Views.Merge(key, all, replica.FromOwner, s.time.Timestamp)
	})
}

// SnapshotInstances returns the instances that a server in 2.0 mode would restore from a snapshot,
// whose last entry may be incomplete.
func SnapshotInstances(src io.Reader) (map[naming.Key][]*naming.Instance, error) {
	now := func() naming.Instant { return 1 }
	views := replica.New(now, nil)
	views.SetDataModel(naming.V2)
	var latest uint64
	instances := map[naming.Key][]*naming.Instance{}
	_, err := readServices(src, now, func(key naming.Key, all []naming.Registration) {
		for _, r := range all {
			latest = max(latest, r.Version.Time, r.HealthTime)
		}
		views.Merge(key, all, replica.FromOwner, func() uint64 { return latest + 1 })
		delete(instances, key)
		if v := views.View(key); v != nil && len(v.Instances) > 0 {
			instances[key] = v.Instances
		}
	})
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil
	}
	return instances, err
}

// readServices passes each entry of a snapshot to merge, and returns their number.
func readServices(src io.Reader, now func() naming.Instant, merge func(naming.Key, []naming.Registration)) (int, error) {
	in := bufio.NewReader(src)
	var entry bytes.Buffer
	unpublished := unpublished{}
	defer unpublished.publish(merge)
	for n := 0; ; n++ {
		if err := readEntry(in, &entry); errors.Is(err, io.EOF) {
			return n, nil
		} else if err != nil {
			return n, fmt.Errorf("read the instances of service %d: %w", n+1, err)
		}
		key, all, err := actorpb.DecodeService(entry.Bytes(), now())
		if err != nil {
			return n, fmt.Errorf("read the instances of service %d: %w", n+1, err)
		}
		merge(key, unpublished.take(key, all))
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
