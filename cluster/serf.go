package cluster

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"nactor/cluster/protocol"
	"nactor/internal/sys/wake"
)

// Gossip configures the membership of one node.
type Gossip struct {
	Self      Member // the membership sets State, Status and LastSeen, and Protocols if it is zero
	Logger    *slog.Logger
	Bind      string        // IP address to listen on
	Advertise string        // IP address that other nodes gossip to; needed if Self.Host is a name
	Seeds     func() []Seed // may include this node
	Key       []byte        // 16, 24 or 32 bytes; nil disables encryption
	Snapshot  string        // file that persists the known members; "" for none
	Transport memberlist.Transport
	Tunnel    Tunnel // of Transport; may be nil

	// Lookup resolves the host name of a seed. If nil, the system's resolver does.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	// Refused reports whether a member's actor port refuses connections, which means that its
	// process is dead. If nil, failure detection relies on gossip only.
	Refused func(*Member) bool
	// Relayed reports whether a member's messages arrive through another node. Then it is a firewall
	// that refuses connections. It may be nil.
	Relayed func(id string) bool
	// Removed reports whether another node was permanently removed. Such a node owns nothing,
	// whatever state it announces. It may be nil.
	Removed func(id string) bool
	// Lineage tells the nodes of this node's store from others; see also [Membership.Refresh]. If nil,
	// all nodes belong to it.
	Lineage func() *Lineage
	// Changed is called with each new membership snapshot. Calls do not overlap.
	Changed func(*Members)
}

// Membership tracks the nodes of the cluster, using serf.
type Membership struct {
	cfg         Gossip
	serf        *serf.Serf
	events      chan serf.Event
	wake        wake.Signal     // something may have changed
	announcing  chan struct{}   // semaphore that serializes announcements
	unconfirmed atomic.Bool     // the last broadcast of the tags was not confirmed
	alone       atomic.Bool     // the last attempt to join found no other node
	ctx         context.Context // canceled by Stop
	cancel      context.CancelFunc
	wg          sync.WaitGroup

	mu           sync.Mutex // guards the fields of this block
	self         Member
	suspects     map[string]bool // processes being probed; true if the port refuses connections
	unresponsive map[string]bool // processes that do not acknowledge messages
	responded    map[string]bool // seeds that responded to the latest attempt to join them

	current  atomic.Pointer[Members]
	conflict atomic.Pointer[Member] // another live process with this node's id
}

// With these settings a killed node is detected in 2.2 to 4 s. A stall of 2 s is tolerated, because the
// node then refutes the suspicion within a gossip interval.
const (
	probeInterval = 550 * time.Millisecond
	probeTimeout  = 250 * time.Millisecond
	suspicionMult = 3
	joinInterval  = time.Second
	// Gossip can lose a tag update: memberlist's queue sometimes treats two messages of equal
	// length as the same. Nodes then disagree on who is ready, and so on ownership, until the next
	// full state sync.
	pushPullInterval = 2 * time.Second
	streamTimeout    = 2 * time.Second
	joinLogInterval  = 30 * time.Second
	redialInterval   = 100 * time.Millisecond
	clearAfterDials  = 10
	debounce         = 30 * time.Millisecond
	leaveTimeout     = 3 * time.Second
	tombstoneTimeout = 10 * time.Minute // how long a node that has left is listed
)

// Join starts the membership. It returns as soon as it is listening; unreachable seeds are retried
// until Leave.
func Join(cfg Gossip) (*Membership, error) {
	if cfg.Lookup == nil {
		cfg.Lookup = systemLookup
	}
	m := &Membership{
		cfg: cfg, events: make(chan serf.Event, 256), wake: wake.New(), announcing: make(chan struct{}, 1),
		self: cfg.Self, suspects: map[string]bool{}, unresponsive: map[string]bool{}, responded: map[string]bool{},
	}
	startID, err := nextStartID(cfg.Snapshot, time.Now())
	if err != nil {
		return nil, err
	}
	m.self.State, m.self.startID, m.self.Protocols = Joining, startID, cmp.Or(m.self.Protocols, protocol.Supported())
	m.self.Process = fmt.Sprintf("%s-%s", m.self.ID, strconv.FormatUint(m.self.startID, 36))
	c := serf.DefaultConfig()
	c.NodeName, c.Tags, c.EventCh = m.self.Process, m.self.tags(), m.events
	c.Logger = log.New(&logWriter{log: cfg.Logger}, "", 0)
	c.LogOutput = nil
	c.SnapshotPath, c.RejoinAfterLeave = cfg.Snapshot, true
	c.EnableNameConflictResolution = false // names are unique to a process
	c.DisableCoordinates = true
	c.BroadcastTimeout = time.Second // a broadcast reaches live nodes in a tenth of that
	c.LeavePropagateDelay = 500 * time.Millisecond
	c.ReconnectInterval = 2 * time.Second
	c.ReconnectTimeout = 24 * time.Hour
	c.TombstoneTimeout = tombstoneTimeout
	c.ReconnectTimeoutOverride = reaper{m}
	c.ValidateNodeNames = false
	ml := memberlist.DefaultLANConfig()
	ml.ProbeInterval, ml.ProbeTimeout, ml.SuspicionMult = probeInterval, probeTimeout, suspicionMult
	ml.GossipInterval = 100 * time.Millisecond
	ml.PushPullInterval = pushPullInterval
	ml.EnableCompression = false // it allocates 64 KiB for each packet
	// Seeds are dialed in sequence. A short timeout keeps unreachable ones from delaying the rest,
	// and a hanging dial from missing the end of a partition.
	ml.TCPTimeout = streamTimeout
	ml.BindAddr, ml.BindPort = cmp.Or(cfg.Bind, "0.0.0.0"), cfg.Self.SerfPort
	ml.AdvertiseAddr, ml.AdvertisePort = cmp.Or(cfg.Advertise, cfg.Self.Host), cfg.Self.SerfPort
	ml.SecretKey = cfg.Key
	ml.Transport = cfg.Transport
	ml.Logger, ml.LogOutput = c.Logger, nil
	c.MemberlistConfig = ml
	s, err := serf.Create(c)
	if err != nil {
		return nil, fmt.Errorf("start gossip on %s: %w", net.JoinHostPort(ml.BindAddr, strconv.Itoa(ml.BindPort)), err)
	}
	m.serf = s
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.rebuild()
	m.wg.Go(m.drainEvents)
	m.wg.Go(m.rebuildLoop)
	m.wg.Go(m.joinLoop)
	return m, nil
}

// reaper makes serf forget a failed process once its node has started again. Serf keeps failed
// processes longer than those that left, so it would outlast its successor and be listed again.
type reaper struct{ m *Membership }

// ReconnectTimeout implements [serf.ReconnectTimeoutOverrider]. Serf holds its lock during the call.
func (r reaper) ReconnectTimeout(s *serf.Member, timeout time.Duration) time.Duration {
	process, ok := parseMember(s.Name, s.Tags)
	ms := r.m.Members()
	if !ok || ms == nil || s.Status != serf.StatusFailed {
		return timeout
	}
	if current := ms.Find(process.ID); current != nil && current.startID > process.startID {
		return 0
	}
	if hasLeft(s, process) {
		return tombstoneTimeout
	}
	return timeout
}

// hasLeft reports whether a process has stopped on purpose. Serf alone cannot tell: it ignores a leave
// that a full state sync overtakes, and then takes the process for failed.
func hasLeft(s *serf.Member, m *Member) bool {
	return s.Status == serf.StatusLeft || s.Status == serf.StatusFailed && m.State == Leaving
}

// Members returns the current membership snapshot.
func (m *Membership) Members() *Members { return m.current.Load() }

// Refresh rebuilds the snapshot soon, because the lineage may have changed.
func (m *Membership) Refresh() { m.wake.Send() }

// Self returns this node as others see it.
func (m *Membership) Self() *Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	self := m.self
	self.Status, self.LastSeen = Alive, time.Now()
	return &self
}

// Conflict returns another live process that has this node's id, or nil.
func (m *Membership) Conflict() *Member { return m.conflict.Load() }

// MayBeCopy reports whether an earlier process with this node's id is running, or this node has
// not yet been able to ask the others.
func (m *Membership) MayBeCopy() bool {
	ms := m.Members()
	return ms.Duplicate() != nil || len(ms.All()) == 1 && !m.alone.Load()
}

// Announce applies edit to this node's Member and gossips the change.
func (m *Membership) Announce(edit func(*Member)) {
	// Do not hold mu while broadcasting: serf can wait seconds for confirmation, and updates from
	// other nodes must be applied meanwhile.
	m.announcing <- struct{}{}
	defer func() { <-m.announcing }()
	m.mu.Lock()
	before := m.self.tags()
	edit(&m.self)
	tags := m.self.tags()
	m.mu.Unlock()
	if equalTags(before, tags) {
		return
	}
	m.wake.Send()
	m.broadcast(tags)
}

// broadcast gossips this node's tags. If that is not confirmed, rebroadcast retries later.
func (m *Membership) broadcast(tags map[string]string) {
	err := m.serf.SetTags(tags)
	m.unconfirmed.Store(err != nil)
	if err != nil {
		m.cfg.Logger.Debug("broadcast of member tags not confirmed, will retry", "err", err)
	}
}

// rebroadcast repeats the last broadcast if it was not confirmed.
func (m *Membership) rebroadcast() {
	if !m.unconfirmed.Load() {
		return
	}
	m.announcing <- struct{}{}
	defer func() { <-m.announcing }()
	m.mu.Lock()
	tags := m.self.tags()
	m.mu.Unlock()
	m.broadcast(tags)
}

func equalTags(a, b map[string]string) bool {
	if len(a) != len(b) {
		return false
	}
	for k, v := range a {
		if b[k] != v {
			return false
		}
	}
	return true
}

// Suspect reports that a connection to a member broke. Its port is then probed, and if it refuses
// connections, the member leaves the ring before gossip detects the failure.
func (m *Membership) Suspect(id string) {
	member := m.Members().Find(id)
	if member == nil || !member.Up() || m.cfg.Refused == nil || id == m.cfg.Self.ID {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, probing := m.suspects[member.Process]; !probing {
		m.suspects[member.Process] = false
		m.wg.Go(func() { m.probeSuspect(member) })
	}
}

// SetUnresponsive records that a member has stopped, or resumed, acknowledging messages. An
// unresponsive member leaves the ring without waiting for gossip, which takes several times as long
// on a node that is partitioned from all others.
func (m *Membership) SetUnresponsive(id string, unresponsive bool) {
	member := m.Members().Find(id)
	if member == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if unresponsive {
		m.unresponsive[member.Process] = true
	} else {
		delete(m.unresponsive, member.Process)
	}
	m.wake.Send()
}

// probeSuspect dials a suspect until clearAfterDials dials in a row were not refused, or gossip
// declares it dead. One dial is not enough: a dying process may close its connections before its
// listener.
func (m *Membership) probeSuspect(member *Member) {
	t := time.NewTicker(redialInterval)
	defer t.Stop()
	for successes := 0; ; {
		refused := m.cfg.Refused(member) && (m.cfg.Relayed == nil || !m.cfg.Relayed(member.ID))
		successes++
		if refused {
			successes = 0
		}
		done := successes >= clearAfterDials || refused && !m.aliveInGossip(member.Process)
		m.mu.Lock()
		wasRefused := m.suspects[member.Process]
		m.suspects[member.Process] = refused
		if done {
			delete(m.suspects, member.Process)
		}
		m.mu.Unlock()
		if refused != wasRefused {
			m.wake.Send()
		}
		if done {
			return
		}
		select {
		case <-t.C:
		case <-m.ctx.Done():
			return
		}
	}
}

// aliveInGossip reports whether gossip considers a process alive.
func (m *Membership) aliveInGossip(process string) bool {
	return slices.ContainsFunc(m.serf.Members(), func(s serf.Member) bool {
		return s.Name == process && s.Status == serf.StatusAlive
	})
}

// Ping probes a member directly and reports whether it responded within probeTimeout.
func (m *Membership) Ping(member *Member) bool {
	for _, s := range m.serf.Members() {
		if s.Name == member.Process {
			_, err := m.serf.Memberlist().Ping(s.Name, &net.UDPAddr{IP: s.Addr, Port: int(s.Port)})
			return err == nil
		}
	}
	return false
}

// Leave leaves the cluster gracefully and stops the membership.
func (m *Membership) Leave(ctx context.Context) error {
	left := make(chan error, 1)
	go func() {
		// Serf panics if Stop overtakes it. Waiting for it instead would not honor ctx.
		defer func() {
			if p := recover(); p != nil {
				left <- fmt.Errorf("%v", p)
			}
		}()
		left <- m.serf.Leave()
	}()
	var err error
	select {
	case err = <-left:
	case <-ctx.Done():
		err = ctx.Err()
	case <-time.After(leaveTimeout):
		m.cfg.Logger.Warn("leaving the cluster timed out: the other nodes may show this one as failed")
	}
	return leaveError(err, m.Stop())
}

func leaveError(a, b error) error {
	if a != nil {
		return fmt.Errorf("leave the cluster: %w", a)
	}
	return b
}

// Stop stops the membership without notifying other nodes, as a crash would.
func (m *Membership) Stop() error {
	m.cancel()
	err := m.serf.Shutdown()
	m.wg.Wait()
	if err != nil {
		return fmt.Errorf("stop gossip: %w", err)
	}
	return nil
}

// drainEvents consumes serf's events promptly, because a slow reader would block serf.
func (m *Membership) drainEvents() {
	for {
		select {
		case <-m.events:
			m.wake.Send()
		case <-m.serf.ShutdownCh():
			return
		}
	}
}

// rebuildLoop rebuilds the membership snapshot after each change.
func (m *Membership) rebuildLoop() {
	for {
		select {
		case <-m.wake:
			// Coalesce changes that arrive together, because every new ring moves services.
			select {
			case <-time.After(debounce):
			case <-m.ctx.Done():
				return
			}
			m.rebuild()
		case <-m.ctx.Done():
			return
		}
	}
}

func (m *Membership) rebuild() {
	now, known := time.Now(), m.current.Load()
	m.mu.Lock()
	var all []*Member
	var conflict *Member
	for _, s := range m.serf.Members() {
		member, ok := parseMember(s.Name, s.Tags)
		if !ok {
			continue
		}
		switch {
		case hasLeft(&s, member):
			member.Status = Left
		case s.Status == serf.StatusFailed, s.Status == serf.StatusNone:
			member.Status = Failed
			delete(m.unresponsive, s.Name) // if it comes back, it gets a new link
		case m.suspects[s.Name], m.unresponsive[s.Name]:
			member.Status = Suspect
		default:
			member.Status = Alive // includes a leaving member, which still responds
		}
		if m.cfg.Removed != nil && m.cfg.Removed(member.ID) {
			member.State, member.removed = Joining, true
		}
		member.LastSeen = lastSeen(known, member, now)
		if s.Name == m.self.Process {
			self := m.self
			self.Status, self.LastSeen = Alive, now
			member = &self
		} else if member.ID == m.self.ID && member.Status == Alive && member.Addr() != m.self.Addr() {
			conflict = member
		} else if member.ID == m.self.ID {
			continue // an earlier run of this node
		}
		ip, _ := netip.AddrFromSlice(s.Addr)
		member.IP = ip.Unmap()
		all = append(all, member)
	}
	responded := maps.Clone(m.responded)
	m.mu.Unlock()
	m.conflict.Store(conflict)
	var lineage *Lineage
	if m.cfg.Lineage != nil {
		lineage = m.cfg.Lineage()
	}
	next := newMembers(all, m.self.ID, lineage)
	next.responded = responded
	if self := next.Find(m.self.ID); self != nil && self.Process != m.self.Process {
		next.duplicate = self
	}
	old := m.current.Swap(next)
	if old != nil && old.equal(next) {
		return
	}
	m.logChanges(old, next)
	if m.cfg.Changed != nil {
		m.cfg.Changed(next)
	}
}

// lastSeen returns when a member was last known to be alive.
func lastSeen(known *Members, member *Member, now time.Time) time.Time {
	if member.Status == Alive {
		return now
	}
	if known == nil {
		return time.Time{}
	}
	before := known.Find(member.ID)
	switch {
	case before == nil || before.Process != member.Process:
		return time.Time{}
	case before.Status == Alive:
		return now
	}
	return before.LastSeen
}

// logChanges logs the members whose status or state has changed.
func (m *Membership) logChanges(old, next *Members) {
	for _, now := range next.list {
		var before *Member
		if old != nil {
			before = old.Find(now.ID)
		}
		if now.ID == m.cfg.Self.ID || before != nil && before.Status == now.Status && before.State == now.State {
			continue
		}
		m.cfg.Logger.Info("member changed", "node", now.Addr(), "status", now.Status, "state", now.State,
			"version", now.Version, "id", now.ID)
		if now.Status == Incompatible {
			m.cfg.Logger.Warn("incompatible node cannot be in the same cluster as this node",
				"node", now.Addr(), "reason", cmp.Or(next.Incompatibility(now.ID), next.Incompatibility(m.cfg.Self.ID)))
		}
	}
}

// equal reports whether two snapshots have the same processes, statuses and tags.
func (ms *Members) equal(o *Members) bool {
	return slices.EqualFunc(ms.list, o.list, func(a, b *Member) bool {
		return a.Process == b.Process && a.Status == b.Status && equalTags(a.tags(), b.tags())
	})
}
