package healthcheck

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/logging"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
	"nactor/internal/sys/wake"
)

// Config holds the dependencies and settings of a [Prober]. Switches and Report are required.
type Config struct {
	Logger   *slog.Logger // nil disables logging
	Switches func() *naming.Switches

	// Report applies a health change, and returns when it has been applied or has failed. After a
	// failure the change is reported again by the next check that finds it. The same may happen if
	// the resulting view has not reached Watch yet. Report is called concurrently.
	Report func(context.Context, naming.Key, naming.SetHealth) error

	Concurrency      int // concurrent checks; default 64 per core
	MySQLConcurrency int // how many of those may be MYSQL checks, which can hang longer; default 1/4
	Rate             int // checks per second above which intervals grow; default 1000 per core

	// AllowThisHost allows checking instances at loopback addresses.
	AllowThisHost bool
	// Dial opens connections. The default dials the network and rejects forbidden addresses.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// reportTimeout limits a Report call, because an unresponsive owner would otherwise tie up a check
// slot.
const reportTimeout = 5 * time.Second

// Prober checks the persistent instances of the services it watches and reports health changes. It
// is safe for concurrent use, but the calls for one service must be made in the order of its views.
type Prober struct {
	cfg           Config
	started       time.Time
	skipsLoopback bool

	ctx       context.Context // canceled by Stop
	cancel    context.CancelFunc
	scheduler sync.WaitGroup
	checks    sync.WaitGroup // started only by the scheduler
	slots     chan struct{}
	wake      wake.Signal // signals that the head of due has changed

	mu           sync.Mutex
	services     map[naming.Key]*service
	targets      int // total over all services
	due          queue
	mysqlRunning int            // MYSQL checks in progress
	mysqlWaiting []*target      // due, but over the MYSQL limit; may include removed targets
	params       intervalParams // as last seen by Retune
	stopped      bool

	watched atomic.Int64 // len(services); lets Forget skip the lock when nothing is watched
	tcp     atomic.Int64
	http    atomic.Int64
	mysql   atomic.Int64

	reportFailedLog, inconclusiveLog logging.Limiter
}

// service is the check state of one watched service.
type service struct {
	targets []*target        // in view order
	plans   map[string]*plan // by cluster, for clusters with non-default settings
}

// target is one instance to check. Its mutable fields are guarded by Prober.mu.
type target struct {
	key  naming.Key  // immutable
	addr naming.Addr // immutable

	plan                *plan
	healthy             bool // as of the latest view
	removed             bool // no longer watched
	suspended           bool // not queued, because the switches forbid its check
	successes, failures int  // consecutive results that contradict healthy

	last *naming.CheckResult // nil unless the latest check failed

	interval time.Duration // adaptive; Nacos's checkRtNormalized
	due      time.Duration // relative to Prober.started
	index    int           // in Prober.due; -1 if not queued
}

// New starts a prober that watches nothing yet. The caller must call Stop.
func New(cfg Config) *Prober {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Concurrency <= 0 {
		cfg.Concurrency = 64 * runtime.GOMAXPROCS(0)
	}
	if cfg.MySQLConcurrency <= 0 {
		cfg.MySQLConcurrency = max(cfg.Concurrency/4, 1)
	}
	if cfg.Rate <= 0 {
		cfg.Rate = 1000 * runtime.GOMAXPROCS(0)
	}
	skipsLoopback := cfg.Dial == nil && !cfg.AllowThisHost
	if cfg.Dial == nil {
		cfg.Dial = dialer(cfg.AllowThisHost)
	}
	p := &Prober{
		cfg: cfg, started: time.Now(), skipsLoopback: skipsLoopback,
		slots: make(chan struct{}, cfg.Concurrency), wake: wake.New(),
		services: make(map[naming.Key]*service), params: intervalParamsOf(cfg.Switches()),
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.scheduler.Go(p.schedule)
	return p
}

// Stop cancels all checks and waits for those in progress, including their reports. It returns
// within a second unless a report ignores its context. Later calls to Watch are ignored.
func (p *Prober) Stop() {
	p.mu.Lock()
	p.stopped = true
	p.mu.Unlock()
	p.cancel()
	p.scheduler.Wait()
	p.checks.Wait()
}

// Watch replaces the watched state of a service with v: new instances are scheduled and removed
// ones are dropped. It never waits for a check and does not retain v. It watches the persistent
// instances in clusters with a health check, also those that are offline or hidden: their health must
// be right when they are listed again. If there are none, Watch returns quickly.
func (p *Prober) Watch(v *naming.View) {
	n := 0
	for _, in := range v.All() {
		if !in.Ephemeral {
			n++
		}
	}
	if n == 0 {
		p.Forget(v.Key)
		return
	}
	first := millis(p.cfg.Switches().TCPHealthParams.Max)
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stopped {
		p.watch(v, n, first)
	}
}

// watch merges the n persistent instances of v into the existing targets. Both lists are sorted by
// address. p.mu must be held.
func (p *Prober) watch(v *naming.View, n int, jitter time.Duration) {
	s := p.services[v.Key]
	if s == nil {
		s = &service{}
		p.services[v.Key] = s
	}
	now := time.Since(p.started)
	old, targets, plans := s.targets, make([]*target, 0, n), map[string]*plan(nil)
	cluster, pl, known := "", (*plan)(nil), false
	for _, in := range v.All() {
		if in.Ephemeral {
			continue
		}
		if !known || in.Cluster != cluster {
			cluster, known = in.Cluster, true
			sp := specOf(v.Meta, cluster)
			switch {
			case sp == spec{}:
				pl = defaultPlan
			case sp.kind != kindNone:
				pl = plans[cluster]
				if pl == nil {
					pl = s.plans[cluster]
					if pl == nil || pl.spec != sp {
						pl = newPlan(sp)
					}
					if plans == nil {
						plans = make(map[string]*plan)
					}
					plans[cluster] = pl
				}
			default:
				pl = nil
			}
		}
		if pl == nil {
			continue
		}
		c := -1
		for len(old) > 0 {
			c = compare(old[0].addr, in)
			if c >= 0 {
				break
			}
			p.drop(old[0])
			old = old[1:]
		}
		if len(old) > 0 && c == 0 {
			old[0].update(pl, in.Healthy)
			targets = append(targets, old[0])
			old = old[1:]
			continue
		}
		t := &target{key: v.Key, addr: in.Addr(), plan: pl, healthy: in.Healthy, index: -1}
		t.interval = firstCheckDelay + rand.N(rand.N(max(jitter, 1))+1)
		p.targets++
		targets = append(targets, t)
		p.enqueue(t, now+t.interval)
	}
	for _, t := range old {
		p.drop(t)
	}
	s.targets, s.plans = targets, plans
	if len(targets) == 0 {
		delete(p.services, v.Key)
	}
	p.watched.Store(int64(len(p.services)))
}

// update applies the instance's state from a new view. The streak is reset if the health or the
// check plan has changed.
func (t *target) update(pl *plan, healthy bool) {
	if t.plan != pl || t.healthy != healthy {
		t.successes, t.failures = 0, 0
	}
	t.plan, t.healthy = pl, healthy
}

// compare orders addresses the same way as the instances in a view.
func compare(a naming.Addr, in *naming.Instance) int {
	if c := strings.Compare(a.IP, in.IP); c != 0 {
		return c
	}
	if c := cmp.Compare(a.Port, in.Port); c != 0 {
		return c
	}
	return strings.Compare(a.Cluster, in.Cluster)
}

// Forget stops checking a service. The result of a check in progress is discarded, unless it is
// already being reported.
func (p *Prober) Forget(key naming.Key) {
	if p.watched.Load() == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.services[key]
	if s == nil {
		return
	}
	for _, t := range s.targets {
		p.drop(t)
	}
	delete(p.services, key)
	p.watched.Store(int64(len(p.services)))
}

// drop stops checking one instance. p.mu must be held.
func (p *Prober) drop(t *target) {
	t.removed = true
	p.targets--
	p.due.remove(t)
}

// Failures returns the latest check of each instance of a service that did not pass it.
func (p *Prober) Failures(key naming.Key) (out []naming.CheckResult) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.services[key]; s != nil {
		for _, t := range s.targets {
			if t.last != nil {
				out = append(out, *t.last)
			} else if ip, _ := ipaddr.Parse(t.addr.IP); p.skipsLoopback && loopback(ip) { // known before the first check
				out = append(out, naming.CheckResult{Addr: t.addr, Time: time.Now(), Output: errLoopback.Error()})
			}
		}
	}
	return out
}

// Stats holds a prober's counters, for metrics.
type Stats struct {
	Services, Instances int // currently watched

	// Cumulative checks by type: Nacos's tcpHealthCheck, httpHealthCheck and mysqlHealthCheck.
	TCP, HTTP, MySQL int64
}

// Stats returns the current counters.
func (p *Prober) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Stats{Services: len(p.services), Instances: p.targets, TCP: p.tcp.Load(), HTTP: p.http.Load(), MySQL: p.mysql.Load()}
}
