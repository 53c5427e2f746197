package server

import (
	"context"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestShutdownDelay(t *testing.T) {
	const delay = 5 * time.Second
	for sig, want := range map[os.Signal]time.Duration{syscall.SIGTERM: delay, os.Interrupt: 0} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			var served time.Duration
			node := &fakeNode{stop: func(context.Context) error { served = time.Since(begun); return nil }}
			signals := make(chan os.Signal, 2)
			p := process{
				start:   func(context.Context) (runner, error) { return node, nil },
				ready:   func() { signals <- sig; signals <- sig },
				signals: signals, delay: delay, log: func(string) {},
			}
			if err := p.run(t.Context()); err != nil || served != want {
				t.Errorf("after %v it served for %v (%v), want %v", sig, served, err, want)
			}
			if want > 0 && !node.unreadyAt.Equal(begun) {
				t.Errorf("its probes failed at %v, want %v, when the delay began", node.unreadyAt, begun)
			}
		})
	}
}
