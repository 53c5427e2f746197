package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"nactor/cluster"
	"nactor/cluster/guard"
	"nactor/internal/configs"
	"nactor/internal/document"
	"nactor/internal/naming"
	"nactor/internal/wake"
	"nactor/persistence"
	"nactor/persistence/alone"
	"nactor/persistence/quorum"
	"nactor/persistence/records"
	"nactor/persistence/voters"
)

// storage is the node's durable store: bbolt when standalone, raft in a cluster.
type storage struct {
	*env
	peers      *raftPeers
	membership *membership
	registry   *registry

	store    store
	raft     *quorum.Store // the same; nil: standalone
	settings *records.Settings
	removed  document.Watched[*voters.RemovedNodes]
	missed   wake.Signal // the store had no room for a change
}

func (s *storage) start(context.Context) (err error) {
	if err := s.openStore(); err != nil {
		return err
	}
	s.settings, err = s.store.Settings(s.registry.applySwitches)
	return err
}

func (s *storage) stop(context.Context) error {
	if s.store == nil {
		return nil
	}
	return s.store.Close()
}

// id returns the id of this node.
func (s *storage) id() string { return s.store.NodeID() }

// syncStore returns when this node shows every write to services, switches and documents that was
// acknowledged before the call.
func (s *storage) syncStore(ctx context.Context) error {
	if s.raft == nil {
		return nil
	}
	if err := records.Barrier(ctx, s.raft); err != nil {
		return err
	}
	return s.settings.Reload(ctx)
}

// store is what a node keeps its durable data in.
type store interface {
	persistence.Store
	records.Documents
	Configurations() configs.Store
	Settings(onChange ...func(*naming.Switches)) (*records.Settings, error)
}

// openStore opens this node's own database, or its part of the cluster's.
func (s *storage) openStore() error {
	if !configured(s.cfg) {
		bolt, err := alone.Open(alone.Options{
			Dir: s.cfg.DataDir(), Logger: s.logs.Raft, MinFree: s.cfg.StoreMinFree, Fatal: s.diskFailed,
			OnApply: func(records []naming.Record) { s.applied(records, false) },
		})
		if err == nil {
			s.store = bolt
		}
		return err
	}
	bind := net.JoinHostPort(s.cfg.BindAddress, strconv.Itoa(s.cfg.RaftPort()))
	listener, err := guard.Listen(bind, s.key, guard.Filter{Logger: s.logs.Raft})
	if err != nil {
		return err
	}
	stream, err := guard.NewStream(listener, net.JoinHostPort(s.cfg.IP, strconv.Itoa(s.cfg.RaftPort())))
	if err != nil {
		return fmt.Errorf("listen for the stores of other nodes: %w", err)
	}
	s.raft, err = quorum.Open(quorum.Options{
		Dir: s.cfg.DataDir(), Logger: s.logs.Raft, MinFree: s.cfg.StoreMinFree, Fatal: s.diskFailed, Stream: stream,
		SnapshotEntries: s.cfg.StoreSnapshot, TrailingEntries: min(s.cfg.StoreSnapshot, trailingEntries),
		AddressOf: s.raftAddress, Apart: s.apart, Heartbeat: storeHeartbeat, Lease: storeHeartbeat,
		OnApply: s.applied,
		OnRestore: func(keys []naming.Key) {
			if live := s.registry.live.Load(); live != nil {
				live.Restored(keys)
			}
		},
		OnMissed: s.missed.Send,
		OnLeader: func(string) { s.peers.wake.Send() },
	})
	if err != nil {
		return err
	}
	s.store = s.raft
	if err := s.expelledBefore(); err != nil {
		return err
	}
	return s.readRemoved()
}

// applied shows readers what the store has written. Before there are services they are loaded with it.
func (s *storage) applied(records []naming.Record, unasked bool) {
	if live := s.registry.live.Load(); live != nil {
		live.Applied(records, unasked)
	}
}

// clusterID returns the id of the cluster whose data this node holds, "" while it has none.
func (s *storage) clusterID() string {
	if !s.raft.Begun() {
		return ""
	}
	id, _, err := s.raft.Document(voters.ClusterDocument)
	if err != nil {
		s.logs.Main.Error("cannot read the cluster id", "err", err)
		return ""
	}
	return cmp.Or(string(id), voters.OriginalCluster)
}

// voterIDs returns the members of the store.
func (s *storage) voterIDs() (ids []string) {
	for _, v := range s.raft.Peers() {
		ids = append(ids, v.ID)
	}
	return ids
}

// raftAddress returns where the store of a node is now: addresses may change, ids do not. A removed
// node is unknown, so that the store rejects its messages: it may lead the cluster of before a recovery.
func (s *storage) raftAddress(id string) (string, bool) {
	m := s.membership.gossip()
	if m == nil || s.isRemoved(id) {
		return "", false
	}
	if found := m.Members().Find(id); found != nil && found.Status != cluster.Left {
		return found.RaftAddr(), true
	}
	return "", false
}

// apart returns why the stores of this node and another one must not speak, nil if they may.
func (s *storage) apart(id string) error {
	m := s.membership.gossip()
	if m == nil {
		return nil
	}
	ms := m.Members()
	if other := ms.Find(id); other == nil || other.Status != cluster.Apart {
		return nil
	}
	return errors.New(cmp.Or(ms.Apart(id), ms.Apart(s.id())))
}

// trailingEntries of the log are kept for members that lag behind.
const trailingEntries = 1024

// storeHeartbeat is how long a follower waits for the leader before it asks for an election:
// persistent writes work again 1 to 2 s after a leader has stopped responding.
const storeHeartbeat = 600 * time.Millisecond

// storeReady returns what the store waits for, "" when it serves.
func (s *storage) storeReady() string {
	if !s.raft.HasState() {
		if missing := s.membership.missing(); len(missing) > 0 {
			return fmt.Sprintf("the first start of a cluster needs every listed node once: waiting for %s", strings.Join(missing, ", "))
		}
		return "waiting to become a member of the store"
	}
	if leader, ok := s.raft.Leader(); !ok || leader.ID == "" {
		why := "the store has no leader: waiting for a majority of its members"
		if s.raft.Abstains() {
			why += ", without this one, whose raft log is torn"
		}
		return why + " (if they are lost permanently, see nactor recover --help)"
	}
	if !s.raft.CaughtUp() {
		return "the store is catching up with its leader"
	}
	return ""
}
