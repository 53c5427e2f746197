package bridge

import (
	"context"
	"slices"
	"syscall"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

// At the end of a takeover, no server learns of an application that stops before it has moved here. Its
// port shows that: it accepted a connection earlier, and no longer does.

const (
	probeTimeout = 500 * time.Millisecond
	// maxUnanswered is the number of probes in a row after which a silent port counts as closed. The address
	// of a deleted pod refuses nothing.
	maxUnanswered = 4
	// maxSilent is the number of silent ports beyond which, if fewer answer, the fault is taken to be here.
	maxSilent = 5
	// reprobeInterval is the time between probes of a port that has never accepted a connection.
	reprobeInterval = 10 * time.Second
)

// ports has what is known about the ports of the mirrored instances, by address.
type ports map[string]*port

type port struct {
	probed     time.Time
	accepted   bool
	unanswered int
	closed     bool
}

// probe updates the ports at some addresses, and returns how many it has probed. It probes an open port
// again only while the remote's lists are stale.
func (ps ports) probe(ctx context.Context, addresses map[string]bool, stale bool) int {
	var due []string
	for address := range addresses {
		if ps[address] == nil {
			ps[address] = &port{}
		}
		p := ps[address]
		if !stale {
			p.unanswered, p.closed = 0, false
		}
		mayHaveOpened := !p.accepted && time.Since(p.probed) >= reprobeInterval
		mayHaveClosed := p.accepted && stale
		if mayHaveOpened || mayHaveClosed {
			due = append(due, address)
		}
	}
	var silent []*port
	answered := 0
	for address, err := range network.Probe(ctx, slices.Values(due), probeTimeout) {
		switch p := ps[address]; {
		case err == nil:
			*p = port{accepted: true}
			answered++
		case !p.accepted:
			p.probed = time.Now()
		case errno.Is(err, syscall.ECONNREFUSED):
			p.closed = true
		default:
			silent = append(silent, p)
		}
	}
	if len(silent) <= maxSilent || ps.answerElsewhere(ctx, addresses, len(silent)-answered) {
		for _, p := range silent {
			p.unanswered++
			p.closed = p.unanswered >= maxUnanswered
		}
	}
	return len(due)
}

// answerElsewhere reports whether n ports beside some addresses still accept connections. Those have
// moved here, so at the end the stopped ones are the majority of the rest.
func (ps ports) answerElsewhere(ctx context.Context, addresses map[string]bool, n int) bool {
	var sample []string
	for address, p := range ps {
		if len(sample) < 2*n && p.accepted && !p.closed && !addresses[address] {
			sample = append(sample, address)
		}
	}
	for _, err := range network.Probe(ctx, slices.Values(sample), probeTimeout) {
		if err == nil {
			n--
		}
	}
	return n <= 0
}

// removeStopped has the leader remove the mirrored instances whose ports have closed, until ctx is done.
func (b *Bridge) removeStopped(ctx context.Context, t *takeover) {
	ps, sem := ports{}, make(chan struct{}, maxInFlight)
	awaited := func(in *naming.Instance) bool { return in.Client.IsMirror() && in.Enabled }
	for probed := 0; wake.Sleep(ctx, max(pollInterval, time.Duration(probed)*network.ProbeInterval)) == nil; {
		addresses := map[string]bool{}
		if b.cfg.Role() == RoleLeader {
			for _, in := range b.takenOver() {
				if awaited(in) {
					addresses[instancePart(in)] = true
				}
			}
		}
		s := b.current()
		probed = ps.probe(ctx, addresses, t.frozen.Load() || s == nil || !s.connected())
		for key, in := range b.takenOver() {
			if !addresses[instancePart(in)] || !ps[instancePart(in)].closed || !awaited(in) {
				continue
			}
			if executeAll(ctx, b.cfg.Registry, sem, key, []naming.Command{naming.Unmirror(in)}) == nil { // or in the next round
				b.cfg.Logger.Info("removed an instance that has stopped before it could move here", "service", key.String(), "instance", instancePart(in))
			}
		}
	}
}
