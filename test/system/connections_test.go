//go:build ci || full

package system

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"nactor/bench"
	"nactor/test/harness/grpctest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// grpcAddr returns the address that 2.x clients connect to.
func grpcAddr(t testing.TB, httpAddr string) string {
	t.Helper()
	host, port, err := net.SplitHostPort(httpAddr)
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	return net.JoinHostPort(host, strconv.Itoa(n+1000))
}

// 2.x clients connect, register, subscribe and disconnect, half of them abruptly. They leak no
// connections, services, goroutines, files or memory.
func TestClientsDoNotLeak(t *testing.T) {
	tier.Full(t)
	const (
		clients = 300
		rounds  = 4
		// Bytes that may remain per client. The actor registry has 32,768 maps, and each keeps the
		// memory allocated for its first entry. A leaked client actor would take 4.5 KiB.
		allowed = 2560
	)
	server := proctest.Start(t, t.TempDir(), "--set", "nacos.naming.clean.empty-service.expired-time=1000")
	addr := grpcAddr(t, server.Addr)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	usage := func() bench.Usage {
		t.Helper()
		u, err := bench.SettledUsage(ctx, server.Addr)
		if err != nil {
			t.Fatal(err)
		}
		return u
	}
	// The live heap includes what is allocated while the GC marks, so readings of an idle server
	// vary by over 2 MB. The lowest of several is compared.
	settled := func() bench.Usage {
		t.Helper()
		u := usage()
		for range 7 {
			u.Heap = min(u.Heap, usage().Heap)
		}
		return u
	}
	round := func() {
		t.Helper()
		var mu sync.Mutex
		pushed := map[string]bool{}
		var wg sync.WaitGroup
		sem := make(chan struct{}, 32) // limits concurrent connects
		all := make([]*grpctest.Client, clients)
		for i := range all {
			sem <- struct{}{}
			wg.Go(func() {
				defer func() { <-sem }()
				c, err := grpctest.Connect(ctx, addr, func([]byte) {
					mu.Lock()
					defer mu.Unlock()
					pushed[strconv.Itoa(i)] = true
				})
				if err != nil {
					t.Error(err)
					return
				}
				all[i] = c
				if err := c.Subscribe(ctx, fmt.Sprint("own-", (i+1)%clients)); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		for i, c := range all {
			wg.Go(func() {
				if c == nil {
					return
				}
				if err := c.Register(ctx, fmt.Sprint("own-", i), "10.0.0.1", i+1, "n", "1"); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if t.Failed() {
			t.FailNow()
		}
		proctest.Eventually(t, proctest.Timeout, "every client receives a push", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return len(pushed) == clients
		})
		for i, c := range all {
			wg.Go(func() {
				if i%2 == 0 {
					c.Abort()
				} else {
					c.Close()
				}
			})
		}
		wg.Wait()
		proctest.Eventually(t, proctest.Timeout, "connections and services are gone", func() error {
			return proctest.CheckEmpty(server.Addr)
		})
	}
	round() // warm up one-time allocations
	first := settled()
	for range rounds {
		round()
	}
	last := settled()
	t.Logf("after %d clients: %+v; after %d: %+v", clients, first, (1+rounds)*clients, last)
	if growth := (last.Heap - first.Heap) / (rounds * clients); growth > allowed {
		t.Errorf("%d bytes leaked per client", growth)
	}
	// The metrics requests account for a few goroutines and files.
	if growth := last.Goroutines - first.Goroutines; growth > 10 {
		t.Errorf("%d goroutines leaked", growth)
	}
	if growth := last.Files - first.Files; growth > 10 {
		t.Errorf("%d files leaked", growth)
	}
}
