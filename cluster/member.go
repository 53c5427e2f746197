package cluster

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/cluster/protocol"
)

// Status is how the membership sees a process.
type Status string

// The statuses.
const (
	Alive   Status = "alive"
	Suspect Status = "suspect" // gossip sees it, but its port refuses connections or it acknowledges nothing
	Failed  Status = "failed"  // did not answer probes
	Left    Status = "left"    // said good-bye
	Apart   Status = "apart"   // it lives, but has no protocol version in common with this node, or another cluster's data: neither speaks to the other
)

// State is what a member says of itself.
type State string

// The states, in the order of a life.
const (
	Joining State = "joining" // not yet in sync: owns nothing
	Ready   State = "ready"
	Leaving State = "leaving" // hands over what it owns
)

// Member is a node as the membership layer sees it. Immutable.
type Member struct {
	ID       string // stable over restarts
	Process  string // unique to one life of the node
	Host     string // how others reach it
	HTTPPort int

	RemotePort, RaftPort, SerfPort int

	Version string // of Nacos, as it presents itself
	Release string // of Nactor; "": it predates 0.2.0, which began to report it
	Speaks  protocol.Range
	State   State
	Ready   *bool  // readyToUpgrade; nil: does not say
	Settled bool   // its store has been in a cluster that had a leader
	Closed  bool   // it knows that double write has been closed: 1.X is refused
	Removed string // id of a node that is running although it was removed permanently
	Cluster string // id of the cluster whose data it holds; "": it has none yet, or is of an older release
	Full    bool   // its store takes no changes: its disk is full, or its data were deleted
	Behind  bool   // its store lacks changes that others have
	// Leaderless: it has no contact with the raft leader. Older releases never say so.
	Leaderless bool
	Status     Status
	Seen       time.Time // of one that is not alive: when that ended; zero: it was not alive since this node started
	began      uint64    // start of the process, to tell lives apart
}

// Addr returns host:port of the member's HTTP port, which is its name for operators.
func (m *Member) Addr() string { return net.JoinHostPort(m.Host, strconv.Itoa(m.HTTPPort)) }

// RemoteAddr returns the address of the member's actors.
func (m *Member) RemoteAddr() string { return net.JoinHostPort(m.Host, strconv.Itoa(m.RemotePort)) }

// RaftAddr returns the address of the member's store.
func (m *Member) RaftAddr() string { return net.JoinHostPort(m.Host, strconv.Itoa(m.RaftPort)) }

// Up reports whether the member can be spoken to.
func (m *Member) Up() bool { return m.Status == Alive }

// Problem returns what the member has said is wrong with its store, "" for nothing.
func (m *Member) Problem() string {
	switch {
	case m.Full && m.Behind:
		return m.Addr() + " takes no persistent changes and lacks some that other nodes have: its disk is full, or its data were deleted"
	case m.Full:
		return m.Addr() + " takes no persistent changes: its disk is full, or its data were deleted"
	case m.Leaderless:
		return fmt.Sprintf("%s has no contact with the raft leader: check that a quorum of nodes is up and that port %d is open between them", m.Addr(), m.RaftPort)
	case m.Behind:
		return m.Addr() + " lacks persistent changes that other nodes have"
	}
	return ""
}

// fitter reports whether the store of m can do more than that of o. To lack something is worse than to take nothing new.
func (m *Member) fitter(o *Member) bool {
	if m.Leaderless && !o.Leaderless {
		return false
	}
	return !m.Behind && o.Behind || m.Behind == o.Behind && !m.Full && o.Full
}

// Tags of a member; short, since serf allows 512 bytes in all.
const (
	tagID         = "id"
	tagBegan      = "t"
	tagVersion    = "v"
	tagRelease    = "nv"
	tagSpeaks     = "p"
	tagHost       = "h"
	tagHTTP       = "http"
	tagRemote     = "act"
	tagRaft       = "raft"
	tagSerf       = "serf"
	tagState      = "st"
	tagReady      = "rtu"
	tagSettled    = "rs"
	tagClosed     = "dwc"
	tagRemoved    = "rm"
	tagCluster    = "cl"
	tagFull       = "full"
	tagBehind     = "late"
	tagLeaderless = "nl"
)

// maxRelease bounds the release in its tag, so that all tags fit beside the longest host name.
const maxRelease = 24

// tags is the inverse of parseMember.
func (m *Member) tags() map[string]string {
	t := map[string]string{
		tagID: m.ID, tagBegan: strconv.FormatUint(m.began, 36), tagVersion: m.Version, tagHost: m.Host,
		tagHTTP: strconv.Itoa(m.HTTPPort), tagRemote: strconv.Itoa(m.RemotePort), tagRaft: strconv.Itoa(m.RaftPort),
		tagSerf: strconv.Itoa(m.SerfPort), tagState: string(m.State),
	}
	if m.Release != "" {
		t[tagRelease] = m.Release[:min(len(m.Release), maxRelease)]
	}
	if m.Speaks != protocol.Untold {
		t[tagSpeaks] = m.Speaks.String()
	}
	if m.Settled {
		t[tagSettled] = "1"
	}
	if m.Closed {
		t[tagClosed] = "1"
	}
	if m.Removed != "" {
		t[tagRemoved] = m.Removed
	}
	if m.Cluster != "" {
		t[tagCluster] = m.Cluster
	}
	if m.Full {
		t[tagFull] = "1"
	}
	if m.Behind {
		t[tagBehind] = "1"
	}
	if m.Leaderless {
		t[tagLeaderless] = "1"
	}
	if m.Ready != nil {
		t[tagReady] = strconv.FormatBool(*m.Ready)
	}
	return t
}

// parseMember reads what a member says of itself. False: it is not one of ours.
func parseMember(process string, t map[string]string) (*Member, bool) {
	m := &Member{ID: t[tagID], Process: process, Host: t[tagHost], Version: t[tagVersion], Speaks: protocol.Parse(t[tagSpeaks]), State: State(t[tagState]), Settled: t[tagSettled] == "1", Closed: t[tagClosed] == "1", Removed: t[tagRemoved],
		Release: t[tagRelease], Cluster: t[tagCluster], Full: t[tagFull] == "1", Behind: t[tagBehind] == "1", Leaderless: t[tagLeaderless] == "1"}
	ok := m.ID != "" && m.Host != ""
	port := func(tag string) int {
		p, err := strconv.ParseUint(t[tag], 10, 16)
		ok = ok && err == nil && p > 0
		return int(p)
	}
	m.HTTPPort, m.RemotePort, m.RaftPort, m.SerfPort = port(tagHTTP), port(tagRemote), port(tagRaft), port(tagSerf)
	began, err := strconv.ParseUint(t[tagBegan], 36, 64)
	m.began = began
	if ready, err := strconv.ParseBool(t[tagReady]); err == nil {
		m.Ready = &ready
	}
	return m, ok && err == nil
}

// Members is what this node knows of the others, itself included: one entry a node id,
// sorted by address. Immutable.
type Members struct {
	list []*Member
	byID map[string]*Member
	ring *Ring

	rival *Member

	protocol int
	apart    map[string]string // by id
}

// newMembers keeps the present life of each node: the one that is up, else the latest. self is the id of this node.
func newMembers(all []*Member, self string) *Members {
	ms := &Members{byID: make(map[string]*Member, len(all))}
	for _, m := range all {
		if old := ms.byID[m.ID]; old == nil || m.later(old) {
			ms.byID[m.ID] = m
		}
	}
	living := map[string]protocol.Node{}
	for _, m := range ms.byID {
		if m.Present() {
			living[m.ID] = protocol.Node{Speaks: m.Speaks, Serves: m.State != Joining}
		}
	}
	ms.protocol, ms.apart = protocol.Agree(living)
	ms.separateClusters()
	own := ms.byID[self]
	var ready []string
	for id, m := range ms.byID {
		if m.Present() && ((ms.apart[id] == "") != (ms.apart[self] == "") || own != nil && own.foreign(m)) {
			apart := *m
			apart.Status = Apart
			m = &apart
			ms.byID[id] = m
		}
		ms.list = append(ms.list, m)
		if m.Up() && m.State == Ready {
			ready = append(ready, m.ID)
		}
	}
	slices.SortFunc(ms.list, func(a, b *Member) int {
		return cmp.Or(strings.Compare(a.Host, b.Host), cmp.Compare(a.HTTPPort, b.HTTPPort), strings.Compare(a.ID, b.ID))
	})
	ms.ring = newRing(ready)
	return ms
}

// later reports whether m tells more about the node's present than old. At the same address
// a process that was started later has taken the place of an earlier one, also when that
// seems alive still. At another address it may be a copy of the node's home, which has to go:
// the one that was there first counts for as long as it is up.
func (m *Member) later(old *Member) bool {
	if m.Addr() != old.Addr() && m.Present() != old.Present() {
		return m.Present()
	}
	if m.Addr() != old.Addr() && m.Present() {
		return m.began < old.began
	}
	return m.began > old.began
}

// Present reports whether gossip believes the process to be alive.
func (m *Member) Present() bool { return m.Status == Alive || m.Status == Suspect || m.Status == Apart }

// All returns every known node. Do not modify.
func (ms *Members) All() []*Member { return ms.list }

// Find returns the node with an id, or nil.
func (ms *Members) Find(id string) *Member { return ms.byID[id] }

// At returns the node whose HTTP port is at an address, or nil: of several that were there one
// that is up.
func (ms *Members) At(addr string) *Member {
	var found *Member
	for _, m := range ms.list {
		if m.Addr() == addr && (found == nil || m.Up()) {
			found = m
		}
	}
	return found
}

// Fitter returns a node that serves and whose store can do more than that of a member, or nil.
func (ms *Members) Fitter(than *Member) *Member {
	for _, m := range ms.list {
		if m.Up() && m.State == Ready && m.fitter(than) {
			return m
		}
	}
	return nil
}

// WithLeader returns the voters other than self that serve, are up to date and have a raft leader.
// Older releases do not report a lost leader, so nobody counts unless a quorum reports none lost.
func (ms *Members) WithLeader(self string, voters []string) []*Member {
	var serving []*Member
	led := 0
	for _, id := range voters {
		m := ms.byID[id]
		if id == self || m == nil || !m.Present() || m.Leaderless {
			continue
		}
		led++
		if m.Up() && m.State == Ready && !m.Behind {
			serving = append(serving, m)
		}
	}
	if led <= len(voters)/2 {
		return nil
	}
	return serving
}

// Rival returns another living process that has this node's id and counts as this node: it was
// there first, and this one may run in a copy of its home. nil: there is none.
func (ms *Members) Rival() *Member { return ms.rival }

// Protocol returns the version in which nodes speak to each other now; package protocol tells how to use it. It may fall at any
// moment, since an older node may join.
func (ms *Members) Protocol() int { return ms.protocol }

// Apart returns why the node with an id cannot take part, and what to do about it. "": it can.
func (ms *Members) Apart(id string) string {
	m, other := ms.byID[id], ms.byID[ms.apart[id]]
	if other == nil {
		return ""
	}
	if m.foreign(other) {
		return fmt.Sprintf("%s holds the data of another cluster (id %s) than %s (id %s), and they cannot be merged. "+
			"Stop the nodes whose data you do not want, save it with nactor backup --home if needed, and start them with --replace-node",
			m.Addr(), m.Cluster, other.Addr(), other.Cluster)
	}
	return fmt.Sprintf("%s speaks protocol versions %s and %s speaks %s: without one in common they cannot be one cluster. "+
		"Start a release on %s that speaks one of the others' versions", m.Addr(), m.Speaks, other.Addr(), other.Speaks, m.Addr())
}

// Ring returns who owns what.
func (ms *Members) Ring() *Ring { return ms.ring }
