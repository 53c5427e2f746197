package admission

import (
	"maps"
	"math"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/errdefs"
)

// band is a range of memory usage, as a share of the limit. At its start, only an address that holds a large
// part of the memory is rejected; at its end, everyone is.
type band struct{ from, to float64 }

// depth returns how far a usage is into the band: below 0 before its start, and 1 at its end.
func (b band) depth(usage float64) float64 { return (usage - b.from) / (b.to - b.from) }

// New clients are rejected first, so that those admitted can still register and subscribe. The rest of the
// limit is for garbage and for requests.
var (
	newClients     = band{RejectFrom, 0.62}
	newItems       = band{0.57, 0.69}
	anyClients     = band{0.70, 0.74} // also if another node has room
	anyItems       = band{0.76, 0.82} // also if another node has room, or a client had them before
	newConnections = band{0.82, 0.85} // of HTTP, which may carry a heartbeat
)

// Levels of memory usage, as shares of the limit.
const (
	// RejectFrom is the usage below which nothing is rejected for memory.
	RejectFrom = 0.5
	// Full is the usage up to which clients may reconnect, if they were connected before.
	Full = 0.78
	// trackFrom is the usage from which registrations are attributed to addresses.
	trackFrom = 0.25
)

// What a node needs for each of these, in bytes.
const (
	clientCost       = 56 << 10
	connectionCost   = 30 << 10
	itemCost         = 2 << 10               // an instance or a service, without its metadata
	SubscriptionCost = 512                   // also for a config listener
	ClientBytes      = clientCost + itemCost // a 2.x client with an instance

	// smallHolding is what an ordinary application holds, with two connections.
	smallHolding = 256 << 10
	// minTransient is how many HTTP connections are admitted at any usage, for probes and heartbeats.
	minTransient = 128
)

const (
	// halfLife is how long a registration that outlasts its connection counts against its address.
	halfLife = 30 * time.Minute
	// maxMeasurementAge is how long rejections may rest on one garbage collection, for each 100 MiB in use.
	maxMeasurementAge = 5 * time.Second
	// creditTime is how long an address may take back what it has released or lost.
	creditTime = 30 * time.Second
	// ageInterval is how often the accounts are aged, and scanInterval how often lost connections are looked for.
	ageInterval, scanInterval = 10 * time.Second, time.Second
)

// ErrNoMemory rejects something that the node would have to keep.
var ErrNoMemory = errdefs.Unavailable("this server or another node of its cluster is short of memory, and accepts nothing new " +
	"from this client: retry later, and run nactor doctor")

// RejectionDelay is how long a server should wait before it responds with [ErrNoMemory]. SDKs retry at once.
const RejectionDelay = 500 * time.Millisecond

// memory tracks the memory in use, and who holds it.
type memory struct {
	measure     func(collect bool) (held int64, cycles uint64)
	limit       atomic.Int64 // 0 if it is unknown
	measured    atomic.Int64 // at the last garbage collection
	admitted    atomic.Int64 // since then, less what was released
	connections atomic.Int64 // see [nodestate.Memory]
	vacancies   atomic.Int64 // see [Controller.SetVacancies]
	peers       atomic.Pointer[peers]

	// Only measureMemory uses these.
	cycles                        uint64
	measuredAt, agedAt, scannedAt time.Time
	lost                          map[string]netip.Addr // connections that have been credited

	mu        sync.Mutex
	accounts  map[netip.Addr]*account
	transient int // open connections; see [Holding.Transient]
}

// account is what an address holds, in bytes.
type account struct {
	connected   int64 // by its open connections
	registered  int64 // see halfLife
	credit      int64 // see creditTime
	reserved    int64 // credit that counts at any usage; see [Holding.ExpectReturn]
	creditUntil time.Time
}

func (a *account) addCredit(n int64, now time.Time) {
	a.credit, a.creditUntil = a.credit+n, now.Add(creditTime)
}

// claim takes n reserved bytes, if the account exists and has them.
func (a *account) claim(n int64) bool {
	if a == nil || a.reserved < n {
		return false
	}
	a.reserved -= n
	return true
}

func (a *account) empty() bool {
	return a.connected == 0 && a.registered < itemCost && a.credit+a.reserved == 0
}

// account returns the account of an address, which it creates if necessary. m.mu must be held.
func (m *memory) account(addr netip.Addr) *account {
	a := m.accounts[addr]
	if a == nil {
		a = &account{}
		m.accounts[addr] = a
	}
	return a
}

func (m *memory) held() int64 { return m.measured.Load() + max(m.admitted.Load(), 0) }

// SetLimit changes the memory limit, in bytes.
func (c *Controller) SetLimit(bytes int64) { c.memory.limit.Store(bytes) }

// Usage returns the share of the memory limit that is in use, or 0 if no limit applies.
func (c *Controller) Usage() float64 {
	if c == nil || c.opt.Disabled {
		return 0
	}
	return c.memory.share(c.memory.held())
}

// share returns bytes as a share of the limit, or 0 without one.
func (m *memory) share(bytes int64) float64 {
	if limit := m.limit.Load(); limit > 0 {
		return float64(bytes) / float64(limit)
	}
	return 0
}

// Tracking reports whether callers must report new instances. Otherwise they need not find out which are new.
func (c *Controller) Tracking() bool { return c != nil && c.clusterUsage() >= trackFrom }

// measureMemory updates the measurements.
func (c *Controller) measureMemory(now time.Time) {
	m := &c.memory
	usage := c.Usage()
	stale := now.Sub(m.measuredAt) > maxMeasurementAge*time.Duration(1+m.held()/(100<<20))
	before := m.admitted.Load()
	if held, cycles := m.measure(usage >= shedFrom && stale); cycles != m.cycles { // an idle node would not collect for minutes
		m.cycles, m.measuredAt = cycles, now
		m.measured.Store(held)
		m.admitted.Add(-before)
	}
	if c.opt.Exchange != nil {
		m.peers.Store(summarize(c.opt.Exchange(c.report())))
	}
	if usage >= RejectFrom && c.opt.Lost != nil && now.Sub(m.scannedAt) >= scanInterval {
		m.scannedAt = now
		m.creditLost(c.opt.Lost(), now)
	}
	if now.Sub(m.agedAt) >= ageInterval {
		m.agedAt = now
		m.age(now)
	}
}

// creditLost lets the clients of lost connections come back, once for each.
func (m *memory) creditLost(lost map[string]netip.Addr, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, addr := range lost {
		if _, credited := m.lost[id]; !credited {
			m.account(addr).addCredit(smallHolding, now)
		}
	}
	m.lost = lost
}

func (m *memory) age(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.accounts, func(_ netip.Addr, a *account) bool {
		a.registered = int64(float64(a.registered) * math.Exp2(-float64(ageInterval)/float64(halfLife)))
		if now.After(a.creditUntil) {
			a.credit, a.reserved = 0, 0
		}
		return a.empty()
	})
}

// allows reports whether an address may hold more at a depth in a band. c.memory.mu must be held.
func (c *Controller) allows(depth float64, addr netip.Addr) bool {
	if depth < 0 || depth >= 1 {
		return depth < 0
	}
	a := c.memory.accounts[addr]
	if a == nil || c.IsProxy(addr) {
		return true
	}
	// The allowance falls by the same factor with each step through the band.
	top := max(float64(c.memory.limit.Load())/16, smallHolding)
	return float64(a.connected+a.registered) < top*math.Pow(smallHolding/top, depth)
}

// admits is like [Controller.allows] for n bytes, and with onCredit also lets the address use its credit.
func (c *Controller) admits(depth float64, onCredit bool, addr netip.Addr, n int64) bool {
	a := c.memory.accounts[addr]
	ok := c.allows(depth, addr) || onCredit && a != nil && a.credit >= n
	if ok && a != nil {
		a.credit = max(a.credit-n, 0)
	}
	return ok
}

// IsProxy reports whether an address is one of [Options.Proxies].
func (c *Controller) IsProxy(addr netip.Addr) bool {
	return c != nil && slices.ContainsFunc(c.opt.Proxies, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// charge adds to an address's account if check, which runs with c.memory.mu held, allows that.
func (c *Controller) charge(addr netip.Addr, connected, registered int64, check func() bool) error {
	m := &c.memory
	m.mu.Lock()
	ok := check()
	if ok {
		a := m.account(addr)
		if a.connected, a.registered = a.connected+connected, a.registered+registered; a.empty() {
			delete(m.accounts, addr)
		}
		m.admitted.Add(connected + registered)
	}
	m.mu.Unlock()
	if ok {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.episodes[Memory].rejected++
	return ErrNoMemory
}

// FailoverFactor is how many times its admission limit a node can hold before it rejects any request.
var FailoverFactor = newItems.from / RejectFrom

// ClientsIn returns about how many 2.x clients fit into some bytes.
func ClientsIn(bytes int64) int64 { return max(bytes, 0) / ClientBytes }

// RegistryCost returns the memory that instances or services need, with their metadata of some bytes.
func RegistryCost(items, metadata int) int64 { return int64(items)*itemCost + 2*int64(metadata) } // it is also rendered

// Register admits n bytes of instances or services that outlast the connection of their request.
func (c *Controller) Register(addr netip.Addr, n int64) error {
	if n == 0 {
		return nil
	}
	return c.charge(addr, 0, n, func() bool { return c.allows(c.registryDepth(), addr) })
}

// heaviest returns the addresses that hold most.
func (m *memory) heaviest() []Share {
	m.mu.Lock()
	defer m.mu.Unlock()
	held := make(map[Client]int64, len(m.accounts))
	for addr, a := range m.accounts {
		held[Client{Addr: addr}] = a.connected + a.registered
	}
	return largest(held)
}
