package cluster

import (
	"fmt"
	"slices"
	"time"

	"nactor/internal/nodestate"
)

// Database says whether a member is in sync with the external database.
type Database string

// The values of Database.
const (
	DatabaseUnknown Database = ""  // its state does not count yet; see [Standing.Update]
	DatabaseNone    Database = "e" // it uses embedded storage
	DatabaseBack    Database = "b" // it has just got it back
	DatabaseUp      Database = "1"
	DatabaseDown    Database = "0"
	// DatabaseRestoring means that the database is incomplete or changing wholesale. The member serves
	// its local copy until the database has settled.
	DatabaseRestoring Database = "restoring"
	// DatabaseVanished is like DatabaseUp, but many configs have vanished from the database without
	// history entries, and the member still serves them.
	DatabaseVanished Database = "vanished"
)

// stalls has, for each stall, its gossip tags and its grace period. The grace period is how much later
// the other nodes may report a problem that all have.
var stalls = map[nodestate.Stall]struct {
	tags  []string
	grace time.Duration
}{
	nodestate.Full:          {[]string{tagFull}, time.Second},
	nodestate.FullAndBehind: {[]string{tagFull, tagBehind}, 0},
	nodestate.Behind:        {[]string{tagBehind}, time.Second},
	nodestate.NoLeader:      {[]string{tagLeaderless}, 3 * time.Second}, // gossip may recover from a partition before raft
	nodestate.SlowDisk:      {[]string{tagBehind, tagSlowDisk}, 2 * time.Second},
}

// databaseGrace covers a poll of the database and its timeout.
const databaseGrace = 4 * time.Second

// parseStall returns the worst stall whose tags are all set.
func parseStall(tags map[string]string) nodestate.Stall {
	for _, s := range []nodestate.Stall{nodestate.NoLeader, nodestate.SlowDisk, nodestate.FullAndBehind, nodestate.Behind, nodestate.Full} {
		if !slices.ContainsFunc(stalls[s].tags, func(tag string) bool { return tags[tag] != "1" }) {
			return s
		}
	}
	return nodestate.NoStall
}

// Problem describes why one of the member's stores makes no progress. It returns "" if they do.
func (m *Member) Problem() string {
	switch m.Stall {
	case nodestate.Full:
		return m.Addr() + " rejects persistent writes: its disk is full, or its data was deleted"
	case nodestate.FullAndBehind:
		return m.Addr() + " rejects persistent writes and is behind the other nodes: its disk is full, or its data was deleted"
	case nodestate.SlowDisk:
		return m.Addr() + " has a disk that hangs, or takes a second for each write: check the volume of its data directory"
	case nodestate.Behind:
		return m.Addr() + " lacks persistent changes that other nodes have"
	case nodestate.NoLeader:
		return fmt.Sprintf("%s has no contact with the raft leader: "+
			"check that a quorum of nodes is up and that port %d is open between them", m.Addr(), m.RaftPort)
	}
	if m.Database == DatabaseDown {
		return m.Addr() + " cannot sync with the database: see its nacos.log for the reason"
	}
	return ""
}

// Health is what follows for a node from comparing its progress with that of the others.
type Health struct {
	// Yield is set if it must be unready: another node does better, and it is among the minority that
	// may yield.
	Yield bool
	// Isolated is set if it may lack configs and accounts that another node has.
	Isolated bool
	// Successors are the voters that should lead in its place. There are none unless they are a
	// quorum, because an election needs their disks.
	Successors []string
}

// better returns the ready nodes that make more progress than m with the raft store, and those that
// do with the database.
func (ms *Members) better(m *Member) (store, database []*Member) {
	lacksDatabase := m.Database == DatabaseDown || (m.Database != DatabaseUnknown && ms.Strayed(m))
	for _, o := range ms.list {
		if o.ID == m.ID || !o.Up() || o.State != Ready {
			continue
		}
		if o.Stall.BetterThan(m.Stall) {
			store = append(store, o)
		}
		if o.hasDatabase() && lacksDatabase {
			database = append(database, o)
		}
	}
	return store, database
}

// Outdone reports whether a ready node makes more progress than m with one of the stores.
func (ms *Members) Outdone(m *Member) bool {
	store, database := ms.better(m)
	return len(store)+len(database) > 0
}

// ServesStale reports whether m may serve discovery without the persistent changes that other nodes have.
func (ms *Members) ServesStale(m *Member) bool {
	mayServe := m.Up() && (m.State == Ready || m.Stall == nodestate.NoLeader)
	return mayServe && m.Stall.MayLackChanges() && ms.Outdone(m)
}

// Compare returns the health of self, relative to the other members.
func (ms *Members) Compare(self *Member, voters []string) (v Health) {
	// All nodes choose the same minority: those that are unready already, and then by id.
	ahead, following := 0, 0
	var progressing []string
	for _, m := range ms.list {
		voter := m.ID != self.ID && slices.Contains(voters, m.ID)
		if voter && m.Present() && m.Stall.BetterThan(nodestate.Behind) {
			following++
		}
		if m.ID == self.ID || !m.Up() {
			continue
		}
		first := m.ID < self.ID
		if (m.State == Ready) != (self.State == Ready) {
			first = self.State == Ready
		}
		if first && ms.Outdone(m) {
			ahead++
		}
		if m.Stall == nodestate.NoStall && m.State != Leaving && voter {
			progressing = append(progressing, m.ID)
		}
	}
	store, database := ms.better(self)
	if len(store) > 0 && len(progressing) > len(voters)/2 {
		v.Successors = progressing
	}
	v.Yield = len(store)+len(database) > 0 && ahead < (len(voters)-1)/2
	// Without a quorum of other nodes, nothing is committed that this one lacks.
	missesChanges := self.Stall.MayLackChanges() && following > len(voters)/2
	if self.Stall == nodestate.SlowDisk { // it keeps up with others that are slow too
		missesChanges = v.Successors != nil
	}
	v.Isolated = len(store) > 0 && missesChanges || len(database) > 0
	return v
}

// Standing compares this node with the others over time: while it is ready, a stall counts only after its grace period.
// The zero value is ready to use.
type Standing struct{ store, database lag }

// Update returns the health of self. responds probes another node. Call it a few times a second.
func (s *Standing) Update(ms *Members, self Member, voters []string, responds func(*Member) bool) Health {
	store, database := ms.better(&self)
	if !s.store.lasts(store, self.State != Ready, stalls[self.Stall].grace, responds) {
		self.Stall = nodestate.NoStall
	}
	if !s.database.lasts(database, self.State != Ready, databaseGrace, responds) {
		self.Database = DatabaseUnknown
	}
	return ms.Compare(&self, voters)
}

// lag tracks for how long other nodes have done better than this one.
type lag struct {
	since       time.Time
	established bool
}

// lasts reports whether there have been better nodes for the grace period. Gossip takes seconds to
// detect a partition, so until then they count only if they respond.
func (l *lag) lasts(better []*Member, unready bool, grace time.Duration, responds func(*Member) bool) bool {
	if len(better) == 0 {
		*l = lag{}
		return false
	}
	l.established = l.established || unready || lasted(&l.since, slices.ContainsFunc(better, responds), grace)
	return l.established
}
