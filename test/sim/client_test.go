package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"nactor/internal/naming"
)

// client simulates an SDK with one instance: it registers, sends heartbeats and deregisters,
// through random nodes.
type client struct {
	w    *world
	name string
	key  naming.Key
	ip   string
	port int
	rand *rand.Rand

	mu sync.Mutex
	instanceState
}

// instanceState is what a client knows about its instance.
type instanceState struct {
	phase   phase
	reg     ack       // of the last registration that was acknowledged
	beats   []ack     // the latest, also registrations
	unsure  time.Time // latest time at which a failed request may be applied
	end     ack       // of the deregistration
	missed  bool      // the node that took it did not show the instance
	stopped time.Time // when the last request that keeps the instance alive was made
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
	stopping // its deregistration is under way
	left     // its deregistration was acknowledged
	crashed  // stopped heartbeats without deregistering
)

const (
	requestTime = 6 * time.Second // how long a client waits for one response
	lingering   = naming.MaxRequestTime + time.Second
	beatEvery   = naming.DefaultBeatInterval
	attempts    = 3 // nodes that are tried for one request
	keptBeats   = 16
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

// state returns a copy of what the client knows.
func (c *client) state() instanceState {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.instanceState
	f.beats = append([]ack(nil), f.beats...)
	return f
}

func (c *client) set(edit func(*instanceState)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	edit(&c.instanceState)
}

// sendAny tries one node after another until one responds.
func (c *client) sendAny(cmd func() naming.Command) (naming.Result, ack, error) {
	err := errGone
	nodes := c.w.serving()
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
		if !errors.Is(err, errGone) {
			c.set(func(f *instanceState) { f.unsure = time.Now().Add(lingering) })
			c.w.trace("%s %T at %s: %v", c.name, cmd(), n.name, err)
		}
	}
	return naming.Result{}, ack{}, err
}

// request is one command to one node.
func (w *world) request(n *node, key naming.Key, cmd naming.Command) (r naming.Result, err error) {
	err = w.call(n, func(ctx context.Context) (err error) {
		r, err = n.services.Router.Do(ctx, key, cmd)
		return err
	})
	return r, err
}

// call is one request to one node, with a client's timeout.
func (w *world) call(n *node, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), requestTime)
	defer cancel()
	if !w.awaitResumed(ctx, n) {
		return errUnknown
	}
	err := n.handle(ctx, request)
	if !w.awaitResumed(ctx, n) {
		return errUnknown // the response came too late
	}
	return err
}

// awaitResumed waits until a node is not paused.
func (w *world) awaitResumed(ctx context.Context, n *node) bool {
	for w.net.Paused(n.name) {
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return false
		case <-n.life.Done():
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

// register registers the instance, until it is acknowledged or stop is closed.
func (c *client) register(stop <-chan struct{}) bool {
	for {
		c.set(func(f *instanceState) { f.stopped = time.Now() })
		_, a, err := c.sendAny(func() naming.Command { return naming.Register{Instance: c.instance(true)} })
		if err == nil {
			c.set(func(f *instanceState) {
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
	c.set(func(f *instanceState) { f.stopped = time.Now() })
	r, a, err := c.sendAny(func() naming.Command { return naming.Beat{Addr: c.addr()} })
	switch {
	case err != nil:
	case r.Known:
		c.set(func(f *instanceState) { f.recordBeat(a) })
	default:
		c.w.trace("%s is not known at %s and registers again", c.name, a.node)
		c.register(stop)
	}
}

// deregister withdraws the instance until that is acknowledged.
func (c *client) deregister(stop <-chan struct{}) {
	c.set(func(f *instanceState) { f.phase = stopping })
	// Partitioned nodes cannot order a last heartbeat on one side and a simultaneous deregistration
	// on the other.
	time.Sleep(500 * time.Millisecond)
	for {
		shown := map[string]bool{}
		for _, n := range c.w.serving() {
			v := n.views.View(c.key)
			shown[n.name] = v != nil && v.FindClient(c.ip, c.port, true) != nil
		}
		_, a, err := c.sendAny(func() naming.Command { return naming.Deregister{Addr: c.addr(), Ephemeral: true} })
		if err == nil {
			c.set(func(f *instanceState) { f.phase, f.end, f.missed = left, a, !shown[a.node] })
			return
		}
		if !c.sleep(time.Second, stop) {
			return
		}
	}
}

// keepAlive sends heartbeats for a while.
func (c *client) keepAlive(d time.Duration, stop <-chan struct{}) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		if !c.sleep(beatEvery, stop) {
			return
		}
		c.beat(stop)
	}
}

// run repeats the instance lifecycle until stop is closed. Once quiet is closed, it only sends
// heartbeats, if registered.
func (c *client) run(quiet, stop <-chan struct{}) {
	for {
		if !c.sleep(c.span(time.Second, 20*time.Second), quiet) {
			return
		}
		c.set(func(f *instanceState) { *f = instanceState{phase: starting, unsure: f.unsure} })
		if !c.register(stop) {
			return
		}
		c.keepAlive(c.span(20*time.Second, 4*time.Minute), quiet)
		if closed(quiet) {
			c.keepAlive(time.Hour, stop)
			return
		}
		if c.rand.IntN(3) == 0 {
			c.set(func(f *instanceState) { f.phase = crashed })
			if !c.sleep(naming.DefaultDeleteTimeout+20*time.Second, stop) {
				return
			}
			continue
		}
		c.deregister(stop)
	}
}

func (c *client) span(low, high time.Duration) time.Duration {
	return low + time.Duration(c.rand.Int64N(int64(high-low)))
}

// sleep reports false when stop was closed first.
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
