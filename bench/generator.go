package bench

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"runtime"
	"time"
)

// protocol is HTTP or gRPC.
type protocol interface {
	// address returns where a server with this HTTP address serves the protocol.
	address(httpAddr string) (*net.TCPAddr, error)
	// newSession returns the state of a new connection, which writes what it sends to out.
	newSession(out *bytes.Buffer) session
	// setUp prepares new connections for requests.
	setUp(context.Context, *generator) error
	// withToken returns a request that carries an access token.
	withToken(request []byte, token string) []byte
}

// session is the protocol state of one connection. It does no I/O.
type session interface {
	send(request []byte)
	// receive handles the complete messages at the start of in, and returns their length. r is
	// non-nil if they complete the response; it is valid until the next call. An error means that
	// the connection is unusable.
	receive(in []byte) (n int, r *response, err error)
}

type response struct {
	body    []byte
	err     error // the request failed
	closing bool  // the next request needs a new connection
}

// generator is a load generator cheap enough not to mask the server's cost. One thread serves all
// connections, sends prebuilt requests, and parses only enough of a response to find its end.
type generator struct {
	protocol protocol
	poller   poller
	conns    []*conn
	buf      []byte // for reads; shared by the connections

	stamped bool      // see enableTimestamps
	arrived time.Time // of the data that is being handled, if stamped
}

// conn is a connection with at most one request in flight.
type conn struct {
	session
	to     *net.TCPAddr
	socket socket // nil if closed
	out    bytes.Buffer
	in     []byte    // the incomplete message, if any
	next   int       // index of its next request
	since  time.Time // when the request in flight was due; zero if there is none
}

// newGenerator opens connections that are spread evenly over the HTTP addresses of some nodes.
func newGenerator(ctx context.Context, p protocol, addrs []string, connections int) (_ *generator, err error) {
	poller, err := newPoller()
	if err != nil {
		return nil, err
	}
	g := &generator{protocol: p, poller: poller, buf: make([]byte, 256<<10)}
	defer func() {
		if err != nil {
			g.close()
		}
	}()
	for i := range connections {
		c := &conn{}
		g.conns = append(g.conns, c)
		c.to, err = p.address(addrs[i%len(addrs)])
		if err != nil {
			return nil, err
		}
		if err := g.connect(i); err != nil {
			return nil, err
		}
	}
	return g, p.setUp(ctx, g)
}

func (g *generator) connect(i int) (err error) {
	c := g.conns[i]
	c.socket, err = g.poller.dial(c.to, i)
	if err != nil {
		return fmt.Errorf("connect to %s: %w", c.to, err)
	}
	c.session = g.protocol.newSession(&c.out)
	return c.flush()
}

// enableTimestamps records when data arrives at a socket. Thousands of pushes arrive faster than
// one thread can read them, a delay that clients on their own machines do not have.
func (g *generator) enableTimestamps() error {
	g.stamped = true
	for _, c := range g.conns {
		if err := c.socket.enableTimestamps(); err != nil {
			return fmt.Errorf("enable receive timestamps: %w", err)
		}
	}
	return nil
}

func (g *generator) close() {
	for _, c := range g.conns {
		c.close()
	}
	g.poller.close()
}

func (c *conn) close() {
	if c.socket != nil {
		c.socket.close()
	}
	c.socket = nil
	c.in = nil
}

func (c *conn) flush() error {
	if c.out.Len() == 0 {
		return nil
	}
	defer c.out.Reset()
	if err := c.socket.write(c.out.Bytes()); err != nil {
		return fmt.Errorf("send to %s: %w", c.to, err)
	}
	return nil
}

// read handles the data that has arrived on a connection, and returns the response if it is
// complete.
func (g *generator) read(c *conn) (_ *response, err error) {
	var n int
	if g.stamped {
		n, g.arrived, err = c.socket.readStamped(g.buf)
	} else {
		n, err = c.socket.read(g.buf)
	}
	if err != nil {
		return nil, fmt.Errorf("read from %s: %w", c.to, err)
	}
	in := g.buf[:n]
	if len(c.in) > 0 {
		in = append(c.in, in...)
	}
	n, r, err := c.receive(in)
	if err != nil {
		return nil, fmt.Errorf("read from %s: %w", c.to, err)
	}
	if n > 0 || len(c.in) == 0 {
		in = bytes.Clone(in[n:])
	}
	c.in = in
	return r, c.flush()
}

// workload is the requests of one measurement. Of n connections, number i sends the requests i,
// i+n, i+2n and so on.
type workload struct {
	requests [][]byte
	success  string        // substring of every successful response
	once     bool          // stop at the end of requests, instead of starting over
	time     time.Duration // 0 means no limit
	// rate, if set, is the requests per second. Latency then counts from when a request was due, so
	// that it includes the wait for a free connection. Otherwise each response triggers the next
	// request.
	rate float64
}

const (
	responseTimeout = 10 * time.Second
	// minTick is the shortest interval between paced requests. At higher rates they go out in bursts.
	minTick = 200 * time.Microsecond
)

// run sends a workload. Rejected requests are counted in the outcome. It returns an error if all
// are rejected, or a connection fails.
func (g *generator) run(ctx context.Context, w workload) (Outcome, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	p := pass{
		generator: g, workload: w, want: []byte(w.success), out: Outcome{Latency: histogram()},
		idle: make(chan int, len(g.conns)), begin: time.Now(),
	}
	for i, c := range g.conns {
		c.next = i
		p.release(i)
	}
	if w.rate > 0 {
		p.tick = max(minTick, time.Duration(float64(time.Second)/w.rate))
		if err := g.poller.tick(p.tick); err != nil {
			return p.out, fmt.Errorf("start a timer: %w", err)
		}
		defer g.poller.tick(0)
	}
	p.progress = p.begin
	for {
		p.stopped = ctx.Err() != nil
		if err := p.sendDue(); err != nil {
			return p.out, err
		}
		_, more := p.due(time.Now())
		canSend := more && len(p.idle) > 0
		if p.sent == p.out.Requests && !canSend {
			break
		}
		if err := g.poller.wait(100*time.Millisecond, p.receive); err != nil {
			return p.out, err
		}
		if time.Since(p.progress) > responseTimeout {
			return p.out, fmt.Errorf("%s is not responding: %d requests have waited longer than %v", g.conns[0].to,
				p.sent-p.out.Requests, responseTimeout)
		}
	}
	p.out.Elapsed = time.Since(p.begin)
	if p.out.Errors > 0 && p.out.Errors == p.out.Requests {
		return p.out, p.out.FirstError
	}
	return p.out, context.Cause(ctx)
}

// reached returns a number above the index of every request that the last run has sent.
func (g *generator) reached() (n int) {
	for _, c := range g.conns {
		n = max(n, c.next-len(g.conns)+1)
	}
	return n
}

// runAll is like run, but fails if any request is rejected.
func (g *generator) runAll(ctx context.Context, w workload) error {
	o, err := g.run(ctx, w)
	return firstError(err, o.FirstError)
}

// each sends one request on every connection, and fails if any is rejected.
func (g *generator) each(ctx context.Context, success string, request func(conn int) []byte) error {
	return g.runAll(ctx, workload{requests: build(len(g.conns), request), success: success, once: true})
}

// pass is the state of one [generator.run].
type pass struct {
	*generator
	workload
	want     []byte
	out      Outcome
	idle     chan int // a FIFO of the connections that can send
	sent     int64
	stopped  bool // it only awaits the requests in flight, so that none can follow a cleanup
	tick     time.Duration
	begin    time.Time
	progress time.Time // when the last response arrived
}

// due returns when the next request is to be sent, and false if that is after the end. A paced pass
// thus sends its backlog, which has the worst latencies. Any pass sends at least one request.
func (p *pass) due(now time.Time) (time.Time, bool) {
	if p.rate > 0 {
		now = p.begin.Add(time.Duration(float64(p.sent) / p.rate * float64(time.Second)).Round(p.tick))
	}
	return now, !p.stopped && (p.time == 0 || p.sent == 0 || now.Sub(p.begin) < p.time)
}

// release marks a connection as idle, unless it has sent all its requests.
func (p *pass) release(i int) {
	if !p.once || p.conns[i].next < len(p.requests) {
		p.idle <- i
	}
}

// sendDue sends the requests that are due, as far as connections are idle.
func (p *pass) sendDue() (err error) {
	for len(p.idle) > 0 && err == nil {
		now := time.Now()
		due, more := p.due(now)
		if !more || due.After(now) {
			break
		}
		i := <-p.idle
		c := p.conns[i]
		if c.socket == nil {
			if err := p.connect(i); err != nil {
				return err
			}
		}
		c.send(p.requests[c.next%len(p.requests)])
		c.next, c.since = c.next+len(p.conns), due
		p.sent++
		err = c.flush()
	}
	return err
}

// receive reads from a connection, and records its response if that is complete.
func (p *pass) receive(i int) error {
	c := p.conns[i]
	r, err := p.read(c)
	if r == nil || err != nil || c.since.IsZero() {
		return err
	}
	p.progress = time.Now()
	p.out.Requests++
	p.out.ResponseSize = len(r.body)
	p.out.Latency.RecordValue(max(1, p.progress.Sub(c.since).Microseconds()))
	c.since = time.Time{}
	if r.err == nil && !bytes.Contains(r.body, p.want) {
		r.err = fmt.Errorf("%.300q", r.body)
	}
	if r.err != nil {
		p.out.Errors++
		if p.out.FirstError == nil {
			p.out.FirstError = fmt.Errorf("response from %s: %w", c.to, r.err)
		}
	}
	if r.closing {
		c.close()
	}
	p.release(i)
	return p.sendDue()
}

// serve handles pushes until done reports true or ctx ends.
func (g *generator) serve(ctx context.Context, done func() bool) error {
	for ctx.Err() == nil && !done() {
		err := g.poller.wait(10*time.Millisecond, func(i int) error {
			_, err := g.read(g.conns[i])
			return err
		})
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}
