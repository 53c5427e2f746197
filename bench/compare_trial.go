package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"nactor/internal/sys/wake"
)

const (
	// settleStep is the time between two samples after the rounds. It spans a node's frequent timers.
	settleStep = time.Second
	// shortSettle is the time for deferred work after requests that create nothing to passivate.
	shortSettle = 5 * settleStep
)

// contender is a side that runs in a trial.
type contender struct {
	target
	success   string
	generator *generator
	account   cpuAccount
}

// trial starts all sides of a row, measures them in turns, and stops them. It returns their costs.
// Each start has another side go first.
func (o *comparison) trial(ctx context.Context, t *costTable, start int) (_ []cost, err error) {
	home, err := os.MkdirTemp("", "nactor-bench-")
	if err != nil {
		return nil, fmt.Errorf("create home directories for the servers: %w", err)
	}
	defer os.RemoveAll(home)
	c := o.scenario(t.row)
	all := make([]*contender, len(t.sides))
	for n := range all {
		i := (n + start) % len(all)
		s, stop, startErr := o.start(ctx, t.sides[i], c, t.nodes, filepath.Join(home, fmt.Sprint(i)))
		if startErr != nil {
			return nil, fmt.Errorf("start %s: %w", t.sides[i].name, startErr)
		}
		defer func() { err = errors.Join(err, stop()) }()
		all[i] = s
	}
	err = o.alone(ctx, func() error {
		return inTurns(all, start, func(s *contender) error { return o.populate(ctx, c, s) })
	})
	if err != nil {
		return nil, err
	}
	if err := wake.Sleep(ctx, min(o.settle, settleStep)); err != nil { // the setup's deferred work must not count
		return nil, context.Cause(ctx)
	}
	if err := o.alone(ctx, func() error { return o.alternate(ctx, c, all, start) }); err != nil {
		return nil, err
	}
	return o.settleAccounts(ctx, c, all)
}

// start starts a side, or opens a workspace on it if it is running.
func (o *comparison) start(ctx context.Context, from side, c scenario, nodes int, home string) (_ *contender, stop func() error, _ error) {
	s := &contender{success: c.success}
	kill := func() {}
	switch {
	case from.given != nil:
		s.target = *from.given
		if err := s.enter(ctx, o.Options, io.Discard, o.progress); err != nil {
			return nil, nil, err
		}
	case from.binary != "" && nodes > 1:
		g, err := startCluster(ctx, from.binary, home)
		if err != nil {
			return nil, nil, err
		}
		s.target, kill = g.target(), g.Kill
	case from.binary != "":
		p, err := startServer(ctx, from.binary, home)
		if err != nil {
			return nil, nil, err
		}
		s.target, kill = target{addrs: []string{p.Addr}, pids: []int{p.Pid()}}, func() { p.Kill() }
	default:
		p, err := startBare(ctx, c.protocol, usualResponseSize(c), o.Connections)
		if err != nil {
			return nil, nil, err
		}
		s.target, s.success, kill = target{addrs: []string{p.Addr}, pids: []int{p.Pid()}}, "", func() { p.Kill() }
	}
	s.name = from.name
	return s, func() error {
		if s.generator != nil {
			s.generator.close()
		}
		kill()
		return s.workspace.close(ctx)
	}, nil
}

// usualResponseSize returns about how many bytes Nacos responds with in a row of the comparison.
func usualResponseSize(c scenario) int {
	switch c.success {
	case grpcSuccess:
		return 130
	case "ok":
		return 2
	}
	return 63
}

// alone runs f while no other trial sends requests.
func (o *comparison) alone(ctx context.Context, f func() error) error {
	select {
	case o.load <- struct{}{}:
		defer func() { <-o.load }()
		return f()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// inTurns calls f for each contender, beginning with the given one, until it fails.
func inTurns(all []*contender, first int, f func(*contender) error) error {
	for n := range all {
		s := all[(first+n)%len(all)]
		if err := f(s); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

// populate registers the instances that a scenario needs.
func (o *comparison) populate(ctx context.Context, c scenario, s *contender) error {
	if c.needs != instanceData {
		return nil
	}
	g, err := newGenerator(ctx, overHTTP{}, s.addrs[:1], o.Connections)
	if err != nil {
		return err
	}
	defer g.close()
	c.claim(s.target, 0, c.fleet.Size())
	return g.runAll(ctx, workload{requests: build(c.fleet.Size(), s.authorized(overHTTP{}, s.place(c.fleet).Register)), once: true})
}

// alternate connects to the contenders, opens their accounts, and sends the rounds.
func (o *comparison) alternate(ctx context.Context, c scenario, all []*contender, first int) error {
	send := func(s *contender, from, count int) (Outcome, time.Duration, error) {
		request := c.requestsTo(s.target)
		w := workload{requests: build(count, func(i int) []byte { return request(from + i) }), success: s.success, once: true, rate: o.rate}
		c.claim(s.target, 0, from+count)
		before := s.cpuTime()
		result, err := s.generator.run(ctx, w)
		return result, s.cpuTime() - before, firstError(err, result.FirstError)
	}
	err := inTurns(all, first, func(s *contender) error {
		g, err := newGenerator(ctx, c.protocol, s.addrs[:1], o.Connections)
		if err != nil {
			return err
		}
		s.generator = g
		if c.primed {
			_, _, err = send(s, 0, c.fleet.Size())
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, s := range all {
		s.account.opened = s.sampleCPU()
	}
	for round := range o.Rounds {
		err := inTurns(all, first+round, func(s *contender) error {
			result, used, err := send(s, round*o.requests, o.requests)
			s.account.addRound(result.Requests, result.Elapsed, used)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// settleAccounts waits for the contenders' deferred work, and returns their costs.
func (o *comparison) settleAccounts(ctx context.Context, c scenario, all []*contender) ([]cost, error) {
	settle := o.settle
	if !c.creates {
		settle = min(settle, shortSettle)
	}
	steps := max(3, settle/settleStep)
	costs, errs := make([]cost, len(all)), make([]error, len(all))
	var group sync.WaitGroup
	for i, s := range all {
		group.Go(func() {
			var err error
			samples := []cpuSample{s.sampleCPU()}
			for n := steps; n > 0 && err == nil; n-- {
				err = s.rest(ctx, settle/steps)
				samples = append(samples, s.sampleCPU())
			}
			costs[i] = s.account.close(samples)
			switch {
			case !s.running():
				errs[i] = fmt.Errorf("a process of %s has exited", s.name)
			case err != nil:
				errs[i] = fmt.Errorf("%s: %w", s.name, err)
			case costs[i].cpu == 0:
				errs[i] = fmt.Errorf("%s has used no CPU time: correct its --pid", s.name)
			}
		})
	}
	group.Wait()
	return costs, firstError(errs...)
}

// rest sends no requests for a time. 2.x clients keep responding to the server's probes, because
// their instances would be deregistered otherwise.
func (s *contender) rest(ctx context.Context, d time.Duration) error {
	if _, grpc := s.generator.protocol.(overGRPC); grpc {
		end := time.Now().Add(d)
		return s.generator.serve(ctx, func() bool { return time.Now().After(end) })
	}
	_ = wake.Sleep(ctx, d)
	return context.Cause(ctx)
}
