package guard

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// On a thin link a large batch takes seconds, and no other message passes it. Its bytes show that the
// link works meanwhile.
const (
	smallBatch   = 4 << 10                // bytes; more than pings and other control frames take
	slowBatch    = 250 * time.Millisecond // a batch that takes less is not reported
	arrivingTime = 500 * time.Millisecond // how long received bytes count
)

// Arriving reports whether a batch from the node with an advertised address is arriving slowly.
func (r *ActorPort) Arriving(address string) bool {
	c, ok := r.arrivals.byPeer.Load(address)
	return ok && time.Since(time.Unix(0, c.(*inboundConn).slowAt.Load())) < arrivingTime
}

// arrivals has the open inbound connections.
type arrivals struct {
	bySource sync.Map // its source address → *inboundConn
	byPeer   sync.Map // the advertised address of its node → the latest *inboundConn
}

// inboundConn tracks the batch that is arriving. Times are Unix nanoseconds.
type inboundConn struct {
	net.Conn
	all    *arrivals
	size   atomic.Int64 // bytes since the last batch
	began  atomic.Int64 // when it exceeded smallBatch
	slowAt atomic.Int64 // the last read of a slow batch
}

func (a *arrivals) track(c net.Conn) net.Conn {
	tracked := &inboundConn{Conn: c, all: a}
	a.bySource.Store(c.RemoteAddr().String(), tracked)
	return tracked
}

// identify returns the connection of a stream, or nil, and records the node that it comes from.
func (a *arrivals) identify(stream context.Context, address string) *inboundConn {
	c, ok := a.bySource.Load(peerAddr(stream))
	if !ok {
		return nil
	}
	a.byPeer.Store(address, c)
	return c.(*inboundConn)
}

// Read implements [net.Conn].
func (c *inboundConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	size := c.size.Add(int64(n))
	if n == 0 || size <= smallBatch {
		return n, err
	}
	now := time.Now().UnixNano()
	if size-int64(n) <= smallBatch {
		c.began.Store(now)
	} else if now-c.began.Load() >= int64(slowBatch) {
		c.slowAt.Store(now)
	}
	return n, err
}

// Close implements [net.Conn].
func (c *inboundConn) Close() error {
	c.all.bySource.CompareAndDelete(c.RemoteAddr().String(), c)
	c.all.byPeer.Range(func(address, _ any) bool { return !c.all.byPeer.CompareAndDelete(address, c) })
	return c.Conn.Close()
}
