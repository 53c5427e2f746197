// Command nactor-bench benchmarks Nactor: throughput relative to a bare HTTP handler, clusters, and
// thousands of 2.x clients.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"nactor/bench"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if bench.Command().ExecuteContext(ctx) != nil { // cobra has printed the error
		stop()
		os.Exit(1)
	}
}
