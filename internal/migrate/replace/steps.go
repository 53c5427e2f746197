package replace

import (
	"context"
	"fmt"
	"io"
	"time"
)

// step is a part of a long operation that a person follows.
type step struct {
	name string
	run  func(ctx context.Context) (result string, err error)
}

// runSteps carries out steps and prints a line for each.
func runSteps(ctx context.Context, w io.Writer, steps []step) error {
	width := 0
	for _, s := range steps {
		width = max(width, len(s.name))
	}
	for i, s := range steps {
		fmt.Fprintf(w, "[%d/%d] %-*s  ", i+1, len(steps), width, s.name)
		begun := time.Now()
		result, err := s.run(ctx)
		if err != nil {
			fmt.Fprintln(w, "failed")
			return fmt.Errorf("%s: %w", s.name, err)
		}
		fmt.Fprintf(w, "%5.1f s  %s\n", time.Since(begun).Seconds(), result)
	}
	return nil
}

// poll asks until a condition holds. When ctx ends first, the error is what was missing last.
func poll(ctx context.Context, every time.Duration, holds func() error) error {
	t := time.NewTicker(every)
	defer t.Stop()
	var reason error
	for {
		err := holds()
		if err == nil {
			return nil
		}
		if reason == nil || ctx.Err() == nil { // else err says only that the time is up
			reason = err
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return reason
		}
	}
}
