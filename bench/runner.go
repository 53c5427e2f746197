package bench

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"time"
)

// runner runs the scenarios of one benchmark and prints the results.
type runner struct {
	Options
	servers       []target // empty if the benchmark starts its own clusters
	fleet         Fleet
	out, progress io.Writer
	failed        int64
	firstErr      error
}

// maxPrebuilt limits how many requests are built before a measurement.
const maxPrebuilt = 20_000

// registerAll registers the whole fleet on a server.
func (t *runner) registerAll(ctx context.Context, addr string) error {
	o, err := Load{
		Addr: addr, Connections: t.Connections, Count: t.fleet.Size(), Request: t.fleet.Register,
		Progress: func(done int64, elapsed time.Duration) {
			fmt.Fprintf(t.progress, "\rregistered %d of %d, %.0f/s ", done, t.fleet.Size(), float64(done)/elapsed.Seconds())
		},
	}.Run(ctx)
	fmt.Fprintf(t.progress, "\r\033[K")
	if err == nil && o.Errors == o.Requests {
		err = o.FirstError // not a Nacos-compatible server, or it denies access
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(t.out, "registered %d services × %d instances in %v\n", t.Services, t.Instances, o.Elapsed.Round(time.Millisecond))
	t.count(o)
	return nil
}

// publishAll publishes the benchmark's configs.
func (t *runner) publishAll(ctx context.Context, addr string) error {
	o, err := Load{Addr: addr, Connections: t.Connections, Count: configsPublished, Request: t.publish}.Run(ctx)
	t.count(o)
	return err
}

func (t *runner) count(o Outcome) {
	t.failed += o.Errors
	if t.firstErr == nil {
		t.firstErr = o.FirstError
	}
}

// roundMarker is the placeholder for the round number in requests that must create something new.
const roundMarker = "turn000"

// stampRound overwrites the round number in requests in place.
func stampRound(requests [][]byte, round int) {
	for _, r := range requests {
		for rest := r; ; {
			i := bytes.Index(rest, []byte(roundMarker[:4]))
			if i < 0 {
				break
			}
			copy(rest[i:], fmt.Sprintf("turn%03d", round+1))
			rest = rest[i+len(roundMarker):]
		}
	}
}

// formatQuartiles formats the median with the lower and upper quartiles.
func formatQuartiles(v []float64, digits int) string {
	v = slices.Sorted(slices.Values(v))
	return fmt.Sprintf("%.*f (%.*f–%.*f)", digits, median(v), digits, v[(len(v)-1)/4], digits, v[len(v)-1-(len(v)-1)/4])
}

// median returns the middle value, or the mean of the two middle values.
func median(v []float64) float64 {
	v = slices.Sorted(slices.Values(v))
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}
