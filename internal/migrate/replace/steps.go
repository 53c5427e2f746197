package replace

import (
	"context"
	"fmt"
	"io"
	"time"

	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// step is one stage of a long procedure whose progress is shown to the operator.
type step struct {
	name string
	run  func(ctx context.Context) (result string, err error)
}

// progressInterval is how often a long step prints its progress.
const progressInterval = 3 * time.Second

// runSteps executes steps in order and prints a line for each, with more for their progress.
func runSteps(ctx context.Context, w io.Writer, steps []step) error {
	width := 0
	for _, s := range steps {
		width = max(width, len(s.name))
	}
	for i, s := range steps {
		title := fmt.Sprintf("[%d/%d] %-*s  ", i+1, len(steps), width, s.name)
		fmt.Fprint(w, title)
		start, reported := time.Now(), false
		result, err := s.run(progress.Sample(ctx, progressInterval, func(status progress.Status) {
			reported = true
			fmt.Fprintf(w, "\n      %v", status)
		}))
		if reported {
			fmt.Fprintf(w, "\n%*s", len(title), "")
		}
		if err != nil {
			fmt.Fprintln(w, "failed")
			return fmt.Errorf("%s: %w", s.name, err)
		}
		fmt.Fprintf(w, "%5.1f s  %s\n", time.Since(start).Seconds(), result)
	}
	return nil
}

// stallTimeout is how long work whose length depends on the data may make no progress. It is longer
// than the timeout of a request.
const stallTimeout = 45 * time.Second

// retryWhileProgressing calls try until it succeeds, or stalls.
func retryWhileProgressing(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := progress.WithTimeout(ctx, stallTimeout)
	defer cancel()
	return wake.Retry(ctx, time.Second, func() error { return try(ctx) })
}
