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

	"nactor/test/clienttest"
	"nactor/test/proctest"
)

// Plan says what a load does. Its services are numbered in the order of the fields.
type Plan struct {
	Services, Instances int        // ephemeral
	Lasting             int        // more instances in those services, which never end
	Saved, SavedIn      int        // persistent: services, instances
	Beat, Life          [2]Seconds // between two beats; from registration to the end
	SavedLife           [2]Seconds // zero: they never end
	Probed              bool       // persistent instances pass health checks, and must stay healthy
	Crashes             float64    // share of the ephemeral ones that end without a word
	Edits               float64    // chance of an edit between two beats
	Lists               int        // a second, at each node
	Variety             Variety

	// Clients are official clients, which need the plain variety. They share ClientServices with
	// ClientInstances that never end, and subscribe to services. The first writes the configs.
	Clients                         []*clienttest.Client
	ClientServices, ClientInstances int
	ClientChurn                     bool // each also has a service whose instance comes and goes

	Configs, ChangingConfigs int // published once; published and removed all the time
}

// Seconds is a duration.
type Seconds float64

// AllServices returns the number of services that the load's own clients write.
func (p Plan) AllServices() int { return p.Services + p.Saved }

func Between(s [2]Seconds) time.Duration {
	return time.Duration((float64(s[0]) + rand.Float64()*float64(s[1]-s[0])) * float64(time.Second))
}

// Load is clients at work. Each looks after one instance and speaks to whichever node it
// picks, and to another one when that does not answer. Readers keep to one node each.
type Load struct {
	Plan
	t       testing.TB
	history *History
	sdks    []*sdk
	listed  []int // the services and configs that readers read
	targets atomic.Pointer[[]*Endpoint]

	first  sync.WaitGroup // the first registrations
	calm   chan struct{}  // closed: what lives goes on to live
	stop   chan struct{}
	wg     sync.WaitGroup
	rounds sync.Map // node id → *atomic.Int64, services listed

	living sync.Map // *instance: registered, and looked after

	mu     sync.Mutex
	moving int           // clients in the middle of a registration, an end or an edit
	held   chan struct{} // no other one begins until it is closed; nil: they may

	Helpless atomic.Bool // no node can answer now
}

// Start starts a load on nodes. It ends with the test.
func Start(t testing.TB, h *History, p Plan, nodes []*Endpoint) *Load {
	l := &Load{Plan: p, t: t, history: h, calm: make(chan struct{}), stop: make(chan struct{})}
	l.targets.Store(&nodes)
	if p.Probed {
		h.probePort = acceptProbes(t)
	}
	t.Cleanup(l.Halt)
	for s := range p.AllServices() {
		l.listed = append(l.listed, s)
	}
	for i := range p.Instances {
		l.spawn(func(begun func()) { l.lives(i%p.Services, false, p.Life, begun) })
	}
	for i := range p.Lasting {
		l.spawn(func(begun func()) { l.lives(i%p.Services, false, [2]Seconds{}, begun) })
	}
	for i := range p.SavedIn {
		l.spawn(func(begun func()) { l.lives(p.Services+i%p.Saved, true, p.SavedLife, begun) })
	}
	l.startSDKs()
	l.startConfigs()
	for _, n := range nodes {
		l.watch(n)
	}
	return l
}

// spawn starts a client, which calls begun after its first write.
func (l *Load) spawn(client func(begun func())) {
	l.first.Add(1)
	l.wg.Go(func() {
		begun := sync.OnceFunc(l.first.Done)
		defer begun()
		if l.Sleep(Between([2]Seconds{0, 2})) { // not all at once
			client(begun)
		}
	})
}

// acceptProbes accepts the health checks of persistent instances, and returns the port.
func acceptProbes(t testing.TB) int {
	ln, err := net.Listen("tcp4", ":0") // each instance has another address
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

// Halt ends the load at once.
func (l *Load) Halt() {
	select {
	case <-l.stop:
	default:
		close(l.stop)
	}
	l.wg.Wait()
}

// Settle lets no instance come or go from now on.
func (l *Load) Settle() { close(l.calm) }

// Add makes clients use one more node, and reads from it.
func (l *Load) Add(n *Endpoint) {
	nodes := append(append([]*Endpoint(nil), *l.targets.Load()...), n)
	l.targets.Store(&nodes)
	l.watch(n)
}

// Remove makes clients forget a node. Its readers stay.
func (l *Load) Remove(n *Endpoint) {
	var nodes []*Endpoint
	for _, other := range *l.targets.Load() {
		if other != n {
			nodes = append(nodes, other)
		}
	}
	l.targets.Store(&nodes)
}

// Pause waits, and reports false when one of the channels was closed first.
func Pause(d time.Duration, ends ...chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	var other chan struct{}
	if len(ends) > 1 {
		other = ends[1]
	}
	select {
	case <-timer.C:
		return true
	case <-ends[0]:
	case <-other:
	}
	return false
}

// Sleep lets the load work for some time. It reports false if the load has stopped.
func (l *Load) Sleep(d time.Duration) bool { return Pause(d, l.stop) }

func closed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Quiet lets no instance come, go or change until resume is called. Beats go on.
func (l *Load) Quiet(t testing.TB) (resume func()) {
	t.Helper()
	held := make(chan struct{})
	l.mu.Lock()
	l.held = held
	l.mu.Unlock()
	proctest.Eventually(t, time.Minute, "no client in the middle of something", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.moving > 0 {
			return fmt.Errorf("%d are", l.moving)
		}
		return nil
	})
	return func() {
		l.mu.Lock()
		l.held = nil
		l.mu.Unlock()
		close(held)
	}
}

// tryMove reports whether a client may let its instance come, go or change; l.moved follows.
func (l *Load) tryMove() (ok bool, held chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held != nil {
		return false, l.held
	}
	l.moving++
	return true, nil
}

func (l *Load) moved() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.moving--
}

// move is tryMove that waits until it may, or the load comes to its end.
func (l *Load) move() bool {
	for {
		ok, held := l.tryMove()
		if ok {
			return true
		}
		select {
		case <-held:
		case <-l.calm:
			return false
		case <-l.stop:
			return false
		}
	}
}

// lives looks after one instance after the other. begun is called when the first is known.
func (l *Load) lives(service int, persistent bool, life [2]Seconds, begun func()) {
	for {
		in := l.history.NewInstance(service, persistent)
		for again := true; again; again = rand.IntN(2) == 0 {
			if !l.come(in) {
				return
			}
			begun()
			if !l.keep(in, life) {
				return
			}
			crash := !persistent && rand.Float64() < l.Crashes
			if !l.leave(in, crash) {
				return
			}
			if crash {
				break
			}
			if !Pause(Between([2]Seconds{0, 3}), l.stop, l.calm) {
				return
			}
		}
	}
}

// come registers until that is acknowledged.
func (l *Load) come(in *Instance) bool {
	if !l.move() {
		return false
	}
	defer l.moved()
	if !l.insist(in, Register) {
		return false
	}
	l.living.Store(in, true)
	return true
}

// leave ends an instance; the client has begun to move. A crash: not a word.
func (l *Load) leave(in *Instance, crash bool) bool {
	defer l.moved()
	l.living.Delete(in)
	return crash || l.insist(in, Deregister)
}

func (l *Load) insist(in *Instance, op Operation) bool {
	for !l.ask(in, op) {
		if !Pause(time.Second, l.stop) {
			return false
		}
	}
	return true
}

// keep beats until the instance's time is over, and begins to move then; for ever once the
// load is calm, or if life is zero.
func (l *Load) keep(in *Instance, life [2]Seconds) bool {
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
			l.ask(in, beat)
		}
		if closed(l.calm) {
			if in.Persistent {
				return false
			}
			continue
		}
		if ok, _ := l.tryMove(); ok {
			if time.Now().After(end) {
				return true
			}
			if rand.Float64() < l.Edits {
				in.change()
				l.ask(in, edit)
			}
			l.moved()
		}
	}
}

// ask sends a write, and notes when no node accepts it.
func (l *Load) ask(in *Instance, op Operation) bool {
	helpless := l.Helpless.Load()
	err := l.anyNode(in, op)
	if excused := helpless || l.history.Java && op == beat; !excused {
		l.unanswered(in, op, err)
	}
	return err == nil
}

func (l *Load) unanswered(in *Instance, op Operation, err error) {
	if err != nil && !closed(l.stop) && !l.Helpless.Load() {
		l.history.noticed(Unanswered, in, fmt.Sprintf("%v in %s: %.600v", op, ServiceName(in.Service), err))
	}
}

// anyNode tries one node after the other. A beat of an unknown instance registers it.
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
		case stranger:
			l.history.noticed(Forgotten, in, in.story())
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

// Save registers a persistent instance at one node, for good.
func (l *Load) Save(in *Instance, n *Endpoint) error {
	_, err := l.try(in, Register, n)
	if err == nil {
		l.living.Store(in, true)
	}
	return err
}

func (l *Load) try(in *Instance, op Operation, n *Endpoint) (Outcome, error) {
	return l.history.record(in, op, n.id, func() (Outcome, error) { return n.send(in, op) })
}
