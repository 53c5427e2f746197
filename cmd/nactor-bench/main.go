// Command nactor-bench benchmarks Nactor: throughput relative to bare HTTP and gRPC servers,
// heartbeat load, clusters, and thousands of 2.x clients.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"nactor/bench"
)

func main() {
	// Dying from a signal would leave servers paused.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // unlike Ignore, this is not inherited by servers
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	c := bench.Command()
	c.SetOut(stdout{stop})
	if err := c.ExecuteContext(ctx); err != nil { // cobra has printed it
		stop()
		os.Exit(bench.ExitCode(err))
	}
}

// stdout stops the run once nobody reads its results.
type stdout struct{ stop func() }

func (s stdout) Write(b []byte) (int, error) {
	n, err := os.Stdout.Write(b)
	if err != nil {
		s.stop()
	}
	return n, err
}
