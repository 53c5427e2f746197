package network

import (
	"context"
	"iter"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	probeConcurrency = 64
	// ProbeInterval is the least average time between repeated probes, each of which takes a conntrack entry.
	ProbeInterval = 2 * time.Millisecond
)

// Probe connects to each TCP address once, on the network of a context. It returns the outcomes: nil for
// an address that has accepted the connection.
func Probe(ctx context.Context, addresses iter.Seq[string], timeout time.Duration) map[string]error {
	outcomes := map[string]error{}
	var mu sync.Mutex
	var group errgroup.Group
	group.SetLimit(probeConcurrency)
	for address := range addresses {
		group.Go(func() error {
			conn, err := Of(ctx).Dial(ctx, address, timeout)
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
