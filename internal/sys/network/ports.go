package network

import (
	"context"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/sys/errno"
)

const (
	probeTimeout     = 500 * time.Millisecond
	probeConcurrency = 64
	// probeInterval is the least average time between repeated probes, each of which takes a conntrack entry.
	probeInterval = 2 * time.Millisecond
	minPause      = 250 * time.Millisecond
	// maxUnanswered is the number of probes in a row after which a silent port counts as closed. The address
	// of a deleted pod refuses nothing.
	maxUnanswered = 4
	// maxSilent is the number of silent ports beyond which, if fewer answer, the fault is taken to be here.
	maxSilent = 5
	// reprobeInterval is the time between probes of a port that has never accepted a connection.
	reprobeInterval = 10 * time.Second
)

// Ports finds the TCP ports that have accepted a connection and no longer do. A refusal alone may come from
// a firewall. The zero value is ready to use, by one goroutine at a time.
type Ports struct{ byAddress map[string]*port }

type port struct {
	probed     time.Time
	accepted   bool
	unanswered int
	closed     bool
}

// Closed reports whether a port has closed.
func (ps *Ports) Closed(address string) bool {
	p := ps.byAddress[address]
	return p != nil && p.closed
}

// Probe updates the ports at some addresses, on the network of a context, and returns the pause before the
// next call. Without recheck, it only looks for ports that have opened, and none counts as closed.
func (ps *Ports) Probe(ctx context.Context, addresses map[string]bool, recheck bool) (pause time.Duration) {
	if ps.byAddress == nil {
		ps.byAddress = map[string]*port{}
	}
	var due []string
	for address := range addresses {
		if ps.byAddress[address] == nil {
			ps.byAddress[address] = &port{}
		}
		p := ps.byAddress[address]
		if !recheck {
			p.unanswered, p.closed = 0, false
		}
		// A recheck must not wait for the ports behind a firewall.
		mayHaveOpened := !p.accepted && (p.probed.IsZero() || (!recheck && time.Since(p.probed) >= reprobeInterval))
		mayHaveClosed := p.accepted && recheck
		if mayHaveOpened || mayHaveClosed {
			due = append(due, address)
		}
	}
	var silent []*port
	answered := 0
	for address, err := range dialAll(ctx, due) {
		switch p := ps.byAddress[address]; {
		case err == nil:
			*p = port{accepted: true}
			answered++
		case !p.accepted:
			p.probed = time.Now()
		case ctx.Err() != nil: // that says nothing about the port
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
	return max(minPause, time.Duration(len(due))*probeInterval)
}

// answerElsewhere reports whether n ports beside some addresses still accept connections. Callers lose
// interest in live ones, so at the end the closed ones are the majority of the rest.
func (ps *Ports) answerElsewhere(ctx context.Context, addresses map[string]bool, n int) bool {
	var sample []string
	for address, p := range ps.byAddress {
		if len(sample) < 2*n && p.accepted && !p.closed && !addresses[address] {
			sample = append(sample, address)
		}
	}
	for _, err := range dialAll(ctx, sample) {
		if err == nil {
			n--
		}
	}
	return n <= 0
}

// dialAll connects to each address once, and returns the outcomes.
func dialAll(ctx context.Context, addresses []string) map[string]error {
	outcomes := map[string]error{}
	var mu sync.Mutex
	var group errgroup.Group
	group.SetLimit(probeConcurrency)
	for _, address := range addresses {
		group.Go(func() error {
			conn, err := Of(ctx).Dial(ctx, address, probeTimeout)
			if err == nil {
				conn.Close()
			}
			mu.Lock()
			defer mu.Unlock()
			outcomes[address] = err
			return nil
		})
	}
	_ = group.Wait() // none fails
	return outcomes
}
