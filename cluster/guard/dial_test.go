package guard

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// An attempt that began during a partition hangs, but the end of the partition is still noticed
// promptly.
func TestHedge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		healed := time.Now().Add(3100 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), handshakeTimeout)
		defer cancel()
		_, err := hedge(ctx, func(ctx context.Context) (net.Conn, error) {
			if time.Now().Before(healed) {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			c, _ := net.Pipe()
			return c, nil
		})
		if late := time.Since(healed); err != nil || late > hedgeDelay {
			t.Errorf("connected %v after the partition: %v", late, err)
		}
	})
}
