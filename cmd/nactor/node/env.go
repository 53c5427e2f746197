package node

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/cluster/guard"
	"nactor/internal/logging"
	"nactor/internal/settings"
)

// env is what all parts of a node share: its settings, its logs and its end.
type env struct {
	cfg     *settings.Config
	logs    *logging.Logs
	release prometheus.Labels // version and commit of this binary
	key     guard.Key

	stopping context.Context // ends when Stop is called, before any part stops
	ended    chan struct{}   // closed when the node ended by itself
	endOnce  sync.Once
	err      error // valid once ended is closed
}

// configured reports whether the node is one of several.
func configured(c *settings.Config) bool { return c.Mode == settings.Cluster }

// diskFailed ends the node with a [DiskError].
func (e *env) diskFailed(err error) { e.end(&DiskError{err}) }

func (e *env) listed(addr string) bool {
	return slices.ContainsFunc(e.cfg.Peers, func(p settings.Peer) bool { return p.String() == addr })
}

// every calls f now and then until the node stops.
func (e *env) every(pause time.Duration, f func()) {
	t := time.NewTicker(pause)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			f()
		case <-e.stopping.Done():
			return
		}
	}
}

// Err returns why the node ended by itself, nil while it has not.
func (e *env) Err() error {
	select {
	case <-e.ended:
		return e.err
	default:
		return nil
	}
}

// end takes note that the node cannot go on.
func (e *env) end(err error) {
	e.endOnce.Do(func() {
		e.err = err
		close(e.ended)
	})
}

// httpAddr returns the address under which operators know the node with its store at an
// address.
func (e *env) httpAddr(raftAddr string) string {
	host, port, err := net.SplitHostPort(raftAddr)
	p, bad := strconv.Atoi(port)
	if err != nil || bad != nil {
		return raftAddr
	}
	return net.JoinHostPort(host, strconv.Itoa(p+e.cfg.Port-e.cfg.RaftPort()))
}
