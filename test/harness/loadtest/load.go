package loadtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
)

// Plan describes a load. Its services are numbered in the order of the fields.
type Plan struct {
	Services, Instances                     int        // ephemeral
	Permanent                               int        // extra instances in those services, never deregistered
	PersistentServices, PersistentInstances int        // persistent: services, instances
	Beat, Life                              [2]Seconds // ranges of heartbeat interval and lifetime
	PersistentLife                          [2]Seconds // zero means never deregistered
	ChangingPersistent                      int        // if set, PersistentLife applies to this many more instances, and not to the others
	PassingServices                         int        // each is created with a persistent instance and deleted, again and again
	PassingLife                             [2]Seconds // how long they exist, and how long they do not
	Probed                                  bool       // persistent instances pass health checks, and must stay healthy
	Crashes                                 float64    // fraction of ephemeral instances that stop without deregistering
	Edits                                   float64    // chance of an edit between two beats
	Lists                                   int        // list requests per second per node
	Variety                                 Variety

	// Clients are official clients, which support only the plain [Variety]. Together they register
	// ClientInstances permanent instances in ClientServices services, and they subscribe to
	// services. The first client writes the configs.
	Clients                         []*clienttest.Client
	ClientServices, ClientInstances int
	ClientChurn                     bool // each also has a service in which it keeps replacing an instance

	Configs, ChangingConfigs int // published once; repeatedly edited, removed and published
}

// Seconds is a duration in seconds.
type Seconds float64

// AllServices returns the number of services that the load's own clients write.
func (p Plan) AllServices() int { return p.Services + p.PersistentServices + p.PassingServices }

func Between(s [2]Seconds) time.Duration {
	return time.Duration((float64(s[0]) + rand.Float64()*float64(s[1]-s[0])) * float64(time.Second))
}

// Load is a set of running clients. Each manages one instance, sends to a random node and fails
// over to the others. Each reader sticks to one node.
type Load struct {
	Plan
	t       testing.TB
	history *History
	sdks    []*sdk
	listed  []int // the services and configs that readers read
	bulk    bulk
	targets atomic.Pointer[[]*Endpoint]

	first  sync.WaitGroup // done when each client has made its first write
	frozen chan struct{}  // closed to stop instance churn
	stop   chan struct{}
	wg     sync.WaitGroup
	rounds sync.Map // node id → *atomic.Int64, services listed

	registered sync.Map // set of *Instance that are registered and kept alive

	mu       sync.Mutex
	changing int           // registrations, deregistrations and edits in progress
	resumed  chan struct{} // if not nil, new changes wait until it is closed

	Outage atomic.Bool // set while no node can respond
}

// Start starts a load on nodes. It ends with the test.
func Start(t testing.TB, h *History, p Plan, nodes []*Endpoint) *Load {
	l := &Load{Plan: p, t: t, history: h, frozen: make(chan struct{}), stop: make(chan struct{})}
	l.targets.Store(&nodes)
	if p.Probed {
		h.probePort = AcceptProbes(t)
	}
	t.Cleanup(l.Halt)
	for s := range p.AllServices() {
		l.listed = append(l.listed, s)
	}
	for i := range p.Instances {
		l.spawn(func(started func()) { l.runClient(i%p.Services, false, p.Life, started) })
	}
	for i := range p.Permanent {
		l.spawn(func(started func()) { l.runClient(i%p.Services, false, [2]Seconds{}, started) })
	}
	for i := range p.PersistentInstances + p.ChangingPersistent {
		life := p.PersistentLife
		if p.ChangingPersistent > 0 && i < p.PersistentInstances {
			life = [2]Seconds{}
		}
		l.spawn(func(started func()) { l.runClient(p.Services+i%p.PersistentServices, true, life, started) })
	}
	for i := range p.PassingServices {
		l.spawn(func(started func()) { l.runPassingService(p.Services+p.PersistentServices+i, started) })
	}
	l.startSDKs()
	l.startConfigs()
	for _, n := range nodes {
		l.startReaders(n)
	}
	return l
}

// spawn starts a client, which calls started after its first write.
func (l *Load) spawn(client func(started func())) {
	l.first.Add(1)
	l.wg.Go(func() {
		started := sync.OnceFunc(l.first.Done)
		defer started()
		if l.Sleep(Between([2]Seconds{0, 2})) { // stagger the starts
			client(started)
		}
	})
}

// AcceptProbes accepts the health checks of persistent instances, and returns the port.
func AcceptProbes(t testing.TB) int {
	ln, err := net.Listen("tcp4", ":0") // each instance has its own loopback address
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			conn.Close()
		}
	}()
	return ln.Addr().(*net.TCPAddr).Port
}

// Halt stops the load at once.
func (l *Load) Halt() {
	select {
	case <-l.stop:
	default:
		close(l.stop)
	}
	l.wg.Wait()
}

// Settle stops registrations and deregistrations.
func (l *Load) Settle() { close(l.frozen) }

// Add makes clients use one more node, and reads from it.
func (l *Load) Add(n *Endpoint) {
	nodes := append(append([]*Endpoint(nil), *l.targets.Load()...), n)
	l.targets.Store(&nodes)
	l.startReaders(n)
}

// Remove stops clients from writing to a node. Its readers keep running.
func (l *Load) Remove(n *Endpoint) {
	var nodes []*Endpoint
	for _, other := range *l.targets.Load() {
		if other != n {
			nodes = append(nodes, other)
		}
	}
	l.targets.Store(&nodes)
}

// Pause sleeps for d. It returns false if one of the channels is closed first.
func Pause(d time.Duration, cancel ...chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	var other chan struct{}
	if len(cancel) > 1 {
		other = cancel[1]
	}
	select {
	case <-timer.C:
		return true
	case <-cancel[0]:
	case <-other:
	}
	return false
}

// Sleep lets the load run for d. It returns false if the load stops first.
func (l *Load) Sleep(d time.Duration) bool { return Pause(d, l.stop) }

func closed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Quiet suspends registrations, deregistrations and edits until resume is called. Heartbeats
// continue.
func (l *Load) Quiet(t testing.TB) (resume func()) {
	t.Helper()
	resumed := make(chan struct{})
	l.mu.Lock()
	l.resumed = resumed
	l.mu.Unlock()
	proctest.Eventually(t, time.Minute, "no changes in progress", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.changing > 0 {
			return fmt.Errorf("%d in progress", l.changing)
		}
		return nil
	})
	return func() {
		l.mu.Lock()
		l.resumed = nil
		l.mu.Unlock()
		close(resumed)
	}
}

// tryBeginChange reports whether a client may register, deregister or edit now. If so, the caller
// must call endChange.
func (l *Load) tryBeginChange() (ok bool, resumed chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.resumed != nil {
		return false, l.resumed
	}
	l.changing++
	return true, nil
}

func (l *Load) endChange() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changing--
}

// beginChange is a blocking tryBeginChange. It returns false if the load settles or stops first.
func (l *Load) beginChange() bool {
	for {
		ok, resumed := l.tryBeginChange()
		if ok {
			return true
		}
		select {
		case <-resumed:
		case <-l.frozen:
			return false
		case <-l.stop:
			return false
		}
	}
}

// runClient runs the lifecycle of one instance after another. It calls started after the first
// registration.
func (l *Load) runClient(service int, persistent bool, life [2]Seconds, started func()) {
	for {
		in := l.history.NewInstance(service, persistent)
		for again := true; again; again = rand.IntN(2) == 0 {
			if !l.register(in) {
				return
			}
			started()
			if !l.keepAlive(in, life) {
				return
			}
			crash := !persistent && rand.Float64() < l.Crashes
			if !l.endInstance(in, crash) {
				return
			}
			if crash {
				break
			}
			if !Pause(Between([2]Seconds{0, 3}), l.stop, l.frozen) {
				return
			}
		}
	}
}

// register retries a registration until it is acknowledged.
func (l *Load) register(in *Instance) bool {
	if !l.beginChange() {
		return false
	}
	defer l.endChange()
	if !l.writeUntilAcked(in, Register) {
		return false
	}
	l.registered.Store(in, true)
	return true
}

// endInstance deregisters an instance, or just abandons it if crash is set. The caller must have
// begun a change.
func (l *Load) endInstance(in *Instance, crash bool) bool {
	defer l.endChange()
	l.registered.Delete(in)
	return crash || l.writeUntilAcked(in, Deregister)
}

func (l *Load) writeUntilAcked(in *Instance, op Operation) bool {
	backoff := javaRetry
	for l.untilAcked(func() bool { return l.write(in, op) }) {
		if in.lastOutcome() == Acked { // see AllowOverwrites
			return true
		}
		l.Sleep(backoff)
		backoff = min(2*backoff, maxRepeatBackoff)
	}
	return false
}

// maxRepeatBackoff limits the pause between repeats of an acknowledged write. They go on while a Java node
// starts, and must leave it enough CPU.
const maxRepeatBackoff = 2 * time.Second

// javaRetry is the pause before a retry among Java nodes. It is short, to measure how long writes wait.
const javaRetry = 100 * time.Millisecond

// untilAcked repeats a write, and records its wait. It returns false if the load stops first.
func (l *Load) untilAcked(write func() bool) bool {
	retry, from := time.Second, l.history.Now()
	if l.history.Java {
		retry = javaRetry
	}
	for !write() {
		if !l.Sleep(retry) {
			return false
		}
	}
	l.history.addWait(Wait{from, l.history.Now()})
	return true
}

// keepAlive sends heartbeats until the instance's lifetime is over, then begins a change. The
// lifetime is unlimited if life is zero or the load has settled.
func (l *Load) keepAlive(in *Instance, life [2]Seconds) bool {
	if life == ([2]Seconds{}) {
		life = [2]Seconds{1e6, 1e6}
	}
	end := time.Now().Add(Between(life))
	for {
		wait := Between(l.Beat)
		if in.Persistent {
			wait = min(wait, max(time.Until(end), 100*time.Millisecond))
		}
		if !Pause(wait, l.stop) {
			return false
		}
		if !in.Persistent {
			l.write(in, beat)
		}
		if closed(l.frozen) {
			if in.Persistent {
				return false
			}
			continue
		}
		if ok, _ := l.tryBeginChange(); ok {
			if time.Now().After(end) {
				return true
			}
			if rand.Float64() < l.Edits {
				in.change()
				l.write(in, edit)
			}
			l.endChange()
		}
	}
}

// write sends a write and records a violation if no node accepts it.
func (l *Load) write(in *Instance, op Operation) bool {
	outage := l.Outage.Load()
	err := l.anyNode(in, op)
	if excused := outage || l.history.Java && op == beat; !excused {
		l.reportFailure(in, op, err)
	}
	return err == nil
}

func (l *Load) reportFailure(in *Instance, op Operation, err error) {
	if err != nil && !closed(l.stop) && !l.Outage.Load() {
		l.history.addNotice(WriteFailed, in, fmt.Sprintf("%v in %s: %.600v", op, ServiceName(in.Service), err))
	}
}

// anyNode tries the nodes in random order until one accepts the write. If a heartbeat's instance is
// unknown, it registers the instance again.
func (l *Load) anyNode(in *Instance, op Operation) error {
	nodes := *l.targets.Load()
	var errs []error
	for _, at := range rand.Perm(len(nodes)) {
		if closed(l.stop) {
			return errors.New("the load has stopped")
		}
		switch out, err := l.try(in, op, nodes[at]); out {
		case Acked:
			return nil
		case notFound:
			l.history.addNotice(BeatNotFound, in, in.describeAll())
			return l.anyNode(in, Register)
		default:
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// Attempt sends a write to one node and records the outcome.
func (l *Load) Attempt(in *Instance, op Operation, n *Endpoint) Outcome {
	out, _ := l.try(in, op, n)
	return out
}

// RegisterPersistent permanently registers a persistent instance through one node.
func (l *Load) RegisterPersistent(in *Instance, n *Endpoint) error {
	_, err := l.try(in, Register, n)
	if err == nil {
		l.registered.Store(in, true)
	}
	return err
}

func (l *Load) try(in *Instance, op Operation, n *Endpoint) (Outcome, error) {
	return l.history.record(in, op, n.id, func() (Outcome, error) { return n.send(in, op) })
}
