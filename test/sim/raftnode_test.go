package sim

import (
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nactor/actors"
	"nactor/internal/configs/center"
	"nactor/internal/naming"
	"nactor/persistence/quorum"
	"nactor/persistence/records"
	"nactor/persistence/storetest"
)

// raftWorld gives the nodes of a world the real store instead of the ledger, which also enables
// configs and namespaces.
type raftWorld struct {
	messageTable
	disks map[string]raftDisk
}

// raftDisk outlives the processes of a host.
type raftDisk struct {
	dir       string
	log       *storetest.SlowDisk
	snapshots *raft.InmemSnapshotStore
}

// startOnRaft starts all nodes with the real store, and waits until they are serving.
func (w *world) startOnRaft() {
	w.raft = &raftWorld{messageTable: messageTable{pending: map[uint64]func(*raftTransport){}}, disks: map[string]raftDisk{}}
	root := w.t.TempDir()
	var servers []quorum.Server
	for _, name := range w.names {
		w.raft.disks[name] = raftDisk{filepath.Join(root, name), storetest.NewSlowDisk(), raft.NewInmemSnapshotStore()}
		servers = append(servers, quorum.Server{ID: w.start(name).raft.NodeID(), Addr: name})
	}
	for _, n := range w.all() {
		if err := n.raft.Bootstrap(servers); err != nil {
			w.t.Fatal(err)
		}
	}
	w.within(15*time.Second, "all nodes are serving", func() bool { return len(w.serving()) == len(w.names) })
}

// raftNode is a node's real store and the services built on it.
type raftNode struct {
	*quorum.Store
	configs  *center.Service
	settings *records.Settings
	services atomic.Pointer[actors.Services] // nil while the node boots
}

// openRaft opens the store as package node does, and sets it in config.
func (n *node) openRaft(config *actors.Config) {
	r, disk, transport := &raftNode{}, n.w.raft.disks[n.name], &raftTransport{n: n, rpcs: make(chan raft.RPC)}
	var err error
	r.Store, err = quorum.Open(quorum.Options{
		Dir: disk.dir, Heartbeat: time.Second, Lease: time.Second,
		SnapshotEntries: 512, TrailingEntries: 64, // a node that was down sometimes needs a snapshot
		Simulation: &quorum.Simulation{Transport: transport, Forwarder: transport, Logs: disk.log, Stable: disk.log, Snapshots: disk.snapshots},
		FreeSpace:  func(string) (int64, error) { return 1 << 40, nil },
		Fatal:      func(err error) { n.w.t.Errorf("the store of %s failed: %v", n.name, err) },
		OnLeader:   func(id string) { n.w.trace("%s sees raft leader %.8q", n.name, id) },
		OnApply: func(records []naming.Record, unsolicited bool) {
			if s := r.services.Load(); s != nil {
				s.Applied(records, unsolicited)
			}
		},
		OnRestore: func(keys []naming.Key) {
			n.w.trace("%s restores a snapshot", n.name)
			if s := r.services.Load(); s != nil {
				s.Restored(keys)
			}
		},
	})
	if err == nil {
		r.settings, err = r.Settings()
	}
	if err == nil {
		r.configs, err = center.New(center.Config{Store: r.Configurations(), Logger: n.w.log(n.name)})
	}
	if err != nil {
		n.w.t.Fatalf("%s failed to open its store: %v", n.name, err)
	}
	n.w.trace("%s has raft id %.8q", n.name, r.NodeID())
	transport.listen(r.Serve)
	n.wg.Go(func() { r.configs.Run(n.ctx) })
	n.raft = r
	config.Store, config.Saved, config.Log = r.Store, r.Saved, r.Store
}

// ready reports whether the store has a leader and has caught up.
func (s *raftNode) ready() bool {
	_, ok := s.Leader()
	return ok && s.CaughtUp()
}
