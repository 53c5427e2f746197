package nacosclient

import (
	"context"
	"iter"
	"sync"
)

// inOrder calls do for each element, at most so many at a time, and yields the results in the order of
// the elements. It ends with the first error, and returns when the last call has.
func inOrder[In, Out any](ctx context.Context, most int, in iter.Seq[In], do func(context.Context, In) (Out, error)) iter.Seq2[Out, error] {
	type result struct {
		out Out
		err error
	}
	return func(yield func(Out, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		var results []chan result // the oldest first
		next := func() bool {
			r := <-results[0]
			results = results[1:]
			return yield(r.out, r.err) && r.err == nil
		}
		for x := range in {
			if len(results) == most && !next() {
				return
			}
			one := make(chan result, 1)
			results = append(results, one)
			running.Go(func() {
				out, err := do(ctx, x)
				one <- result{out, err}
			})
		}
		for len(results) > 0 {
			if !next() {
				return
			}
		}
	}
}
