package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"nactor/cmd/nactor/exit"
)

// stopTimeout limits a graceful shutdown.
const stopTimeout = 30 * time.Second

// duplicateSignalWindow is the time within which a second signal counts as a duplicate of the
// first. A parent that forwards a signal to a process often sends it to the process group too.
const duplicateSignalWindow = 100 * time.Millisecond

// runner is a started node.
type runner interface {
	FailReadiness()
	ProbeClients()
	Stop(ctx context.Context) error
	Done() <-chan struct{} // closed when the node has failed
	Err() error            // the cause of the failure
}

// process starts a node, waits until it fails or a signal arrives, and stops it.
type process struct {
	start   func(ctx context.Context) (runner, error)
	signals <-chan os.Signal
	probes  <-chan os.Signal // each makes a ready node probe its clients
	ready   func()           // called when the node is ready
	log     func(text string)
	delay   time.Duration // between SIGTERM and the shutdown

	node       runner    // set once the node is ready
	signaledAt time.Time // when the first signal arrived
}

// errForcedStop exits the process without waiting for the shutdown.
var errForcedStop = errors.New("shutdown aborted by a second Ctrl+C")

// forcesStop reports whether a further signal aborts the graceful shutdown. Only Ctrl+C does,
// because service managers and timeout(1) routinely send SIGTERM twice.
func (p *process) forcesStop(sig os.Signal) bool {
	return sig == os.Interrupt && time.Since(p.signaledAt) >= duplicateSignalWindow
}

func (p *process) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type started struct {
		node runner
		err  error
	}
	result := make(chan started, 1)
	go func() {
		node, err := p.start(ctx)
		result <- started{node, err}
	}()

	var node runner
	stopping := false
	var timeout <-chan time.Time
	for node == nil {
		select {
		case s := <-result:
			if s.err != nil {
				if stopping && errors.Is(s.err, context.Canceled) {
					return nil
				}
				return s.err
			}
			node = s.node
		case sig := <-p.signals:
			if stopping {
				if p.forcesStop(sig) {
					return errForcedStop
				}
				continue
			}
			stopping, p.signaledAt, timeout = true, time.Now(), time.After(stopTimeout)
			p.log(fmt.Sprintf("Nacos received %s while starting, stopping", signalName(sig)))
			cancel()
		case <-timeout:
			return fmt.Errorf("startup did not stop within %v of the signal", stopTimeout)
		}
	}
	p.node = node
	if !stopping {
		p.ready()
	}
	for !stopping {
		select {
		case <-node.Done():
			err := exitReason(node)
			if exit.IsDataError(err) {
				return err
			}
			return exit.With(exit.Storage, err)
		case <-p.probes:
			node.ProbeClients()
		case sig := <-p.signals:
			stopping, p.signaledAt = true, time.Now()
			p.log(fmt.Sprintf("Nacos received %s, stopping", signalName(sig)))
			if sig == syscall.SIGTERM && p.delay > 0 {
				node.FailReadiness()
				p.linger(node)
			}
		}
	}
	return p.stop(node)
}

// linger lets the node serve the requests that are still routed to it. Ctrl+C cuts that short.
func (p *process) linger(node runner) {
	over := time.After(p.delay)
	for {
		select {
		case <-over:
			return
		case <-node.Done():
			return
		case sig := <-p.signals:
			if p.forcesStop(sig) {
				return
			}
		}
	}
}

func exitReason(node runner) error {
	if err := node.Err(); err != nil {
		return err
	}
	return errors.New("the node stopped unexpectedly without an error")
}

// stop shuts the node down gracefully, unless a second Ctrl+C aborts that.
func (p *process) stop(node runner) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	stopped := make(chan error, 1)
	go func() { stopped <- node.Stop(ctx) }()
	overdue := time.After(stopTimeout + time.Second) // a write to a hanging disk ignores ctx
	for {
		select {
		case <-overdue:
			return fmt.Errorf("the shutdown did not finish within %v: check the disk of the data directory", stopTimeout)
		case err := <-stopped:
			if err == nil {
				p.log("Nacos stopped")
			}
			return err
		case sig := <-p.signals:
			if p.forcesStop(sig) {
				return errForcedStop
			}
		}
	}
}

// stopSignals subscribes to the shutdown signals. SIGINT stays ignored if the process was started
// with it ignored, as a script's background jobs are.
func stopSignals() (<-chan os.Signal, func()) {
	c := make(chan os.Signal, 2)
	signal.Notify(c, syscall.SIGTERM)
	if !signal.Ignored(os.Interrupt) {
		signal.Notify(c, os.Interrupt)
	}
	return c, func() { signal.Stop(c) }
}
