package cluster

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/cluster/protocol"
	"nactor/internal/nodestate"
	"nactor/internal/sys/ipaddr"
)

// Status is the liveness of a member, as seen by this node.
type Status string

// The values of Status.
const (
	Alive   Status = "alive"
	Suspect Status = "suspect" // alive in gossip, but refuses connections or does not acknowledge messages
	Failed  Status = "failed"  // did not respond to probes
	Left    Status = "left"    // left gracefully
	// Alive, but shares no protocol version with this node or holds another cluster's data; no messages are exchanged.
	Incompatible Status = "apart"
)

// State is the lifecycle state that a member announces.
type State string

// The values of State, in lifecycle order.
const (
	Joining State = "joining" // not yet in sync: owns nothing
	Ready   State = "ready"
	Leaving State = "leaving" // handing off what it owns
)

// Member describes a node of the cluster. It is immutable.
type Member struct {
	ID       string     // stable across restarts
	Process  string     // unique to one run of the node
	Host     string     // advertised host
	IP       netip.Addr // at which gossip reaches it
	HTTPPort int

	ActorPort, RaftPort, SerfPort int

	Version           string // the Nacos version that it reports
	Release           string // the Nactor release
	Protocols         protocol.Range
	State             State
	ReadyToUpgrade    *bool           // Nacos's readyToUpgrade; nil if not reported
	Bootstrapped      bool            // its store has been in a cluster that had a leader
	Intent            string          // until then, how it means to bootstrap; see package persistence/voters
	Tunneled          bool            // it accepts gossip streams on its raft port instead of its gossip port
	Remote            bool            // it is marked as far from the others; see [Members.Standby]
	DoubleWriteClosed bool            // it knows that double write is closed, so 1.X nodes are rejected
	Removed           string          // id of a node that is still running although it was permanently removed
	Cluster           string          // [OriginalCluster], or the id of its store after a recovery; "" if it has no data yet
	Store             string          // id of its store; "" if it knows none
	Stall             nodestate.Stall // of its replica of the raft store
	Database          Database
	DatabaseID        string // of its external database; "" if it knows none
	// Reach is how many nodes it can exchange messages with, if that is not all; see [Cutoff].
	Reach    int
	Status   Status
	LastSeen time.Time // when it was last alive; zero if this node has never seen it alive
	startID  uint64    // orders the runs of a node; see nextStartID
	removed  bool      // permanently, from this node's store
}

// Addr returns the member's HTTP address, host:port, by which operators know it.
func (m *Member) Addr() string { return net.JoinHostPort(m.Host, strconv.Itoa(m.HTTPPort)) }

// ActorAddr returns the address of the member's actor port.
func (m *Member) ActorAddr() string { return net.JoinHostPort(m.Host, strconv.Itoa(m.ActorPort)) }

// RaftAddr returns the address of the member's raft port.
func (m *Member) RaftAddr() string { return net.JoinHostPort(m.Host, strconv.Itoa(m.RaftPort)) }

// Endpoint returns the address to dial for one of the member's ports. It has the gossiped IP address,
// so that connections between nodes do not depend on DNS.
func (m *Member) Endpoint(port int) string {
	if !m.IP.IsValid() {
		return net.JoinHostPort(m.Host, strconv.Itoa(port))
	}
	return net.JoinHostPort(m.IP.String(), strconv.Itoa(port))
}

// Up reports whether the member is alive and reachable.
func (m *Member) Up() bool { return m.Status == Alive }

// Serving reports whether the member is up and ready.
func (m *Member) Serving() bool { return m.Up() && m.State == Ready }

// The serf tags of a member. They are short because serf allows 512 bytes in total.
const (
	tagID                = "id"
	tagStartID           = "t"
	tagVersion           = "v"
	tagRelease           = "nv"
	tagProtocols         = "p"
	tagHost              = "h"
	tagHTTP              = "http"
	tagActor             = "act"
	tagRaft              = "raft"
	tagSerf              = "serf"
	tagState             = "st"
	tagReadyToUpgrade    = "rtu"
	tagBootstrapped      = "rs"
	tagIntent            = "b"
	tagTunneled          = "u" // without a value
	tagRemote            = "f" // without a value
	tagDoubleWriteClosed = "dwc"
	tagRemoved           = "rm"
	tagCluster           = "cl"
	tagStore             = "s" // omitted if tagCluster has the id
	tagFull              = "full"
	tagBehind            = "late"
	tagLeaderless        = "nl"
	tagSlowDisk          = "sd"
	tagDatabase          = "db"
	tagDatabaseID        = "di"
	tagReach             = "r"
)

// The release tag is cut to these lengths, so that all tags fit even with the longest host name.
const (
	maxRelease        = 24
	maxHostAndRelease = 259
)

// maxHostAndDatabaseID leaves room for the other tags. Beside a longer host name, the ID stays unknown.
const maxHostAndDatabaseID = 200

// tags is the inverse of parseMember.
func (m *Member) tags() map[string]string {
	t := map[string]string{
		tagID: m.ID, tagStartID: strconv.FormatUint(m.startID, 36), tagVersion: m.Version, tagHost: m.Host,
		tagHTTP: strconv.Itoa(m.HTTPPort), tagActor: strconv.Itoa(m.ActorPort), tagRaft: strconv.Itoa(m.RaftPort),
		tagSerf: strconv.Itoa(m.SerfPort), tagState: string(m.State), tagProtocols: m.Protocols.String(),
	}
	if m.Release != "" {
		t[tagRelease] = m.Release[:max(0, min(len(m.Release), maxRelease, maxHostAndRelease-len(m.Host)))]
	}
	if m.Bootstrapped {
		t[tagBootstrapped] = "1"
	}
	if m.Intent != "" {
		t[tagIntent] = m.Intent
	}
	if m.Tunneled {
		t[tagTunneled] = ""
	}
	if m.Remote {
		t[tagRemote] = ""
	}
	if m.DoubleWriteClosed {
		t[tagDoubleWriteClosed] = "1"
	}
	if m.Removed != "" {
		t[tagRemoved] = m.Removed
	}
	if m.Cluster != "" {
		t[tagCluster] = m.Cluster
	}
	if m.Store != "" && m.Store != m.Cluster {
		t[tagStore] = m.Store
	}
	for _, tag := range stalls[m.Stall].tags {
		t[tag] = "1"
	}
	if m.Database != DatabaseUnknown {
		t[tagDatabase] = string(m.Database)
	}
	if m.DatabaseID != "" && len(m.Host)+len(m.DatabaseID) <= maxHostAndDatabaseID {
		t[tagDatabaseID] = m.DatabaseID
	}
	if m.Reach > 0 {
		t[tagReach] = strconv.Itoa(m.Reach)
	}
	if m.ReadyToUpgrade != nil {
		t[tagReadyToUpgrade] = strconv.FormatBool(*m.ReadyToUpgrade)
	}
	return t
}

// parseMember decodes a member's serf tags. It returns false if they are not those of a Nactor
// node.
func parseMember(process string, t map[string]string) (*Member, bool) {
	m := &Member{
		ID:                t[tagID],
		Process:           process,
		Host:              t[tagHost],
		Version:           t[tagVersion],
		Protocols:         protocol.Parse(t[tagProtocols]),
		State:             State(t[tagState]),
		Bootstrapped:      t[tagBootstrapped] == "1",
		Intent:            t[tagIntent],
		DoubleWriteClosed: t[tagDoubleWriteClosed] == "1",
		Removed:           t[tagRemoved],
		Release:           t[tagRelease],
		Cluster:           t[tagCluster],
		Store:             t[tagStore],
		Stall:             parseStall(t),
		Database:          Database(t[tagDatabase]),
		DatabaseID:        t[tagDatabaseID],
	}
	if m.Cluster != OriginalCluster {
		m.Store = cmp.Or(m.Cluster, m.Store)
	}
	ok := m.ID != "" && m.Host != ""
	port := func(tag string) int {
		p, err := strconv.ParseUint(t[tag], 10, 16)
		ok = ok && err == nil && p > 0
		return int(p)
	}
	m.HTTPPort, m.ActorPort, m.RaftPort, m.SerfPort = port(tagHTTP), port(tagActor), port(tagRaft), port(tagSerf)
	startID, err := strconv.ParseUint(t[tagStartID], 36, 64)
	m.startID = startID
	_, m.Tunneled = t[tagTunneled]
	_, m.Remote = t[tagRemote]
	m.Reach, _ = strconv.Atoi(t[tagReach]) // 0 if it is not set
	if ready, err := strconv.ParseBool(t[tagReadyToUpgrade]); err == nil {
		m.ReadyToUpgrade = &ready
	}
	return m, ok && err == nil
}

// Members is an immutable snapshot of the membership, including this node. It has one entry per
// node id, sorted by address.
type Members struct {
	list []*Member
	byID map[string]*Member
	ring *Ring

	duplicate *Member
	responded map[string]bool // seeds, by their first address; see [Members.Reached]

	incompatible map[string]string // node id to the id of a node that it shares no protocol version with

	foreign        map[string]bool // ids of the nodes of other stores
	storePeer      *Member         // a node of the store that this one belongs to, or would join
	preferred      *Member         // see [Members.Preferred]
	listsPreferred bool
}

// newMembers builds a snapshot from the current process of each node; see supersedes. self is the
// id of this node. Without a lineage, all nodes count as members of its store.
func newMembers(all []*Member, self string, lineage *Lineage) *Members {
	ms := &Members{byID: make(map[string]*Member, len(all))}
	for _, m := range all {
		if old := ms.byID[m.ID]; old == nil || m.supersedes(old) {
			ms.byID[m.ID] = m
		}
	}
	if local := ms.byID[self]; local != nil && lineage != nil {
		ms.separateStores(local, lineage)
	}
	present := map[string]protocol.Node{}
	for _, m := range ms.byID {
		if m.Present() && !ms.foreign[m.ID] {
			present[m.ID] = protocol.Node{Protocols: m.Protocols, Serving: m.State != Joining}
		}
	}
	_, ms.incompatible = protocol.Negotiate(present)
	for id, m := range ms.byID {
		// A node that yields leaves the empty ones to the other store.
		otherStore := ms.foreign[id] || ms.preferred != nil && id != self && !m.hasData()
		if m.Present() && (otherStore || (ms.incompatible[id] == "") != (ms.incompatible[self] == "")) {
			marked := *m
			marked.Status = Incompatible
			m = &marked
			ms.byID[id] = m
		}
		ms.list = append(ms.list, m)
	}
	slices.SortFunc(ms.list, func(a, b *Member) int {
		return cmp.Or(strings.Compare(a.Host, b.Host), cmp.Compare(a.HTTPPort, b.HTTPPort), strings.Compare(a.ID, b.ID))
	})
	ms.ring = newRing(ms.owners())
	return ms
}

// supersedes reports whether m rather than old is the node's current process. At the same address,
// the later process has replaced the earlier one, even if that still looks alive. At another
// address, the later one may be running from a copy of the node's home directory and has to stop,
// so the earlier one wins for as long as it is up.
func (m *Member) supersedes(old *Member) bool {
	if m.Addr() != old.Addr() && m.Present() != old.Present() {
		return m.Present()
	}
	if m.Addr() != old.Addr() && m.Present() {
		return m.startID < old.startID
	}
	return m.startID > old.startID
}

// Present reports whether gossip believes the process to be alive.
func (m *Member) Present() bool {
	return m.Status == Alive || m.Status == Suspect || m.Status == Incompatible
}

// All returns every known node. Do not modify.
func (ms *Members) All() []*Member { return ms.list }

// Find returns the node with an id, or nil.
func (ms *Members) Find(id string) *Member { return ms.byID[id] }

// At returns the node with the HTTP address addr, or nil. If several nodes have had that address,
// it prefers one that is up.
func (ms *Members) At(addr string) *Member {
	var found *Member
	for _, m := range ms.list {
		if ipaddr.SameHostPort(m.Addr(), addr) && (found == nil || m.Up()) {
			found = m
		}
	}
	return found
}

// ActorEndpoint returns the [Member.Endpoint] for an actor address. Of several nodes that have had
// the address it prefers a present one, and then the one that started last.
func (ms *Members) ActorEndpoint(addr string) string {
	var found *Member
	for _, m := range ms.list {
		if m.ActorAddr() != addr {
			continue
		}
		if found == nil || m.Present() && !found.Present() || m.Present() == found.Present() && m.startID > found.startID {
			found = m
		}
	}
	if found == nil {
		return addr
	}
	return found.Endpoint(found.ActorPort)
}

// Duplicate returns the live process that has this node's id and takes precedence because it
// started first, or nil. If there is one, this process may be running from a copy of its home
// directory.
func (ms *Members) Duplicate() *Member { return ms.duplicate }

// Incompatibility explains why the node with an id cannot join the cluster, and what to do about
// it. It returns "" if the node is compatible.
func (ms *Members) Incompatibility(id string) string {
	m, other := ms.byID[id], ms.byID[ms.incompatible[id]]
	switch {
	case m == nil:
		return ""
	case other == nil:
		return ms.foreignReason(m)
	}
	reason := fmt.Sprintf("%s speaks protocol versions %s and %s speaks %s: they need a common version to form a cluster. "+
		"Run a release on %s that supports one of the other nodes' versions",
		m.Addr(), m.Protocols, other.Addr(), other.Protocols, m.Addr())
	for _, old := range []*Member{m, other} {
		if old.Protocols.Obsolete() {
			return fmt.Sprintf("%s. %s runs a release before %s: upgrade through %[3]s, or restart all nodes at once with the new release",
				reason, old.Addr(), protocol.OldestRelease)
		}
	}
	return reason
}

// Ring returns the assignment of partitions to nodes.
func (ms *Members) Ring() *Ring { return ms.ring }
