package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// The timeouts and attempts of the 1.x Java client.
const (
	javaConnectTimeout = 3 * time.Second
	javaReadTimeout    = 50 * time.Second
	javaMinAttempts    = 3 // with a single server; otherwise it tries each once
)

const (
	// beatTick is the resolution of the schedule.
	beatTick = time.Millisecond
	// slotStride spreads consecutive instances over the interval. It is prime.
	slotStride = 3089
	// redialDelay is how long a node that could not be connected to is skipped.
	redialDelay = time.Second
	// maxIdleWait is the longest wait that counts as idle time. The timer ends each wait after a
	// tick, so a longer one means that this process did not run.
	maxIdleWait = 20 * beatTick
)

// beatStats are the figures of the heartbeats in some period.
type beatStats struct {
	latency   *hdrhistogram.Histogram // of acknowledged heartbeats, from their scheduled time
	failovers int                     // attempts that failed and were repeated
	failed    int                     // requests that failed at every attempt
	firstErr  error                   // of those
	// A heartbeat is skipped if the previous one is still pending: late if the generator was waiting
	// for the server, and behind if it was busy or stopped itself.
	late, behind int
	behindSince  time.Time
}

func newBeatStats() beatStats { return beatStats{latency: histogram()} }

func (s *beatStats) add(later beatStats) {
	s.latency.Merge(later.latency)
	s.failovers += later.failovers
	s.failed += later.failed
	s.firstErr = firstError(s.firstErr, later.firstErr)
	if s.behind == 0 {
		s.behindSince = later.behindSince
	}
	s.late += later.late
	s.behind += later.behind
}

// beatClients plays 1.x Java clients with one instance each, on one thread. Each registers, and
// then sends heartbeats on a fixed schedule, each to a random node. They share the connections.
type beatClients struct {
	*generator
	server   target
	ledger   *ledger
	interval time.Duration
	nodes    []*beatNode
	links    []beatLink // one for each of the generator's connections

	request []byte      // see encode
	paused  atomic.Bool // heartbeats that are due are left out

	clients     []beatClient
	registering int // first registrations that are pending

	idle   time.Duration   // total time spent waiting
	idleAt []time.Duration // by slot: idle when it was last due

	mu    sync.Mutex
	stats beatStats
}

type beatClient struct{ pending, registered, light bool }

// beatRequest is a registration or a heartbeat.
type beatRequest struct {
	client   int
	register bool
	attempts int
	due      time.Time
}

// beatNode has the requests that wait for a connection to one node.
type beatNode struct {
	registrations, beats []beatRequest
	free                 []int // a stack, so that no more connections are opened than needed
	downUntil            time.Time
	err                  error // why it is down
}

// beatLink is the state of one connection.
type beatLink struct {
	node       int
	request    beatRequest
	deadline   time.Time // zero without a request
	connecting bool
}

// newBeatClients prepares that many connections to each node. Call close when done.
func newBeatClients(ctx context.Context, s target, l *ledger, interval time.Duration, connections int) (*beatClients, error) {
	addrs := make([]*net.TCPAddr, len(s.addrs))
	for n, addr := range s.addrs {
		to, err := (overHTTP{}).address(addr)
		if err != nil {
			return nil, err
		}
		addrs[n] = to
	}
	g, err := newGenerator(ctx, overHTTP{}, nil, 0)
	if err != nil {
		return nil, err
	}
	b := &beatClients{
		generator: g, server: s, ledger: l, interval: interval, idleAt: make([]time.Duration, interval/beatTick), stats: newBeatStats(),
	}
	for n, to := range addrs {
		node := &beatNode{}
		for range connections {
			node.free = append(node.free, len(g.conns))
			g.conns = append(g.conns, &conn{to: to, session: &httpSession{}})
			b.links = append(b.links, beatLink{node: n})
		}
		b.nodes = append(b.nodes, node)
	}
	return b, nil
}

// takeStats returns the figures since its last call.
func (b *beatClients) takeStats() beatStats {
	b.mu.Lock()
	defer b.mu.Unlock()
	stats := b.stats
	b.stats = newBeatStats()
	return stats
}

func (b *beatClients) count(update func(*beatStats)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	update(&b.stats)
}

// run keeps as many clients running as the ledger plans, until ctx ends.
func (b *beatClients) run(ctx context.Context) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := b.poller.tick(beatTick); err != nil {
		return fmt.Errorf("start a timer: %w", err)
	}
	tick := 0
	due := time.Now() // of that tick
	for ctx.Err() == nil {
		if now := time.Now(); !due.After(now) {
			for !due.After(now) {
				b.schedule(tick, due)
				tick++
				due = due.Add(beatTick)
			}
			b.checkLinks(now)
		}
		for planned := int(b.ledger.planned.Load()); len(b.clients) < planned && b.registering < b.registrationLimit(); {
			b.clients = append(b.clients, beatClient{})
			b.start(len(b.clients)-1, time.Now())
		}
		for n := range b.nodes {
			b.sendQueued(n)
		}
		if err := b.wait(); err != nil {
			return err
		}
	}
	return b.drain()
}

// registrationLimit returns how many registrations may be in flight. They yield to waiting
// heartbeats, whose backlog would otherwise last into the measurement. Once heartbeats are skipped,
// the server is overloaded anyway, and yielding would only keep a ramp from ending.
func (b *beatClients) registrationLimit() int {
	for _, node := range b.nodes {
		if len(node.beats) == 0 {
			continue
		}
		if backlog := time.Since(node.beats[0].due); backlog > b.interval/20 && backlog < b.interval {
			return max(1, min(len(b.links)/32, workers/4))
		}
	}
	return workers / 2
}

// drain waits for the requests in flight, so that none can follow a cleanup.
func (b *beatClients) drain() error {
	deadline := time.Now().Add(responseTimeout)
	for i := range b.links {
		for l := &b.links[i]; !l.deadline.IsZero() && !l.connecting && time.Now().Before(deadline); {
			if err := b.wait(); err != nil {
				return err
			}
		}
	}
	return nil
}

// wait handles one batch of responses.
func (b *beatClients) wait() error {
	begin := time.Now()
	awake := false
	wakeUp := func() {
		if !awake {
			awake = true
			b.idle += min(time.Since(begin), maxIdleWait)
		}
	}
	defer wakeUp()
	return b.poller.wait(maxIdleWait, func(i int) error {
		wakeUp()
		b.receive(i)
		return nil
	})
}

// schedule starts the requests of the clients whose turn it is.
func (b *beatClients) schedule(tick int, due time.Time) {
	slots := len(b.idleAt)
	slot := tick % slots
	waited := b.idle - b.idleAt[slot]
	b.idleAt[slot] = b.idle
	if b.paused.Load() {
		return
	}
	for i := slot * slotStride % slots; i < len(b.clients); i += slots {
		switch c := b.clients[i]; {
		case !c.pending:
			b.start(i, due)
		case !c.registered:
		case waited > b.interval/10:
			b.count(func(s *beatStats) { s.late++ })
		default:
			b.count(func(s *beatStats) {
				s.behind++
				if s.behind == 1 {
					s.behindSince = due.Add(-b.interval)
				}
			})
		}
	}
}

// start queues a client's next request for a random node.
func (b *beatClients) start(client int, due time.Time) {
	c := &b.clients[client]
	c.pending = true
	if !c.registered {
		b.registering++
	}
	b.enqueue(rand.IntN(len(b.nodes)), beatRequest{client: client, register: !c.registered, due: due})
}

func (b *beatClients) enqueue(n int, r beatRequest) {
	if node := b.nodes[n]; r.register {
		node.registrations = append(node.registrations, r)
	} else {
		node.beats = append(node.beats, r)
	}
}

// sendQueued sends a node's requests, as far as connections are free.
func (b *beatClients) sendQueued(n int) {
	node := b.nodes[n]
	for down := time.Now().Before(node.downUntil); down || len(node.free) > 0; {
		queue := &node.registrations
		if len(*queue) == 0 {
			queue = &node.beats
		}
		if len(*queue) == 0 {
			return
		}
		r := (*queue)[0]
		*queue = (*queue)[1:]
		if down {
			b.retry(n, r, node.err)
			continue
		}
		i := node.free[len(node.free)-1]
		node.free = node.free[:len(node.free)-1]
		b.links[i].request = r
		b.send(i)
		down = time.Now().Before(node.downUntil)
	}
}

// send writes a connection's request, unless it is still connecting.
func (b *beatClients) send(i int) {
	c, l := b.conns[i], &b.links[i]
	var err error
	if c.socket == nil {
		l.connecting = true
		l.deadline = time.Now().Add(javaConnectTimeout)
		c.socket, err = b.poller.startDial(c.to, i)
	}
	if err == nil {
		err = c.socket.write(b.encode(l.request))
	}
	switch {
	case err == nil:
		l.connecting = false
		l.deadline = time.Now().Add(javaReadTimeout)
	case !l.connecting || !errors.Is(err, syscall.EAGAIN):
		b.fail(i, fmt.Errorf("send to %s: %w", c.to, err), l.connecting)
	}
}

// encode returns a request, which is valid until the next call.
func (b *beatClients) encode(r beatRequest) []byte {
	switch f := &b.ledger.fleet; {
	case r.register:
		b.request = f.Register(r.client)
	case b.clients[r.client].light:
		b.request = f.appendLightBeat(b.request[:0], r.client)
	default:
		b.request = f.Beat(r.client)
	}
	if token := b.server.accessToken(); token != "" {
		return b.protocol.withToken(b.request, token)
	}
	return b.request
}

// checkLinks continues the connection attempts, and applies the timeouts.
func (b *beatClients) checkLinks(now time.Time) {
	for i := range b.links {
		l := &b.links[i]
		if l.connecting {
			b.send(i)
		}
		if !l.deadline.IsZero() && now.After(l.deadline) {
			b.fail(i, fmt.Errorf("%s is not responding", b.conns[i].to), true)
		}
	}
}

// fail closes a connection, and retries its request. If the node is down, those that wait for it
// would fail alike.
func (b *beatClients) fail(i int, err error, down bool) {
	b.conns[i].close()
	n := b.links[i].node
	if down {
		b.nodes[n].downUntil = time.Now().Add(redialDelay)
		b.nodes[n].err = err
	}
	b.retry(n, b.release(i), err)
}

// release frees a connection, and returns its request.
func (b *beatClients) release(i int) beatRequest {
	l := &b.links[i]
	l.connecting = false
	l.deadline = time.Time{}
	b.nodes[l.node].free = append(b.nodes[l.node].free, i)
	return l.request
}

// retry passes a request that failed on node n to the next one, or gives it up.
func (b *beatClients) retry(n int, r beatRequest, err error) {
	attempts := len(b.nodes)
	if attempts == 1 {
		attempts = javaMinAttempts
	}
	r.attempts++
	if r.attempts < attempts {
		b.count(func(s *beatStats) { s.failovers++ })
		b.enqueue((n+1)%len(b.nodes), r)
		return
	}
	b.count(func(s *beatStats) {
		s.failed++
		s.firstErr = firstError(s.firstErr, err)
	})
	b.finish(r)
}

func (b *beatClients) finish(r beatRequest) {
	c := &b.clients[r.client]
	c.pending = false
	if !c.registered {
		b.registering--
	}
}

// receive reads from a connection, and handles its response if that is complete.
func (b *beatClients) receive(i int) {
	c, l := b.conns[i], &b.links[i]
	if c.socket == nil {
		return
	}
	resp, err := b.read(c)
	switch {
	case l.deadline.IsZero() && (err != nil || resp != nil): // the server ends an idle connection
		c.close()
		return
	case err != nil:
		b.fail(i, err, l.connecting)
		return
	case resp == nil:
		return
	}
	r := b.release(i)
	if resp.err == nil && !r.register && jsonMember(resp.body, `"clientBeatInterval"`) == nil {
		resp.err = fmt.Errorf("%.300q", resp.body)
	}
	if resp.err != nil {
		b.retry(l.node, r, fmt.Errorf("response from %s: %w", c.to, resp.err))
	} else {
		b.acknowledged(l.node, r, resp.body)
	}
	if resp.closing {
		c.close()
	}
}

func (b *beatClients) acknowledged(n int, r beatRequest, body []byte) {
	c := &b.clients[r.client]
	if r.register {
		b.finish(r)
		if !c.registered {
			c.registered = true
			b.ledger.registered(r.client)
		}
		return
	}
	latency := min(time.Since(r.due), time.Minute)
	b.count(func(s *beatStats) { s.latency.RecordValue(max(1, latency.Microseconds())) })
	c.light = bytes.HasPrefix(jsonMember(body, `"lightBeatEnabled"`), []byte("true"))
	if !bytes.HasPrefix(jsonMember(body, `"code"`), []byte("20404")) {
		b.finish(r)
		return
	}
	b.ledger.wrong(r.client, removed, b.server.addrs[n], "the response to its heartbeat")
	b.enqueue(rand.IntN(len(b.nodes)), beatRequest{client: r.client, register: true})
}

// jsonMember returns a flat JSON object from the value of a quoted name on, or nil.
func jsonMember(object []byte, name string) []byte {
	_, rest, _ := bytes.Cut(object, []byte(name))
	return bytes.TrimLeft(rest, ": ")
}
