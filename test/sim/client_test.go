package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/listcheck"
)

// client simulates a 1.x SDK with one instance: it registers, sends heartbeats and deregisters,
// through random nodes.
type client struct {
	w    *world
	name string
	key  naming.Key
	ip   string
	port int
	rand *rand.Rand
	only string // the one node that it knows; "" for all

	mu sync.Mutex
	instanceState
}

// instanceState is what a client knows about its instance.
type instanceState struct {
	phase        phase
	reg          ack       // the last acknowledged registration
	beats        []ack     // the latest heartbeats, including registrations
	inDoubtUntil time.Time // latest time at which a failed request may still be applied
	dereg        ack       // the acknowledged deregistration
	deregMissed  bool      // the deregistering node did not list the instance
	lastSent     time.Time // when the last registration or heartbeat was sent
}

// ack records when a response arrived and from which node.
type ack struct {
	at   time.Time
	node string
}

type phase int

const (
	idle phase = iota
	starting
	up
	stopping // its deregistration is in flight
	left     // its deregistration was acknowledged
	crashed  // stopped heartbeats without deregistering
)

const (
	requestTimeout = 6 * time.Second // how long a client waits for one response
	maxApplyDelay  = listcheck.LateApply
	beatInterval   = naming.DefaultBeatInterval
	attempts       = 3 // nodes tried per request
	keptBeats      = 16
)

func (w *world) newClient(i int, key naming.Key) *client {
	return &client{
		w: w, name: fmt.Sprintf("client%d", i), key: key, ip: fmt.Sprintf("10.1.%d.%d", i/250, i%250+1), port: 8080,
		rand: rand.New(rand.NewPCG(w.seed, uint64(1000+i))),
	}
}

func (c *client) addr() naming.Addr {
	return naming.Addr{IP: c.ip, Port: c.port, Cluster: naming.DefaultCluster}
}

func (c *client) instance(ephemeral bool) *naming.Instance {
	return &naming.Instance{
		IP: c.ip, Port: c.port, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true, Ephemeral: ephemeral,
	}
}

// state returns a copy of the client's instanceState.
func (c *client) state() instanceState {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.instanceState
	f.beats = append([]ack(nil), f.beats...)
	return f
}

func (c *client) update(edit func(*instanceState)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	edit(&c.instanceState)
}

// sendAny tries one node after another until one responds.
func (c *client) sendAny(cmd func() naming.Command) (naming.Result, ack, error) {
	err := errRefused
	nodes := slices.DeleteFunc(c.w.accepting(), func(n *node) bool { return c.only != "" && n.name != c.only })
	for i, at := range c.rand.Perm(len(nodes)) {
		if i == attempts {
			break
		}
		n := nodes[at]
		var r naming.Result
		r, err = c.w.request(n, c.key, cmd())
		if err == nil {
			return r, ack{time.Now(), n.name}, nil
		}
		if !errors.Is(err, errRefused) {
			c.update(func(f *instanceState) { f.inDoubtUntil = time.Now().Add(maxApplyDelay) })
			c.w.trace("%s %T at %s: %v", c.name, cmd(), n.name, err)
		}
	}
	return naming.Result{}, ack{}, err
}

// request sends one command to one node.
func (w *world) request(n *node, key naming.Key, cmd naming.Command) (r naming.Result, err error) {
	err = w.call(n, func(ctx context.Context) (err error) {
		r, err = n.Services.Router.Do(ctx, key, cmd)
		return err
	})
	return r, err
}

// call runs one request on one node, with a client's timeout.
func (w *world) call(n *node, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	if !w.awaitReachable(ctx, n) {
		return errUnknown
	}
	err := n.handle(ctx, request)
	if !w.awaitReachable(ctx, n) {
		return errUnknown // the response came too late
	}
	return err
}

// awaitReachable waits until clients can reach a node.
func (w *world) awaitReachable(ctx context.Context, n *node) bool {
	for !n.reachable() {
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return false
		case <-n.ctx.Done():
			return false
		}
	}
	return true
}

// recordBeat records an acknowledgment that keeps the instance alive.
func (f *instanceState) recordBeat(a ack) {
	f.beats = append(f.beats, a)
	if len(f.beats) > keptBeats {
		f.beats = f.beats[1:]
	}
}

// register retries the registration until it is acknowledged or stop is closed.
func (c *client) register(stop <-chan struct{}) bool {
	for {
		c.update(func(f *instanceState) { f.lastSent = time.Now() })
		_, a, err := c.sendAny(func() naming.Command { return naming.Register{Instance: c.instance(true)} })
		if err == nil {
			c.update(func(f *instanceState) {
				f.phase, f.reg = up, a
				f.recordBeat(a)
			})
			return true
		}
		if !c.sleep(time.Second, stop) {
			return false
		}
	}
}

// beat sends one heartbeat, and re-registers if the server does not know the instance.
func (c *client) beat(stop <-chan struct{}) {
	c.update(func(f *instanceState) { f.lastSent = time.Now() })
	r, a, err := c.sendAny(func() naming.Command { return naming.Beat{Addr: c.addr()} })
	switch {
	case err != nil:
	case r.Known:
		c.update(func(f *instanceState) { f.recordBeat(a) })
	default:
		c.w.trace("%s is unknown to %s and re-registers", c.name, a.node)
		c.register(stop)
	}
}

// deregister retries the deregistration until it is acknowledged or stop is closed.
func (c *client) deregister(stop <-chan struct{}) {
	c.update(func(f *instanceState) { f.phase = stopping })
	// Partitioned nodes cannot order a last heartbeat on one side and a simultaneous deregistration
	// on the other.
	time.Sleep(500 * time.Millisecond)
	for {
		listed := map[string]bool{}
		for _, n := range c.w.accepting() {
			v := n.Views.View(c.key)
			listed[n.name] = v != nil && v.FindClient(c.ip, c.port, true) != nil
		}
		_, a, err := c.sendAny(func() naming.Command { return naming.Deregister{Addr: c.addr(), Ephemeral: true} })
		if err == nil {
			c.update(func(f *instanceState) { f.phase, f.dereg, f.deregMissed = left, a, !listed[a.node] })
			return
		}
		if !c.sleep(time.Second, stop) {
			return
		}
	}
}

// keepAlive sends heartbeats for d.
func (c *client) keepAlive(d time.Duration, stop <-chan struct{}) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		if !c.sleep(beatInterval, stop) {
			return
		}
		c.beat(stop)
	}
}

// run repeats the instance lifecycle until stop is closed. Once quiet is closed, it only sends
// heartbeats, if registered.
func (c *client) run(quiet, stop <-chan struct{}) {
	for {
		if !c.sleep(c.randDuration(time.Second, 20*time.Second), quiet) {
			return
		}
		c.update(func(f *instanceState) { *f = instanceState{phase: starting, inDoubtUntil: f.inDoubtUntil} })
		if !c.register(stop) {
			return
		}
		c.keepAlive(c.randDuration(20*time.Second, 4*time.Minute), quiet)
		if closed(quiet) {
			c.keepAlive(time.Hour, stop)
			return
		}
		if c.rand.IntN(3) == 0 {
			c.update(func(f *instanceState) { f.phase = crashed })
			if !c.sleep(deadBeatLimit+5*time.Second, stop) {
				return
			}
			continue
		}
		c.deregister(stop)
	}
}

func (c *client) randDuration(low, high time.Duration) time.Duration {
	return low + time.Duration(c.rand.Int64N(int64(high-low)))
}

// sleep waits for d. It returns false if stop is closed first.
func (c *client) sleep(d time.Duration, stop <-chan struct{}) bool {
	select {
	case <-time.After(d):
		return true
	case <-stop:
		return false
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
