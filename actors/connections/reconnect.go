package connections

import (
	"maps"
	"time"

	"nactor/actors/clock"
	"nactor/internal/naming"
)

// A close normally means that the client has exited. But an SDK that reconnects closes its old
// connection before it registers again, and it may do so twice in a row: the Java SDK switches
// servers once for a reset request, and once more if the stream ends before it has connected. So a
// connection that closes within reconnectWindow of a reconnect, or of a pause that causes one, keeps
// its instances for as long again, or longer with [naming.ConnectionInfo.SlowRedo].
const reconnectWindow = 10 * time.Second

// displacement records that a connection has published an address of another connection, which is how a
// reconnect shows.
type displacement struct {
	at   naming.Instant // 0 if there was none
	key  naming.Key
	from *naming.Client // the other connection
}

// noteDisplacement is called before the connection publishes instances.
func (c *connection) noteDisplacement(key naming.Key, instances []*naming.Instance) {
	v := c.clients.cfg.Views.View(key)
	if v == nil || v.Publications.Find(c.identity) != nil {
		return
	}
	for _, in := range instances {
		for _, other := range naming.AtHost(v.Instances, in.IP, in.Port) {
			if other.Published() {
				c.mu.Lock()
				c.displacement = displacement{c.clients.cfg.Clock.Now(), key, other.Client}
				c.mu.Unlock()
				return
			}
		}
	}
}

// reconnecting reports whether a connection that closes now is probably being replaced.
func (c *Clients) reconnecting(t displacement) bool {
	return c.justResumed() || t.at != 0 && c.cfg.Clock.Now().Since(t.at) < reconnectWindow && !c.connected(t.key, t.from)
}

// justResumed reports whether clients may still be reconnecting after a pause of this node.
func (c *Clients) justResumed() bool {
	steady, ok := c.cfg.Clock.(*clock.Steady)
	return ok && steady.PausedWithin(reconnectWindow)
}

// connected reports whether a connection is still open and publishes in a service. Whoever took
// over its address is then another process.
func (c *Clients) connected(key naming.Key, connection *naming.Client) bool {
	v := c.cfg.Views.View(key)
	if v == nil {
		return false
	}
	p := v.Publications.Find(connection)
	return p != nil && !p.Detached && c.cfg.Views.ProcessAlive(p.Client.Node)
}

// deadline is the end of a grace period, without this node's pauses and with them.
type deadline struct{ running, elapsed naming.Instant }

func (c *Clients) after(d time.Duration) deadline {
	return deadline{c.cfg.Clock.Now().Add(d), clock.WithPauses(c.cfg.Clock).Now().Add(d)}
}

// endGrace forgets the detached connections whose time is over, and reports whether there were any.
// A pause counts, because their clients could use another node, but not right after it: they may have none.
func (c *Clients) endGrace() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, resumed, before := c.after(0), c.justResumed(), len(c.detached)
	maps.DeleteFunc(c.detached, func(_ string, until deadline) bool {
		return until.running <= now.running || until.elapsed <= now.elapsed && !resumed
	})
	return len(c.detached) < before
}
