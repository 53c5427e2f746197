package socket

import (
	"io"
	"log/slog"
	"net"
	"time"

	"nactor/internal/logging"
)

// Half of maxReserve is enough for the files of a node and its connections in a cluster of 25.
const maxReserve = 512

// ClientListener keeps clients from using the last file descriptors, which the node needs for its
// files and for connections to other nodes. A new socket gets the lowest free descriptor, so its
// number shows how full the table is, and listeners need no shared count.
type ClientListener struct {
	net.Listener
	Logger *slog.Logger
	// HalfReserve lets the clients of this port use half of the reserve.
	HalfReserve bool
	// Rejection is sent in plaintext before a rejected connection is closed.
	Rejection string

	logLimit logging.Limiter
}

// Reserve returns how many of limit file descriptors 2.x clients may not use.
func Reserve(limit uint64) uint64 { return min(limit/8, maxReserve) }

func (l *ClientListener) reserve(limit uint64) uint64 {
	if l.HalfReserve {
		return Reserve(limit) / 2
	}
	return Reserve(limit)
}

// Accept implements [net.Listener]. It must not be called concurrently.
func (l *ClientListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		raw := c
		if wrapper, ok := c.(interface{ NetConn() net.Conn }); ok {
			raw = wrapper.NetConn() // TLS would wait for a handshake
		}
		fd, limit, ok := descriptor(raw)
		if !ok || fd < limit-l.reserve(limit) {
			return c, nil
		}
		if l.logLimit.Allow(time.Now(), time.Minute) {
			l.Logger.Warn("rejecting new clients for lack of file descriptors: raise ulimit -n or LimitNOFILE=",
				"address", l.Addr(), "limit", limit, "reserved", l.reserve(limit))
		}
		_, _ = io.WriteString(raw, l.Rejection) // it fits the empty send buffer
		raw.Close()
	}
}
