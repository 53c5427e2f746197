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
	"nactor/internal/naming"
	"nactor/persistence"
	"nactor/persistence/alone"
	"nactor/persistence/quorum"
	"nactor/persistence/records"
	"nactor/persistence/voters"
)

// store is what a node keeps its durable data in.
type store interface {
	persistence.Store
	records.Documents
	Configurations() configs.Store
	Settings(onChange ...func(*naming.Switches)) (*records.Settings, error)
}

// openStore opens this node's own database, or its part of the cluster's.
func (n *Node) openStore() error {
	if !configured(n.cfg) {
		bolt, err := alone.Open(alone.Options{
			Dir: n.cfg.DataDir(), Logger: n.logs.Raft, MinFree: n.cfg.StoreMinFree, Fatal: n.diskFailed,
			OnApply: func(records []naming.Record) { n.applied(records, false) },
		})
		if err == nil {
			n.store = bolt
		}
		return err
	}
	bind := net.JoinHostPort(n.cfg.BindAddress, strconv.Itoa(n.cfg.RaftPort()))
	listener, err := guard.Listen(bind, n.key, guard.Filter{Logger: n.logs.Raft})
	if err != nil {
		return err
	}
	stream, err := guard.NewStream(listener, net.JoinHostPort(n.cfg.IP, strconv.Itoa(n.cfg.RaftPort())))
	if err != nil {
		return fmt.Errorf("listen for the stores of other nodes: %w", err)
	}
	n.raft, err = quorum.Open(quorum.Options{
		Dir: n.cfg.DataDir(), Logger: n.logs.Raft, MinFree: n.cfg.StoreMinFree, Fatal: n.diskFailed, Stream: stream,
		SnapshotEntries: n.cfg.StoreSnapshot, TrailingEntries: min(n.cfg.StoreSnapshot, trailingEntries),
		AddressOf: n.raftAddress, Apart: n.apart, Heartbeat: storeHeartbeat, Lease: storeHeartbeat,
		OnApply: n.applied,
		OnRestore: func(keys []naming.Key) {
			if s := n.live.Load(); s != nil {
				s.Restored(keys)
			}
		},
		OnMissed: n.missed.Send,
		OnLeader: func(string) { n.storeWake.Send() },
	})
	if err != nil {
		return err
	}
	n.store = n.raft
	if err := n.expelledBefore(); err != nil {
		return err
	}
	return n.readRemoved()
}

// applied shows readers what the store has written. Before there are services they are loaded with it.
func (n *Node) applied(records []naming.Record, unasked bool) {
	if s := n.live.Load(); s != nil {
		s.Applied(records, unasked)
	}
}

// clusterID returns the id of the cluster whose data this node holds, "" while it has none.
func (n *Node) clusterID() string {
	if !n.raft.Begun() {
		return ""
	}
	id, _, err := n.raft.Document(voters.ClusterDocument)
	if err != nil {
		n.logs.Main.Error("cannot read the cluster id", "err", err)
		return ""
	}
	return cmp.Or(string(id), voters.OriginalCluster)
}

// voterIDs returns the members of the store.
func (n *Node) voterIDs() (ids []string) {
	for _, v := range n.raft.Peers() {
		ids = append(ids, v.ID)
	}
	return ids
}

// raftAddress returns where the store of a node is now: addresses may change, ids do not. A removed
// node is unknown, so that the store rejects its messages: it may lead the cluster of before a recovery.
func (n *Node) raftAddress(id string) (string, bool) {
	m := n.membership()
	if m == nil || n.isRemoved(id) {
		return "", false
	}
	if found := m.Members().Find(id); found != nil && found.Status != cluster.Left {
		return found.RaftAddr(), true
	}
	return "", false
}

// apart returns why the stores of this node and another one must not speak, nil if they may.
func (n *Node) apart(id string) error {
	m := n.membership()
	if m == nil {
		return nil
	}
	ms := m.Members()
	if other := ms.Find(id); other == nil || other.Status != cluster.Apart {
		return nil
	}
	return errors.New(cmp.Or(ms.Apart(id), ms.Apart(n.store.NodeID())))
}

// trailingEntries of the log are kept for members that lag behind.
const trailingEntries = 1024

// storeHeartbeat is how long a follower waits for the leader before it asks for an election:
// persistent writes work again 1 to 2 s after a leader has stopped responding.
const storeHeartbeat = 600 * time.Millisecond

// storePause is how often the members of the store are compared with those of the cluster,
// should no event tell.
const storePause = time.Second

// keepStore makes the members of the store follow those of the cluster, until ctx ends.
func (n *Node) keepStore(ctx context.Context) {
	t := time.NewTicker(storePause)
	defer t.Stop()
	for {
		// First: the leader of the cluster before a recovery must not add anybody.
		if err := n.expelled(); err != nil {
			n.end(errors.Join(err, n.rememberExpelled()))
			return
		}
		switch {
		case !n.raft.HasState():
			n.makeStore(ctx)
		case n.raft.IsLeader():
			n.adjustVoters(ctx)
		}
		n.membership().Announce(func(self *cluster.Member) {
			self.Settled, self.Removed = self.Settled || n.raft.Begun(), n.nextRemoved(self.Removed)
			self.Cluster = cmp.Or(n.clusterID(), self.Cluster)
		})
		select {
		case <-t.C:
		case <-n.storeWake:
		case <-ctx.Done():
			return
		}
	}
}

// bootstrap makes the store's cluster of the listed nodes, once all of them are here.
func (n *Node) bootstrap() {
	var list []string
	for _, p := range n.cfg.Peers {
		list = append(list, p.String())
	}
	first := voters.First(list, n.known().Nodes, n.store.NodeID())
	if first == nil {
		return
	}
	servers := make([]quorum.Server, len(first))
	for i, v := range first {
		servers[i] = quorum.Server(v)
	}
	if err := n.raft.Bootstrap(servers); err != nil {
		n.logs.Main.Warn("cannot make the store's cluster", "err", err)
	}
}

// adjustVoters makes the members of the store fit, of which this node is the leader: nodes that are here become
// members or get their new address; nodes that left permanently are removed.
func (n *Node) adjustVoters(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	known := n.known()
	for _, m := range known.Missing() {
		if err := n.raft.AddVoter(ctx, m.ID, m.Addr); err != nil {
			n.logs.Raft.Info("cannot make a node a member of the store yet", "node", m.Address, "err", err)
		}
	}
	v, reason := n.away.Obsolete(known, time.Now())
	if reason == "" {
		return
	}
	n.logs.Main.Info("a node is no longer a member of the store", "id", v.ID, "address", v.Addr, "reason", reason)
	if err := n.raft.Remove(ctx, v.ID); err != nil {
		n.logs.Main.Warn("cannot remove a node from the store", "id", v.ID, "err", err)
		return
	}
	n.storeWake.Send() // one at a time, and a new node may wait for its place
}

// known gathers what the members of the store are decided by.
func (n *Node) known() *voters.Cluster {
	c := &voters.Cluster{
		Listed: n.listed, HasList: len(n.cfg.Peers) > 0, Removed: n.isRemoved, Address: n.httpAddr, Patience: n.cfg.DeadServer, Started: n.started,
	}
	for _, m := range n.membership().Members().All() {
		c.Nodes = append(c.Nodes, voters.Node{
			Voter: voters.Voter{ID: m.ID, Addr: m.RaftAddr()}, Address: m.Addr(), Status: string(m.Status),
			Leaving: m.State == cluster.Leaving, Settled: m.Settled, Barred: n.refuses(m),
		})
	}
	for _, v := range n.raft.Peers() {
		c.Voters = append(c.Voters, voters.Voter(v))
	}
	return c
}

// httpAddr returns the address under which operators know the node with its store at an
// address.
func (n *Node) httpAddr(raftAddr string) string {
	host, port, err := net.SplitHostPort(raftAddr)
	p, bad := strconv.Atoi(port)
	if err != nil || bad != nil {
		return raftAddr
	}
	return net.JoinHostPort(host, strconv.Itoa(p+n.cfg.Port-n.cfg.RaftPort()))
}

// storeReady returns what the store waits for, "" when it serves.
func (n *Node) storeReady() string {
	if !n.raft.HasState() {
		if missing := n.missing(); len(missing) > 0 {
			return fmt.Sprintf("the first start of a cluster needs every listed node once: waiting for %s", strings.Join(missing, ", "))
		}
		return "waiting to become a member of the store"
	}
	if leader, ok := n.raft.Leader(); !ok || leader.ID == "" {
		why := "the store has no leader: waiting for a majority of its members"
		if n.raft.Abstains() {
			why += ", without this one, whose raft log is torn"
		}
		return why + " (if they are lost permanently, see nactor recover --help)"
	}
	if !n.raft.CaughtUp() {
		return "the store is catching up with its leader"
	}
	return ""
}
