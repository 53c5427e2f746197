package server

import (
	"context"
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"nactor/cmd/nactor/exit"
)

type fakeNode struct {
	unreadyAt time.Time
	done      chan struct{}
	err       error
	stops     int
	stop      func(ctx context.Context) error
}

func (n *fakeNode) Stop(ctx context.Context) error {
	n.stops++
	if n.stop != nil {
		return n.stop(ctx)
	}
	return nil
}
func (n *fakeNode) FailReadiness()        { n.unreadyAt = time.Now() }
func (n *fakeNode) ProbeClients()         {}
func (n *fakeNode) Done() <-chan struct{} { return n.done }
func (n *fakeNode) Err() error            { return n.err }

// scenario holds the inputs and results of a process run in virtual time.
type scenario struct {
	node    *fakeNode
	signals chan os.Signal
	logged  []string
	ready   bool
	err     error
	took    time.Duration
}

func runScenario(t *testing.T, s *scenario, start func(context.Context) (runner, error), script func()) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s.node.done = make(chan struct{})
		s.signals = make(chan os.Signal, 2)
		if start == nil {
			start = func(context.Context) (runner, error) { return s.node, nil }
		}
		p := process{
			start:   start,
			signals: s.signals,
			ready:   func() { s.ready = true },
			log:     func(text string) { s.logged = append(s.logged, text) },
		}
		go func() {
			synctest.Wait()
			script()
		}()
		begin := time.Now()
		s.err = p.run(t.Context())
		s.took = time.Since(begin)
		<-time.After(2 * time.Hour) // virtual time: lets the remaining goroutines finish
	})
}

func TestGracefulStop(t *testing.T) {
	s := &scenario{node: &fakeNode{}}
	runScenario(t, s, nil, func() { s.signals <- syscall.SIGTERM })
	if s.err != nil || !s.ready || s.node.stops != 1 {
		t.Errorf("%+v", s)
	}
	if got := strings.Join(s.logged, "; "); got != "Nacos received SIGTERM, stopping; Nacos stopped" {
		t.Error(got)
	}
}

// Only a second Ctrl+C aborts the shutdown. Service managers and timeout(1) send a signal twice.
func TestSecondSignal(t *testing.T) {
	for _, tt := range []struct {
		name          string
		first, second syscall.Signal
		pause, took   time.Duration
		err           error
	}{
		{"Ctrl+C twice", syscall.SIGINT, syscall.SIGINT, duplicateSignalWindow, duplicateSignalWindow, errForcedStop},
		{"Ctrl+C after SIGTERM", syscall.SIGTERM, syscall.SIGINT, duplicateSignalWindow, duplicateSignalWindow, errForcedStop},
		{"SIGTERM twice", syscall.SIGTERM, syscall.SIGTERM, time.Second, 10 * time.Second, nil},
		{"a SIGINT that is forwarded twice", syscall.SIGINT, syscall.SIGINT, 0, 10 * time.Second, nil},
	} {
		s := &scenario{node: &fakeNode{stop: func(context.Context) error { time.Sleep(10 * time.Second); return nil }}}
		runScenario(t, s, nil, func() { s.signals <- tt.first; time.Sleep(tt.pause); s.signals <- tt.second })
		if !errors.Is(s.err, tt.err) || s.took != tt.took || (exit.Code(s.err) == exit.OK) != (tt.err == nil) {
			t.Errorf("%s: %v after %v", tt.name, s.err, s.took)
		}
	}
}

func TestStopIsBounded(t *testing.T) {
	s := &scenario{node: &fakeNode{stop: func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }}}
	runScenario(t, s, nil, func() { s.signals <- syscall.SIGTERM })
	if !errors.Is(s.err, context.DeadlineExceeded) || s.took != stopTimeout || exit.Code(s.err) != exit.Failure {
		t.Error(s.err, s.took)
	}
}

func TestNodeFails(t *testing.T) {
	s := &scenario{node: &fakeNode{err: errors.New("fsync: input/output error")}}
	runScenario(t, s, nil, func() { close(s.node.done) })
	if exit.Code(s.err) != exit.Storage || !strings.Contains(s.err.Error(), "fsync") || s.node.stops != 0 {
		t.Error(s.err, s.node.stops)
	}
}

func TestNodeFailsWithoutError(t *testing.T) {
	s := &scenario{node: &fakeNode{}}
	runScenario(t, s, nil, func() { close(s.node.done) })
	if exit.Code(s.err) != exit.Storage || s.err.Error() == "" {
		t.Error(s.err)
	}
}

func TestStartFails(t *testing.T) {
	s := &scenario{node: &fakeNode{}}
	runScenario(t, s, func(context.Context) (runner, error) { return nil, syscall.EADDRINUSE }, func() {})
	if exit.Code(s.err) != exit.Bind || s.ready {
		t.Error(s.err, s.ready)
	}
}

func TestSignalWhileStarting(t *testing.T) {
	s := &scenario{node: &fakeNode{}}
	runScenario(t, s, func(ctx context.Context) (runner, error) { <-ctx.Done(); return nil, ctx.Err() },
		func() { s.signals <- syscall.SIGTERM })
	if s.err != nil || s.ready {
		t.Error("a canceled start should be a clean stop:", s.err, s.ready)
	}

	s = &scenario{node: &fakeNode{}} // a start that ignores cancellation
	runScenario(t, s, func(context.Context) (runner, error) { <-time.After(time.Second); return s.node, nil },
		func() { s.signals <- syscall.SIGTERM })
	if s.err != nil || s.node.stops != 1 || s.ready {
		t.Error("the node that started anyway was not stopped:", s.err, s.node.stops, s.ready)
	}

	for second, took := range map[syscall.Signal]time.Duration{syscall.SIGINT: duplicateSignalWindow, syscall.SIGTERM: stopTimeout} {
		s = &scenario{node: &fakeNode{}}
		runScenario(t, s, func(context.Context) (runner, error) { <-time.After(time.Hour); return nil, errors.New("late") },
			func() { s.signals <- syscall.SIGTERM; time.Sleep(duplicateSignalWindow); s.signals <- second })
		if exit.Code(s.err) != exit.Failure || s.took != took {
			t.Errorf("%v: a hung start was abandoned after %v: %v", second, s.took, s.err)
		}
	}
}
