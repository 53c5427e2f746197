package node

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/cluster/guard"
	"nactor/internal/logging"
	"nactor/internal/settings"
)

// env is the state shared by all components of a node: settings, logs and lifecycle.
type env struct {
	cfg     *settings.Config
	logs    *logging.Logs
	release prometheus.Labels // version and commit of this binary
	key     guard.Key
	replace *Replacement // nil without --replace-node

	fetchedPeers atomic.Pointer[[]settings.Peer] // from the address server; nil until it has responded

	stopping context.Context // canceled when Stop is called, before any component stops
	failed   chan struct{}   // closed when the node has failed
	failOnce sync.Once
	err      error // valid once failed is closed
}

// clustered reports whether the node runs in cluster mode.
func clustered(c *settings.Config) bool { return c.Mode == settings.Cluster }

// diskFailed fails the node with a [DiskError].
func (e *env) diskFailed(err error) { e.fail(&DiskError{err}) }

// memberList returns the current member list. Do not modify it.
func (e *env) memberList() []settings.Peer {
	if peers := e.fetchedPeers.Load(); peers != nil {
		return *peers
	}
	return e.cfg.Peers
}

func (e *env) inMemberList(addr string) bool {
	return slices.ContainsFunc(e.memberList(), func(p settings.Peer) bool { return p.String() == addr })
}

// every calls f at the given interval until the node stops.
func (e *env) every(interval time.Duration, f func()) {
	t := time.NewTicker(interval)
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

// Err returns the error that made the node fail, or nil.
func (e *env) Err() error {
	select {
	case <-e.failed:
		return e.err
	default:
		return nil
	}
}

// fail records a fatal error. Only the first call has an effect.
func (e *env) fail(err error) {
	e.failOnce.Do(func() {
		e.err = err
		close(e.failed)
	})
}

// httpAddr converts a node's raft address to its HTTP address, by which operators know it.
func (e *env) httpAddr(raftAddr string) string {
	host, port, err := net.SplitHostPort(raftAddr)
	p, portErr := strconv.Atoi(port)
	if err != nil || portErr != nil {
		return raftAddr
	}
	return net.JoinHostPort(host, strconv.Itoa(p+e.cfg.Port-e.cfg.RaftPort()))
}
