package transport

import (
	"time"

	"github.com/hashicorp/raft"
)

// outbound returns the connections that this node has opened to a peer.
func (m *mux) outbound(to raft.ServerAddress) (all []*muxConn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for c := range m.open[0] {
		if c.to == to {
			all = append(all, c)
		}
	}
	return all
}

// closeIdle closes the pooled connections that have received nothing since a request began that has
// timed out. During a partition each of them would take a full timeout to fail, and after it TCP's
// retransmission backoff would keep them stalled.
func (m *mux) closeIdle(to raft.ServerAddress, since time.Time) {
	for _, c := range m.outbound(to) {
		if c.idle.Load() && !c.receivedSince(since) {
			abort(c)
		}
	}
}

// flowing implements [connections].
func (m *mux) flowing(to string, since time.Time) (received bool) {
	for _, c := range m.outbound(raft.ServerAddress(to)) {
		waiting := !c.idle.Load() && c.requestedAt.Load() < since.UnixNano()
		switch {
		case c.retired.Load():
		case c.receivedSince(since):
			received = true
		case waiting:
			return false
		}
	}
	return received
}

// rerouted implements [connections].
func (m *mux) rerouted(to, via string) {
	if via != "" {
		m.log("a raft link is broken: relaying through another node", "to", to, "through", via)
	}
	for _, c := range m.outbound(raft.ServerAddress(to)) {
		c.retired.Store(true)
	}
}

// abortSilent implements [connections].
func (m *mux) abortSilent(to string, since time.Time) (busy bool) {
	for _, c := range m.outbound(raft.ServerAddress(to)) {
		switch {
		case !c.retired.Load():
		case !c.receivedSince(since):
			abort(c)
		case !c.idle.Load():
			busy = true
		}
	}
	return busy
}

func (c *muxConn) receivedSince(t time.Time) bool { return c.lastRead.Load() > t.UnixNano() }
