package http

import (
	"bytes"
	"net/netip"
	"slices"

	"github.com/valyala/fasthttp"

	"nactor/internal/admission"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// awaitTurn delays the request while the node is overloaded, and returns an error if it must be rejected.
func (r *request) awaitTurn() (err error) {
	r.hadTurn = true
	class := admission.Read
	switch {
	case r.op.is(probe | exportsMetrics):
		return nil
	case r.op.is(heartbeat):
		class = admission.KeepAlive
	case r.op.is(registration) && string(r.raw("ephemeral")) != "false":
		class = admission.Registration
	case r.op.access == clientWrite, r.op.access == configWrite:
		class = admission.Durable
	}
	var conn *admission.Conn
	if c, ok := r.Conn().(*clientConn); ok {
		conn = &c.turn
	}
	control, ok := r.s.cfg.Admission, false
	if r.seat, ok = control.TryEnter(class, conn); ok || r.fromPeer() {
		return nil
	}
	who := admission.Client{User: r.caller.Name, Addr: r.clientAddr(), Conn: conn}
	r.seat, err = control.Wait(r.s.stopping, class, who, r.op.is(critical) || r.searchesMCPServers())
	return err
}

// fromPeer reports whether this is traffic between nodes, which Java nodes send over HTTP.
func (r *request) fromPeer() bool {
	return (r.op.is(calledByNodes|peerBody) || r.op.access == clusterOnly || r.op.access == unsupported) && r.fromNode()
}

// endTurn ends the request's turn. One that has failed before waits now, so that a loop of those is paced too.
func (r *request) endTurn() {
	if !r.hadTurn {
		_ = r.awaitTurn() // it has its response
	}
	r.seat.Leave()
	if c, ok := r.Conn().(*clientConn); ok && (c.holding.Transient() || c.retired.Load()) {
		r.SetConnectionClose()
	}
}

// overloaded rejects a request with 503. On 429, the Java client would repeat a long poll without a pause.
func (r *request) overloaded(err error) {
	r.fail(err)
	r.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
}

// clientAddr returns the address that a request counts against: the last one in X-Forwarded-For that trusted
// proxies vouch for, or else the peer's.
func (r *request) clientAddr() netip.Addr {
	addr := r.remoteIP()
	if !r.s.cfg.Admission.IsProxy(addr) {
		return addr
	}
	hops := bytes.Split(bytes.Join(r.Request.Header.PeekAll(forwardedHeader), []byte(",")), []byte(","))
	for _, hop := range slices.Backward(hops) {
		next, err := netip.ParseAddr(string(bytes.TrimSpace(hop)))
		if err != nil {
			break
		}
		if addr = next.Unmap(); !r.s.cfg.Admission.IsProxy(addr) {
			break
		}
	}
	return addr
}

// admitGrowth returns an error if a command would add to the registry what some node has no memory for.
func (r *request) admitGrowth(key naming.Key, cmd naming.Command) error {
	if !r.s.cfg.Admission.Tracking() {
		return nil
	}
	cost := admission.RegistryCost(naming.Growth(r.s.cfg.Reader.View(key), cmd))
	return r.delayRejection(r.s.cfg.Admission.Register(r.clientAddr(), cost))
}

// admitListeners returns an error if a long poll is larger than the connection's earlier ones, and memory is
// short.
func (r *request) admitListeners(n int) error {
	c, ok := r.Conn().(*clientConn)
	if !ok || n <= c.listened {
		return nil
	}
	err := c.holding.Subscribe(int64(n-c.listened) * admission.SubscriptionCost)
	if err == nil {
		c.listened = n
	}
	return r.delayRejection(err)
}

// leaveSeat lets other requests go ahead of one that is about to take long.
func (r *request) leaveSeat() {
	r.seat.Leave()
	r.seat = admission.Seat{}
}

func (r *request) delayRejection(err error) error {
	if err != nil {
		r.leaveSeat()
		_ = wake.Sleep(r.s.stopping, admission.RejectionDelay) // a stop only ends it sooner
	}
	return err
}
