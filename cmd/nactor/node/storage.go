package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"nactor/cluster"
	"nactor/cluster/guard"
	"nactor/internal/configs"
	"nactor/internal/document"
	"nactor/internal/naming"
	"nactor/internal/wake"
	"nactor/persistence"
	"nactor/persistence/quorum"
	"nactor/persistence/records"
	"nactor/persistence/standalone"
	"nactor/persistence/voters"
)

// storage is the node's durable store: bbolt when standalone, raft in a cluster.
type storage struct {
	*env
	peers      *raftPeers
	membership *membership
	registry   *registry

	store    store
	raft     *quorum.Store // same as store; nil if standalone
	settings *records.Settings
	removed  document.Latest[*voters.RemovedNodes]
	missed   wake.Signal               // the store lacked the disk space for a write
	java     atomic.Pointer[javaNodes] // nil until the observer runs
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

// id returns this node's ID.
func (s *storage) id() string { return s.store.NodeID() }

// syncStore waits until this node has applied every write to services, switches and documents that
// was acknowledged before the call.
func (s *storage) syncStore(ctx context.Context) error {
	if s.raft == nil {
		return nil
	}
	if err := records.Barrier(ctx, s.raft); err != nil {
		return err
	}
	return s.settings.Reload(ctx)
}

// store is what the standalone store and the raft store have in common.
type store interface {
	persistence.Store
	records.Documents
	Configurations() configs.Store
	Settings(onChange ...func(*naming.Switches)) (*records.Settings, error)
}

// openStore opens the standalone store or this node's raft replica.
func (s *storage) openStore() error {
	if !clustered(s.cfg) {
		bolt, err := standalone.Open(standalone.Options{
			Dir: s.cfg.DataDir(), Logger: s.logs.Raft, MinFree: s.cfg.StoreMinFree, Fatal: s.diskFailed,
			OnApply: func(records []naming.Record) { s.onApply(records, false) },
		})
		if err == nil {
			s.store = bolt
		}
		return err
	}
	if s.replace == nil {
		_ = os.Remove(s.replacedPath()) // if it stays, the flag discards less, never more
	}
	bind := net.JoinHostPort(s.cfg.BindAddress, strconv.Itoa(s.cfg.RaftPort()))
	listener, err := guard.Listen(bind, s.key, guard.Filter{
		Logger: s.logs.Raft, PlainGRPC: func(a netip.Addr) func(net.Conn) { return s.java.Load().witnessFor(a) },
	})
	if err != nil {
		return err
	}
	stream, err := guard.NewStream(listener, net.JoinHostPort(s.cfg.IP, strconv.Itoa(s.cfg.RaftPort())))
	if err != nil {
		return fmt.Errorf("listen for raft connections: %w", err)
	}
	s.raft, err = quorum.Open(quorum.Options{
		Dir: s.cfg.DataDir(), Logger: s.logs.Raft, MinFree: s.cfg.StoreMinFree, Fatal: s.diskFailed, Stream: stream,
		SnapshotEntries: s.cfg.SnapshotThreshold, TrailingEntries: min(s.cfg.SnapshotThreshold, trailingEntries),
		AddressOf: s.raftAddress, CheckPeer: s.checkPeer, Heartbeat: raftHeartbeatTimeout, Lease: raftHeartbeatTimeout,
		OnApply: s.onApply,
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
	if err := s.checkRemovedFile(); err != nil {
		return err
	}
	return s.watchRemoved()
}

// onApply publishes applied records to readers. Records applied before the services start are
// picked up by the initial load.
func (s *storage) onApply(records []naming.Record, unsolicited bool) {
	if live := s.registry.live.Load(); live != nil {
		live.Applied(records, unsolicited)
	}
}

// clusterID returns the ID of the cluster whose data this node holds, or "" if it has none yet.
func (s *storage) clusterID() string {
	if !s.raft.EverHadLeader() {
		return ""
	}
	id, _, err := s.raft.Document(voters.ClusterDocument)
	if err != nil {
		s.logs.Main.Error("cannot read the cluster id", "err", err)
		return ""
	}
	return cmp.Or(string(id), voters.OriginalCluster)
}

// voterIDs returns the IDs of the raft voters.
func (s *storage) voterIDs() (ids []string) {
	for _, v := range s.raft.Peers() {
		ids = append(ids, v.ID)
	}
	return ids
}

// raftAddress returns a node's current raft address; addresses can change, but IDs cannot. A
// removed node is reported as unknown so that the store rejects its messages: it may be the leader
// of a pre-recovery cluster.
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

// checkPeer returns an error if the given node is incompatible and must not exchange raft messages
// with this one.
func (s *storage) checkPeer(id string) error {
	if s.replace.abandons(id) {
		return errors.New("it is a member of the cluster that this node has left")
	}
	m := s.membership.gossip()
	if m == nil {
		return nil
	}
	ms := m.Members()
	if other := ms.Find(id); other == nil || other.Status != cluster.Incompatible {
		return nil
	}
	return errors.New(cmp.Or(ms.Incompatibility(id), ms.Incompatibility(s.id())))
}

// trailingEntries is the number of log entries kept after a snapshot, for lagging followers.
const trailingEntries = 1024

// raftHeartbeatTimeout is how long a follower waits for the leader before it starts an election.
// Persistent writes resume 1 to 2 s after a leader stops responding.
const raftHeartbeatTimeout = 600 * time.Millisecond

// notReadyReason returns what the store is waiting for, or "" if it is ready.
func (s *storage) notReadyReason() string {
	if !s.raft.HasState() {
		if !s.mayBootstrap() {
			return "waiting for a cluster to add this node, whose data was archived; to start a new, empty cluster, remove --replace-node"
		}
		if missing := s.membership.missing(); len(missing) > 0 {
			return fmt.Sprintf("the first start of a cluster requires all configured members: waiting for %s", strings.Join(missing, ", "))
		}
		return "waiting to be added to the raft cluster"
	}
	if leader, ok := s.raft.Leader(); !ok || leader.ID == "" {
		reason := "the store has no leader: waiting for a majority of its members"
		if s.raft.Abstains() {
			reason += ", without this one, whose raft log is torn"
		}
		return reason + " (if they are lost permanently, see nactor recover --help)"
	}
	if !s.raft.CaughtUp() {
		return "the store is catching up with its leader"
	}
	return ""
}
