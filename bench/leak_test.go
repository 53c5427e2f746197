package bench_test

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"

	"nactor/cmd/nactor/node"
	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/test/harness/grpctest"
	"nactor/test/harness/leaktest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// Neither a node nor its 2.x clients leak goroutines, even if some clients are still connected when
// it stops.
func TestNoGoroutineLeaks(t *testing.T) {
	leaktest.Check(t)
	port := proctest.FreePort(t)
	cfg, err := settings.Load(settings.Options{Home: t.TempDir(), Mode: "standalone", Environ: []string{}, Set: []string{
		"server.address=127.0.0.1", "server.port=" + strconv.Itoa(port),
		"nactor.admission.enabled=false", // a busy machine must not cause rejections
	}})
	if err != nil {
		t.Fatal(err)
	}
	n, err := node.Start(t.Context(), node.Options{Config: cfg, Logs: logging.Discard()})
	if err != nil {
		t.Fatal(err)
	}
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port+1000))
	var wg sync.WaitGroup
	stay := make([]*grpctest.Client, tier.Pick(30, 300, 300))
	sem := make(chan struct{}, 32) // limits concurrent connects
	for i := range stay {
		sem <- struct{}{}
		wg.Go(func() {
			defer func() { <-sem }()
			c, err := grpctest.Connect(t.Context(), addr, nil)
			if err != nil {
				t.Error(err)
				return
			}
			if err := c.Subscribe(t.Context(), fmt.Sprint("s-", i/2)); err != nil {
				t.Error(err)
			}
			if err := c.Register(t.Context(), fmt.Sprint("s-", i), "10.0.0.1", i+1, "n", "1"); err != nil {
				t.Error(err)
			}
			switch i % 3 {
			case 0:
				c.Abort()
			case 1:
				c.Close()
			default:
				stay[i] = c
			}
		})
	}
	wg.Wait()
	if err := n.Stop(context.Background()); err != nil {
		t.Error(err)
	}
	for _, c := range stay {
		if c != nil {
			c.Close()
		}
	}
}
