package replace

import (
	"context"
	"fmt"
	"io"
	"time"
)

// step is one stage of a long procedure whose progress is shown to the operator.
type step struct {
	name string
	run  func(ctx context.Context) (result string, err error)
}

// runSteps executes steps in order and prints a line for each.
func runSteps(ctx context.Context, w io.Writer, steps []step) error {
	width := 0
	for _, s := range steps {
		width = max(width, len(s.name))
	}
	for i, s := range steps {
		fmt.Fprintf(w, "[%d/%d] %-*s  ", i+1, len(steps), width, s.name)
		start := time.Now()
		result, err := s.run(ctx)
		if err != nil {
			fmt.Fprintln(w, "failed")
			return fmt.Errorf("%s: %w", s.name, err)
		}
		fmt.Fprintf(w, "%5.1f s  %s\n", time.Since(start).Seconds(), result)
	}
	return nil
}

// poll calls cond until it returns nil. If ctx is done first, it returns cond's last error.
func poll(ctx context.Context, interval time.Duration, cond func() error) error {
	t := time.NewTicker(interval)
	defer t.Stop()
	var lastErr error
	for {
		err := cond()
		if err == nil {
			return nil
		}
		if lastErr == nil || ctx.Err() == nil { // keep the real cause rather than the timeout
			lastErr = err
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return lastErr
		}
	}
}
