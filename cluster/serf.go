package cluster

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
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
	toSync      chan string     // name/address of a member; see [Membership.PingAndSync]
	unconfirmed atomic.Bool     // the last broadcast of the tags was not confirmed
	alone       atomic.Bool     // the last attempt to join found no other node
	ctx         context.Context // canceled by Stop
	cancel      context.CancelFunc
	wg          sync.WaitGroup

	mu           sync.Mutex // guards the fields of this block
	self         Member
	suspects     map[string]suspicion // by process
	unresponsive map[string]bool      // processes that do not acknowledge messages
	responded    map[string]bool      // seeds that responded to the latest attempt to join them

	current  atomic.Pointer[Members]
	conflict atomic.Pointer[Member] // another live process with this node's id
}

// With these settings a killed node is detected in 2.2 to 4 s. A pause of 2 s is tolerated, because the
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
		cfg: cfg, events: make(chan serf.Event, 256), wake: wake.New(), announcing: make(chan struct{}, 1), toSync: make(chan string, 1),
		self: cfg.Self, suspects: map[string]suspicion{}, unresponsive: map[string]bool{}, responded: map[string]bool{},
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
	m.wg.Go(m.syncLoop)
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

// Self returns this node as others see it.
func (m *Membership) Self() *Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	self := m.self
	self.Status, self.LastSeen = Alive, time.Now()
	return &self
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
