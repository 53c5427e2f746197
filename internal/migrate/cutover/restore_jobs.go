package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// request is a request to Java, which can be repeated.
type request func(context.Context) error

// job is a sequence of steps. The requests of a step are sent at the same time, each until it succeeds.
type job struct {
	name  string
	setUp request     // see [job.addExpiring]; nil until that step has succeeded
	steps [][]request // those that are left
	err   error       // of the last failed request
}

// fail records an error, unless that of a canceled request would hide the cause.
func (j *job) fail(ctx context.Context, err error) error {
	if j.err == nil || ctx.Err() == nil {
		j.err = err
	}
	return err
}

// addExpiring appends a step whose effect expires, so each later attempt of the job begins with it again.
func (j *job) addExpiring(send request) {
	j.add(func(ctx context.Context) error {
		err := send(ctx)
		if err == nil {
			j.setUp = send
		}
		return err
	})
}

// add appends a step.
func (j *job) add(step ...request) {
	if len(step) > 0 {
		j.steps = append(j.steps, step)
	}
}

const (
	restoreConcurrency = 16 // of jobs, and of requests
	restoreRetry       = 250 * time.Millisecond
	restoreStall       = time.Minute // without progress; it covers the start of the other Java nodes
	maxReported        = 10

	// restorePatience is how long a job repeats a request before it makes room for the other jobs. Most
	// failures end within a second, when an earlier write has reached another Java node.
	restorePatience = 5 * time.Second
)

// completeJobs retries jobs for as long as any request succeeds.
func completeJobs(ctx context.Context, jobs []*job) error {
	ctx, cancel := progress.WithTimeout(ctx, restoreStall)
	defer cancel()
	s := sender{inFlight: semaphore.NewWeighted(restoreConcurrency)}
	for _, j := range jobs {
		s.total += len(slices.Concat(j.steps...))
	}
	_ = wake.Retry(ctx, restoreRetry, func() error { // each job keeps its error
		var group errgroup.Group
		group.SetLimit(restoreConcurrency)
		for _, j := range jobs {
			group.Go(func() error { return s.run(ctx, j) })
		}
		return group.Wait()
	})
	jobs = slices.DeleteFunc(jobs, func(j *job) bool { return len(j.steps) == 0 })
	if len(jobs) == 0 {
		return nil
	}
	errs := []error{fmt.Errorf("%d services or switches could not be written", len(jobs))}
	for _, j := range jobs[:min(len(jobs), maxReported)] {
		errs = append(errs, fmt.Errorf("%s: %w", j.name, j.err))
	}
	return errors.Join(errs...)
}

// sender limits and counts the requests of all jobs.
type sender struct {
	inFlight *semaphore.Weighted
	done     atomic.Int64
	total    int
}

// run runs a job up to a step that fails, of which it leaves the requests that have not succeeded.
func (s *sender) run(ctx context.Context, j *job) error {
	if j.setUp != nil && len(j.steps) > 0 {
		if err := s.send(ctx, j.setUp); err != nil {
			return j.fail(ctx, err)
		}
	}
	for ; len(j.steps) > 0; j.steps = j.steps[1:] {
		var group errgroup.Group
		group.SetLimit(restoreConcurrency)
		var failures atomic.Int32
		for i, send := range j.steps[0] {
			if failures.Load() >= restoreConcurrency {
				break
			}
			group.Go(func() error {
				if err := s.send(ctx, send); err != nil {
					failures.Add(1)
					return err
				}
				j.steps[0][i] = nil
				progress.Report(ctx, "writing to Java", int(s.done.Add(1)), s.total)
				return nil
			})
		}
		if err := group.Wait(); err != nil {
			j.steps[0] = slices.DeleteFunc(j.steps[0], func(r request) bool { return r == nil })
			return j.fail(ctx, err)
		}
	}
	return nil
}

func (s *sender) send(ctx context.Context, send request) error {
	patience, cancel := context.WithTimeout(ctx, restorePatience)
	defer cancel()
	return wake.Retry(patience, restoreRetry, func() error {
		if err := s.inFlight.Acquire(ctx, 1); err != nil {
			return context.Cause(ctx)
		}
		defer s.inFlight.Release(1)
		return send(ctx)
	})
}
