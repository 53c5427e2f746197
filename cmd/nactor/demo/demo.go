// Package demo is "nactor demo": it takes a local cluster through the upgrade from 1.x to 2.0,
// under a load that checks every response. steps.go has the story.
package demo

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"nactor/internal/localcluster"
)

// Options are the settings of a demo.
type Options struct {
	Binary string // nactor
	Step   bool   // wait for a line from In between the steps, and for cancellation at the end
	In     io.Reader
	Out    io.Writer
}

// demo is a running demo.
type demo struct {
	Options
	cancel     context.CancelCauseFunc
	cluster    *localcluster.Cluster
	load       *load
	stopLoad   func()
	enter      <-chan struct{} // lines from In
	logOffsets []int           // size of each node's log when the current step began
}

// Run runs the demo, and removes its processes and files however it ends. It returns an error if a
// step fails, a response was wrong, or ctx ends before the last step does.
func Run(ctx context.Context, o Options) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	addrs, lock, err := reserveAddresses()
	if err != nil {
		return err
	}
	defer lock.Close()
	dir, err := os.MkdirTemp("", "nactor-demo-")
	if err != nil {
		return fmt.Errorf("create a temporary directory: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	cluster, err := localcluster.New(o.Binary, dir, addrs)
	if err != nil {
		return err
	}
	defer cluster.Kill()
	// Environment variables are settings too, and may name a real database or cluster.
	cluster.Env = []string{}

	d := &demo{Options: o, cancel: cancel, cluster: cluster, load: newLoad(addrs), stopLoad: func() {}}
	defer func() { d.stopLoad() }()
	if o.Step {
		d.enter = lines(ctx, o.In)
	}
	err = d.runSteps(ctx)
	if ctx.Err() != nil {
		return fmt.Errorf("the demo was stopped: %w", context.Cause(ctx))
	}
	if err != nil {
		return errors.Join(err, d.load.snapshot().err())
	}
	return d.finish(ctx)
}

func (d *demo) runSteps(ctx context.Context) error {
	d.printf("%s", introduction)
	for i, s := range steps {
		if i > 0 {
			d.pause(ctx)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		d.printf("\n[%d/%d] %s\n\n", i+1, len(steps), s.title)
		d.markLogs()
		if err := s.run(d, ctx); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// startLoad runs the load until stopLoad is called.
func (d *demo) startLoad(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { d.load.run(ctx) })
	d.stopLoad = func() {
		cancel()
		running.Wait()
	}
}

// finish prints the counts, and returns an error if a response was wrong.
func (d *demo) finish(ctx context.Context) error {
	counts := d.load.snapshot()
	d.printf("\n%s\n", counts)
	if d.Step {
		d.printf("\nThe cluster keeps running: %s\nPress Ctrl+C to stop it and delete its files.\n", d.consoleURL())
		<-ctx.Done()
	}
	return counts.err()
}

// readingTime is the pause between two steps.
const readingTime = 6 * time.Second

// pause gives the user time to read.
func (d *demo) pause(ctx context.Context) {
	var timeout <-chan time.Time
	if d.Step {
		d.printf("\nPress Enter to continue. ")
	} else {
		timeout = time.After(readingTime)
	}
	select {
	case <-d.enter:
	case <-timeout:
	case <-ctx.Done():
	}
}

// lines returns a channel that receives once per line of r, and is closed at its end. A read from a
// terminal cannot be canceled, so the goroutine may last until the process exits.
func lines(ctx context.Context, r io.Reader) <-chan struct{} {
	c := make(chan struct{})
	go func() {
		defer close(c)
		for s := bufio.NewScanner(r); s.Scan(); {
			select {
			case c <- struct{}{}:
			case <-ctx.Done():
				return
			}
		}
	}()
	return c
}

// printf writes to Out, and stops the demo once nobody reads that.
func (d *demo) printf(format string, args ...any) {
	_, err := fmt.Fprintf(d.Out, format, args...)
	if err != nil {
		d.cancel(err)
	}
}

// say prints text as part of a step.
func (d *demo) say(format string, args ...any) {
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		d.printf("%s\n", strings.TrimRight("  "+line, " "))
	}
}
