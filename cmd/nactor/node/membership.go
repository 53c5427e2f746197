package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/actors/actorpb"
	"nactor/actors/partitions"
	"nactor/actors/replication"
	"nactor/cluster"
	"nactor/cluster/guard"
	"nactor/cluster/protocol"
	"nactor/internal/settings"
)

// membership is the actor system and, in a cluster, gossip and the transport between nodes.
type membership struct {
	*env
	storage   *storage
	peers     *raftPeers
	platform  *platform
	registry  *registry
	migration *migration
	listeners *listeners
	tasks     *tasks

	ip      netip.Addr // at which other nodes reach this one; cfg.IP may be a name
	cluster *cluster.Cluster
	remote  *guard.Remote // nil if standalone
}

func (mb *membership) start(context.Context) error {
	if clustered(mb.cfg) {
		return mb.join()
	}
	if err := mb.cluster.StartStandalone(cluster.Config{Logger: mb.logs.Main, Hosts: []cluster.Host{mb.registry.services.Host}}); err != nil {
		return err
	}
	mb.registry.services.Host.SetSystem(mb.cluster.System())
	return nil
}

func (mb *membership) stop(ctx context.Context) error {
	mb.tasks.stop()
	return mb.cluster.Stop(ctx)
}

// self returns this node as it advertises itself in gossip.
func (mb *membership) self() cluster.Member {
	return cluster.Member{
		ID: mb.storage.id(), Host: mb.cfg.IP, HTTPPort: mb.listeners.httpListener.Addr().(*net.TCPAddr).Port,
		RemotePort: mb.cfg.RemotePort(), RaftPort: mb.cfg.RaftPort(), SerfPort: mb.cfg.SerfPort(), Version: mb.cfg.AsVersion,
		Release:      mb.release["version"],
		Full:         mb.storage.store.Writable() != nil,
		Cluster:      mb.storage.clusterID(),
		Bootstrapped: mb.storage.raft.EverHadLeader(), // must be in the first gossip message, or a new node could bootstrap a second cluster with restarting nodes
	}
}

// CheckKey returns an error if the cluster key is invalid, or is required and missing. A server
// that has to wait for its ports calls it first, to fail early.
func CheckKey(cfg *settings.Config) error {
	_, err := clusterKey(cfg)
	return err
}

// clusterKey returns the key with which the nodes authenticate each other.
func clusterKey(cfg *settings.Config) (key guard.Key, err error) {
	if !clustered(cfg) {
		return key, nil
	}
	if cfg.ClusterKey != "" {
		if key, err = guard.ParseKey(cfg.ClusterKey); err != nil {
			return key, &SettingsError{err}
		}
	}
	if cfg.AddressServer != "" && len(cfg.Peers)+len(cfg.Join) == 0 {
		return key, nil // checked again when the members are known
	}
	return key, checkKeyFor(key, slices.Concat([]settings.Peer{{Host: cfg.IP}}, cfg.Peers, cfg.Join))
}

// checkKeyFor returns an error if these nodes need a cluster key and there is none.
func checkKeyFor(key guard.Key, peers []settings.Peer) error {
	var hosts []string
	for _, p := range peers {
		hosts = append(hosts, p.Host)
	}
	if err := guard.CheckKey(key, hosts); err != nil {
		return &SettingsError{err}
	}
	return nil
}

// join starts the actor system and gossip. It does not make the node ready.
func (mb *membership) join() error {
	self := mb.self()
	var err error
	mb.remote, err = guard.NewRemote(mb.key, guard.Policy{
		Self: self.RemoteAddr(), Types: actorpb.MessageNames(), MaxBytes: 64 << 20,
		Target: func(id string) bool { return strings.HasPrefix(id, cluster.InboxPrefix) },
		Filter: guard.Filter{Logger: mb.logs.Main},
	})
	if err != nil {
		return err
	}
	gossipKey := mb.cfg.GossipKey
	if gossipKey == nil && !mb.key.IsZero() {
		gossipKey = mb.key.GossipKey()
	}
	inboxes := mb.migration.upgrade.Inboxes()
	inboxes[databaseInbox] = mb.platform.databaseChanged
	bind := ""
	if a := mb.bindAddr(); a.IsValid() {
		bind = a.String()
	}
	err = mb.cluster.Start(cluster.Config{
		Logger: mb.logs.Main, Kinds: mb.migration.upgrade.Kinds(), Hosts: []cluster.Host{mb.registry.services.Host},
		Remote: mb.remote.Options(), Inboxes: mb.registry.services.Inboxes(inboxes),
		Gossip: cluster.Gossip{
			Self: self, Logger: mb.logs.Main, Bind: bind, Advertise: mb.ip.String(), Seeds: mb.seeds, Key: gossipKey,
			Snapshot: filepath.Join(mb.cfg.DataDir(), "members.snapshot"), Changed: mb.membersChanged, Removed: mb.storage.isRemoved,
			Relayed: mb.registry.services.Mesh.Relayed,
		},
	})
	if err != nil {
		return err
	}
	if err := checkReachable(net.JoinHostPort(mb.ip.String(), strconv.Itoa(self.RemotePort))); err != nil {
		return err
	}
	mb.registry.services.Host.SetSystem(mb.cluster.System())
	mb.cluster.OnLost(mb.registry.services.ConnectionLost)
	if mb.cfg.AddressServer != "" {
		mb.tasks.Go(mb.pollAddressServer)
	}
	return nil
}

// checkReachable checks that this node can be reached at the address that it advertises.
func checkReachable(addr string) error {
	conn, err := net.DialTimeout("tcp", addr, reachTimeout)
	if err != nil {
		return fmt.Errorf("other nodes would not reach this one at %s: %w; set nacos.inetutils.ip-address to an address of this machine that they can use", addr, err)
	}
	return conn.Close()
}

const reachTimeout = 3 * time.Second

// gossip returns the gossip membership, or nil if this node is standalone or has not joined yet.
func (mb *membership) gossip() *cluster.Membership { return mb.cluster.Membership() }

// seeds returns the gossip addresses of the nodes to join.
func (mb *membership) seeds() []string {
	var out []string
	for _, p := range slices.Concat(mb.memberList(), mb.cfg.Join) {
		out = append(out, net.JoinHostPort(p.Host, strconv.Itoa(p.Port+mb.cfg.SerfPort()-mb.cfg.Port)))
	}
	return out
}

// membersChanged applies a new membership view.
func (mb *membership) membersChanged(ms *cluster.Members) {
	if ms.Duplicate() != nil {
		return // a copied node must not act as the original; becomeReady checks for a previous incarnation
	}
	id := mb.storage.id()
	ring := ms.Ring()
	t := partitions.Topology{Owner: ring.Owner, Legacy: ms.Protocol() < protocol.Publications}
	for _, m := range ms.All() {
		if m.ID == id {
			t.Process = m.Process
		}
		if m.ID != id && (m.Up() || m.Status == cluster.Suspect) {
			t.Peers = append(t.Peers, replication.Peer{ID: m.ID, Process: m.Process, Suspect: !m.Up()})
		}
	}
	mb.registry.services.SetTopology(t)
	mb.migration.upgrade.Changed()
	mb.migration.bridge.OwnersChanged()
	mb.peers.wake.Send()
}

// owners returns the IDs of the other nodes that own services.
func (mb *membership) owners() []string {
	var ids []string
	for _, m := range mb.gossip().Members().All() {
		if m.ID != mb.storage.id() && m.Up() && m.State == cluster.Ready {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// missing returns the configured members at whose address neither a Nactor nor a Java node is up.
func (mb *membership) missing() []string {
	var out []string
	ms := mb.gossip().Members()
	for _, p := range slices.Concat(mb.memberList(), mb.cfg.Join) {
		if m := ms.At(p.String()); (m == nil || !m.Up()) && mb.migration.java.peerAt(p.String()) == nil {
			out = append(out, p.String())
		}
	}
	return out
}

// noLivePeers reports whether no other node is up.
func (mb *membership) noLivePeers() bool {
	for _, m := range mb.gossip().Members().All() {
		if m.ID != mb.storage.id() && m.Up() {
			return false
		}
	}
	return true
}

// hasSuccessors reports whether another node that is not leaving could take over this node's
// services.
func (mb *membership) hasSuccessors() bool {
	for _, m := range mb.gossip().Members().All() {
		if m.ID != mb.storage.id() && m.State != cluster.Leaving && (m.Up() || m.Status == cluster.Suspect) {
			return true
		}
	}
	return false
}
