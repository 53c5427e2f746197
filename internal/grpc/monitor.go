package grpc

import (
	"net"
	"strconv"
	"time"

	"nactor/internal/naming/wire"
	"nactor/internal/sys/wake"
)

const (
	monitorInterval = 500 * time.Millisecond
	// A client that has been idle for idleTimeout (Nacos: KEEP_ALIVE_TIME) is sent a
	// ClientDetectionRequest, and is ejected if it does not respond within detectTimeout. A client
	// is also ejected when a send to it has been blocked for idleTimeout.
	idleTimeout   = 20 * time.Second
	detectTimeout = 3 * time.Second
	// reconnectTimeout is how long a client has to reconnect after a ConnectResetRequest. The
	// Python SDK does not understand that request, and the Go SDK ignores it if it has no address.
	// Both reconnect once they are disconnected.
	reconnectTimeout = 10 * time.Second
	// limitCheckTicks is the number of ticks between checks of the connection limits (Nacos: 3 s).
	limitCheckTicks = 6
)

// monitor periodically ejects dead clients, enforces the connection limits, and reacts when rejected
// requests or pushes become possible again.
func (s *Server) monitor() {
	t := wake.NewTicker(monitorInterval)
	defer t.Stop()
	for tick := 1; ; tick++ {
		select {
		case <-t.C:
		case <-s.stopped.Done():
			return
		}
		in1XMode, pushing := s.cfg.In1XMode(), s.pushing()
		now, ready := time.Now(), s.cfg.Readiness() == Ready
		s.redirects.prune(now, redirectInterval)
		clients := s.allClients()
		s.announceRevocations()
		s.rebalance(clients, ready, now)
		for _, c := range clients {
			switch {
			case (ready && !in1XMode || !ready && now.Sub(c.connectedAt) > redirectInterval) && c.rejected.Swap(false):
				// Some SDKs do not retry a rejected request unless they reconnect.
				c.reset("", "")
			case pushing && c.held.Swap(false):
				c.wake()
			}
			c.checkLiveness(now)
		}
		if tick%limitCheckTicks == 0 {
			s.conns.closeStalled(now)
			for _, c := range s.excess() {
				c.reset("", "")
			}
		}
	}
}

// pushing reports whether services may be pushed now.
func (s *Server) pushing() bool {
	return s.cfg.Switches().PushEnabled && (s.cfg.Stale == nil || !s.cfg.Stale())
}

// checkLiveness probes an idle client. It ejects a client that does not respond, does not read its
// stream, or ignores a reset request.
func (c *client) checkLiveness(now time.Time) {
	if since := c.sendingSince.Load(); since != 0 && now.Sub(time.Unix(0, since)) > idleTimeout {
		c.eject("disconnecting a client that is not reading its stream", now)
		return
	}
	if resetAt := c.resetAt.Load(); resetAt != 0 && now.Sub(time.Unix(0, resetAt)) > reconnectTimeout {
		c.eject("disconnecting a client that ignored a reconnect request", now)
		return
	}
	switch idle := c.transport.idle(now); {
	case idle < idleTimeout:
		c.detectingSince.Store(0)
	case c.detectingSince.CompareAndSwap(0, now.UnixNano()):
		c.sendControl(c.server.serverRequest(typeDetection, nil))
	case now.Sub(time.Unix(0, c.detectingSince.Load())) > detectTimeout:
		c.eject("disconnecting an unresponsive client", now)
	}
}

func (c *client) eject(reason string, now time.Time) {
	c.server.cfg.Logger.Info(reason, "connection", c.transport.id, "app", c.app, "version", c.version,
		"idle", c.transport.idle(now).Round(time.Second))
	c.ejected.Store(true) // first: the end of its stream removes it too
	c.transport.Close()
	c.server.removeClient(c)
}

// reset asks the client to reconnect to the server at ip and port or, if they are empty, to any
// server it knows.
func (c *client) reset(ip, port string) {
	c.resetAt.CompareAndSwap(0, time.Now().UnixNano())
	notifications := c.revokeConfirmations()
	if len(notifications) > 0 {
		c.revoking.Store(true)
	}
	c.sendControl(append(notifications, c.server.resetMessage(ip, port))...)
}

// sentAway reports whether the server has asked the client to reconnect, or is about to.
func (c *client) sentAway() bool {
	return c.resetAt.Load() != 0 || c.rejected.Load() || c.server.stopping()
}

func (s *Server) resetMessage(ip, port string) *message {
	var extraFields []byte
	if ip != "" {
		extraFields = wire.AppendString([]byte(`,"serverIp":`), ip)
		extraFields = wire.AppendString(append(extraFields, `,"serverPort":`...), port)
	}
	return s.serverRequest(typeReset, extraFields)
}

// Redirect is the server that a client should reconnect to, as "ip:port" with the server's HTTP
// port. If it is empty or malformed, the client picks a server.
type Redirect string

// split returns the IP and port. A malformed address is ignored, as in Nacos: both are empty.
func (r Redirect) split() (ip, port string) {
	ip, port, err := net.SplitHostPort(string(r))
	if err != nil {
		return "", ""
	}
	return ip, port
}

// serverRequest builds a server-to-client request with a new request ID. extraFields holds JSON
// members, each preceded by a comma.
func (s *Server) serverRequest(kind string, extraFields []byte) *message {
	m := newPush(kind, strconv.FormatUint(s.lastRequestID.Add(1), 10), "internal")
	m.body = append(append(m.body, extraFields...), '}')
	return m
}
