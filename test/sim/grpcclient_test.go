package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/listcheck"
)

const (
	clientTick      = 100 * time.Millisecond
	defaultPatience = 8 * time.Second
	generationKey   = "generation"
	protocolKey     = "protocol"
)

// endpoint is one instance of a 2.x client, whose IP is fixed.
type endpoint struct {
	port     int
	cluster  string
	protocol string // in its metadata
}

func (e endpoint) sameAddr(o endpoint) bool { return e.port == o.port && e.cluster == o.cluster }

func (e endpoint) String() string { return fmt.Sprintf("%d/%s/%s", e.port, e.cluster, e.protocol) }

// onPorts returns one endpoint for each port.
func onPorts(ports ...int) (out []endpoint) {
	for _, port := range ports {
		out = append(out, endpoint{port, naming.DefaultCluster, "http"})
	}
	return out
}

// request is a registration, batch or withdrawal that reached a node. Its generation is its index
// in the client's requests, and is in the metadata of its instances.
type request struct {
	generation  int
	conn        *conn
	endpoints   []endpoint // empty for a withdrawal
	withdrawn   endpoint   // the instance that a withdrawal names
	sent, acked time.Time
}

func (r *request) instances() (out []*naming.Instance) {
	for _, e := range r.endpoints {
		in := instance(r.conn.client.ip, true)
		in.Port, in.Cluster = e.port, e.cluster
		in.Metadata = naming.MetadataOf(map[string]string{generationKey: strconv.Itoa(r.generation), protocolKey: e.protocol})
		out = append(out, in)
	}
	return out
}

// names reports whether the request registers or withdraws the address of e.
func (r *request) names(e endpoint) bool {
	return slices.ContainsFunc(r.endpoints, e.sameAddr) || len(r.endpoints) == 0 && r.withdrawn.sameAddr(e)
}

// departure is how a client leaves a connection that still works.
type departure string

const (
	closing         departure = "closing its connection"
	silently        departure = "leaving its connection half-open"
	makeBeforeBreak departure = "closing its connection after the redo"
)

// grpcClient simulates a 2.x SDK that publishes in one service. A script sets what it wants, and
// run reconnects and redoes its requests as the SDK does.
type grpcClient struct {
	w      *world
	number int
	name   string
	ip     string
	key    naming.Key
	rand   *rand.Rand // for run

	// Guarded by the world's model lock.
	desired      []endpoint
	withdrawn    endpoint
	changes      int // counts the changes to desired
	subscribed   []naming.Key
	prefer       string        // the node to connect to next; any if it is empty or unavailable
	patience     time.Duration // how long it waits for a node that does not respond
	connectTime  time.Duration // how long it takes to replace a connection
	twice        bool          // like the Java SDK, it leaves the first connection after a reset or a loss too
	move         departure     // a pending reconnect
	frozen, dead bool
	diesWithNode bool
	conn         *conn
	previous     *conn // to be closed after the redo
	requests     []*request
	writes       []listcheck.Write // the same, for the checker
	events       []string

	// Used only by run.
	opened   int // connections so far
	synced   int // changes, as of the last acknowledgment on conn
	heardAt  time.Time
	retryAt  time.Time
	again    bool // it will leave the current connection once it has had the time to open another
	openedAt time.Time
}

// log adds to the client's history. The caller holds the model lock.
func (c *grpcClient) log(format string, args ...any) {
	c.events = append(c.events, fmt.Sprintf("%10.3f ", c.w.seconds(time.Now()))+fmt.Sprintf(format, args...))
}

func (c *grpcClient) locked(f func()) {
	c.w.model.Lock()
	defer c.w.model.Unlock()
	f()
}

// publish replaces the client's instances. Without endpoints it withdraws them.
func (c *grpcClient) publish(endpoints ...endpoint) {
	c.locked(func() {
		if len(c.desired) > 0 {
			c.withdrawn = c.desired[0]
		}
		c.desired = endpoints
		c.changes++
	})
}

func (c *grpcClient) subscribe(keys ...naming.Key) {
	c.locked(func() { c.subscribed = append(c.subscribed, keys...) })
}

func (c *grpcClient) reconnect(how departure) { c.locked(func() { c.move = how }) }

func (c *grpcClient) setFrozen(frozen bool) {
	c.locked(func() {
		c.frozen = frozen
		c.log("frozen: %v", frozen)
	})
}

// die ends the client's process.
func (c *grpcClient) die(how departure) {
	var current, previous *conn
	c.locked(func() {
		c.log("dies, %s", how)
		current, previous = c.conn, c.previous
		c.dead, c.conn, c.previous, c.desired, c.changes = true, nil, nil, nil, 0
	})
	c.leave(current, how)
	c.leave(previous, how)
}

// leave stops using a connection, which may be nil. An unreachable node does not learn of that.
func (c *grpcClient) leave(old *conn, how departure) {
	if old == nil {
		return
	}
	c.locked(func() { old.abandoned = true })
	if how != silently && old.node.reachable() {
		old.close("closed")
	}
}

// run keeps the client connected and its requests applied, until stop is closed.
func (c *grpcClient) run(stop <-chan struct{}) {
	t := time.NewTicker(clientTick)
	defer t.Stop()
	time.Sleep(time.Duration(c.rand.Int64N(int64(clientTick))))
	t.Reset(clientTick) // out of step with the other clients
	for !closed(stop) {
		<-t.C
		var active bool
		var current *conn
		c.locked(func() { active, current = !c.dead && !c.frozen, c.conn })
		switch {
		case !active || time.Now().Before(c.retryAt):
		case current == nil:
			c.connect()
		case c.keep(current):
			c.redo(current)
		}
	}
}

// keep reports whether the client stays with its connection. Otherwise it leaves it.
func (c *grpcClient) keep(current *conn) bool {
	reachable := current.node.reachable()
	if reachable {
		c.heardAt = time.Now()
	}
	var how departure
	var dies bool
	c.locked(func() {
		switch exited := current.node.exitedAt != never; {
		case exited:
			how, dies, c.again = silently, c.diesWithNode, c.twice
			c.retryAt = time.Now().Add(time.Duration(c.rand.Int64N(int64(3 * time.Second))))
		case time.Since(c.heardAt) > c.patience:
			how = silently
		case reachable && (current.endedAt != never || current.resetAt != never):
			how, c.again = closing, c.twice
		case c.again && time.Since(c.openedAt) > c.connectTime:
			how, c.again = closing, false
		case c.previous == nil:
			how, c.move = c.move, ""
		}
		if how == makeBeforeBreak {
			c.previous = current
		}
		if how != "" {
			c.conn, c.retryAt = nil, latest(c.retryAt, time.Now().Add(c.connectTime))
			c.log("leaves %s, %s", current.id, how)
		}
	})
	if how != "" && how != makeBeforeBreak {
		c.leave(current, how)
	}
	if dies {
		c.die(silently)
	}
	return how == ""
}

func (c *grpcClient) connect() {
	n := c.w.node(c.w.names[c.rand.IntN(len(c.w.names))])
	c.locked(func() {
		if c.prefer != "" {
			n, c.prefer = c.w.node(c.prefer), ""
		}
	})
	c.opened++
	if next := n.accept(c, c.opened); next != nil {
		c.synced, c.heardAt, c.openedAt = 0, time.Now(), time.Now()
		c.locked(func() {
			if next.abandoned = c.dead; !c.dead {
				c.conn = next
			}
		})
	}
}

// redo sends what the connection does not have yet.
func (c *grpcClient) redo(current *conn) {
	if !current.node.reachable() || !current.node.serving() {
		return
	}
	var missing []naming.Key
	var changes int
	c.locked(func() {
		changes = c.changes
		for _, key := range c.subscribed {
			if current.subs[key] == nil {
				missing = append(missing, key)
			}
		}
	})
	for _, key := range missing {
		current.subscribe(key)
	}
	if c.synced != changes && !c.send(current) {
		c.retryAt = time.Now().Add(time.Second)
		return
	}
	c.synced = changes
	var previous *conn
	c.locked(func() { previous, c.previous = c.previous, nil })
	c.leave(previous, closing)
}

// send sends the desired state, and reports whether it was acknowledged.
func (c *grpcClient) send(current *conn) bool {
	r := &request{conn: current, acked: never}
	err := c.w.call(current.node, func(ctx context.Context) error {
		c.locked(func() {
			r.generation, r.endpoints, r.withdrawn, r.sent = len(c.requests), c.desired, c.withdrawn, time.Now()
			c.requests, c.writes = append(c.requests, r), append(c.writes, r.write())
			c.log("g%d over %s: %v", r.generation, current.id, r.endpoints)
		})
		return current.execute(ctx, r)
	})
	c.locked(func() {
		if err != nil {
			c.log("request over %s failed: %v", current.id, err)
			return
		}
		r.acked = time.Now()
		c.log("g%d acknowledged", r.generation)
	})
	return err == nil
}
