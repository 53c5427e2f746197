package progress

import (
	"context"
	"fmt"
	"io"
	"time"
)

// Step is one stage of a long procedure whose progress is shown to the operator.
type Step struct {
	Name string
	Run  func(ctx context.Context) (result string, err error)
}

// PrintInterval is how often a long step prints its progress.
const PrintInterval = 3 * time.Second

// RunSteps executes steps in order and prints a line for each, with more for their progress.
func RunSteps(ctx context.Context, w io.Writer, steps []Step) error {
	width := 0
	for _, s := range steps {
		width = max(width, len(s.Name))
	}
	for i, s := range steps {
		title := fmt.Sprintf("[%d/%d] %-*s  ", i+1, len(steps), width, s.Name)
		fmt.Fprint(w, title)
		start, reported := time.Now(), false
		result, err := s.Run(Sample(ctx, PrintInterval, func(status Status) {
			reported = true
			fmt.Fprintf(w, "\n      %v", status)
		}))
		if reported {
			fmt.Fprintf(w, "\n%*s", len(title), "")
		}
		if err != nil {
			fmt.Fprintln(w, "failed")
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		fmt.Fprintf(w, "%5.1f s  %s\n", time.Since(start).Seconds(), result)
	}
	return nil
}
