package rolling

import (
	"context"
	"net/url"
	"time"
)

// watchDowntime polls a node until stop is called. stop returns the longest time for which the node
// did not respond to clients.
func watchDowntime(ctx context.Context, c *client) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	longest := make(chan time.Duration)
	go func() {
		defer c.Close()
		t := time.NewTicker(20 * time.Millisecond)
		defer t.Stop()
		gap, last := time.Duration(0), time.Now()
		for {
			start := time.Now()
			if _, err := c.Get(ctx, "/v1/ns/instance/list", url.Values{"serviceName": {"any"}}); err == nil {
				gap, last = max(gap, start.Sub(last)), time.Now()
			}
			select {
			case <-t.C:
			case <-ctx.Done():
				longest <- max(gap, time.Since(last))
				return
			}
		}
	}()
	return func() time.Duration {
		cancel()
		return <-longest
	}
}
