// Command nactor-bench benchmarks Nactor: throughput relative to bare HTTP and gRPC servers,
// clusters, and thousands of 2.x clients.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"nactor/bench"
)

func main() {
	// Dying from one of these signals would leave servers paused.
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	if bench.Command().ExecuteContext(ctx) != nil { // cobra has printed the error
		stop()
		os.Exit(1)
	}
}
