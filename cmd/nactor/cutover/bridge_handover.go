package cutover

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// BridgeHandover sees clients from a running Nactor to a Java that a bridge fills. The bridge's copies last as
// long as Nactor keeps the instances, and would hide what their clients do in Java meanwhile.
type BridgeHandover struct {
	// Local returns Nactor's ephemeral instances. Those without a client have their registered values.
	Local func(context.Context) (map[naming.Key][]*naming.Instance, error)
	// Expires says that Nactor checks heartbeats, so an instance that is gone may only have moved.
	Expires bool
	// Registered returns what applications have registered in Java.
	Registered func(context.Context) (nacosclient.Registered, error)

	WriteLocal, WriteJava func(ctx context.Context, method string, key naming.Key, in *naming.Instance) error
	// Beat sends Java a heartbeat, and reports whether it has the instance.
	Beat     func(context.Context, naming.Key, *naming.Instance) (bool, error)
	SendAway func(context.Context) error // ends Nactor's connections
	Warn     func(error)

	// Input has a line once new connections go to Java, and then the new lines of all its nodes' naming-server.log.
	// A read of it may outlast Run.
	Input *bufio.Reader
	Ready func() // asks for the first line
}

// Run sends the clients away, and deregisters each instance once its client has arrived, deregistered it or stopped.
// It returns the number of the others, which expire by themselves.
func (b BridgeHandover) Run(ctx context.Context) (left int, err error) {
	before, err := b.Local(ctx)
	if err != nil {
		return 0, fmt.Errorf("read the instances: %w", err)
	}
	listening := findListening(ctx, before)
	writes := &writer{slots: make(chan struct{}, 8), warn: b.Warn}
	var inJava sync.Map // the instances that had arrived before, as in a rerun
	eachByHeartbeat(before, func(key naming.Key, in *naming.Instance) {
		writes.start(key, in, func() error {
			known, err := b.keepOffline(ctx, key, in)
			inJava.Store(in, known)
			if known && !in.Enabled { // either side may have the later change
				b.Warn(fmt.Errorf("tell whether %s is still offline, because it has reached Nacos already: check it there", addressOf(key, in)))
			}
			return err
		})
	})
	writes.Wait()
	if err := b.awaitLine(ctx, writes, before); err != nil {
		return 0, err
	}
	deregistrations := followLog(b.Input)
	b.Warn(b.SendAway(ctx))
	saved, err := b.Local(ctx)
	if err != nil {
		b.Warn(fmt.Errorf("read the latest instances: %w", err))
		saved = before
	}
	b.repeatChanges(ctx, writes, before, saved, &inJava)

	h := handover{saved: saved, registered: b.Registered, deregistrations: deregistrations, listening: listening}
	h.copies = &ephemeralCopies{held: maps.Clone(saved)}
	h.copies.publish = func(key naming.Key, rest []*naming.Instance) {
		for _, in := range withdrawn(h.copies.held[key], rest) {
			writes.start(key, in, func() error { return b.WriteLocal(ctx, http.MethodDelete, key, in) })
		}
	}
	// Nothing ends by time, because a client that has yet to arrive may have its own timeouts, or be connected again.
	wait, cancel := context.WithTimeout(ctx, naming.ConnectionGrace-time.Second)
	defer cancel()
	h.run(wait)
	writes.Wait()
	for _, instances := range h.copies.held {
		left += len(instances)
	}
	return left, nil
}

// withdrawn returns the instances whose clients have none left. Deregistering a part of a batch would end all of it.
func withdrawn(held, rest []*naming.Instance) []*naming.Instance {
	remaining := map[string]bool{}
	for _, in := range rest {
		remaining[clientID(in)] = true
	}
	return slices.DeleteFunc(slices.Clone(held), func(in *naming.Instance) bool { return remaining[clientID(in)] })
}

// keepOffline registers an offline instance in Java, unless that knows it. Java would make its 1.x client
// register at the first heartbeat, and the SDK does that as online.
func (b BridgeHandover) keepOffline(ctx context.Context, key naming.Key, in *naming.Instance) (known bool, err error) {
	if known, err = b.Beat(ctx, key, in); err != nil || known || in.Enabled {
		return known, err
	}
	return false, b.WriteJava(ctx, http.MethodPost, key, in)
}

// awaitLine waits for the first line of the input. Meanwhile it keeps the offline instances from expiring.
func (b BridgeHandover) awaitLine(ctx context.Context, writes *writer, all map[naming.Key][]*naming.Instance) error {
	b.Ready()
	read := make(chan error, 1)
	go func() {
		_, err := b.Input.ReadString('\n')
		read <- err
	}()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-read:
			if err != nil {
				return errors.New("standard input has ended before its first line, so the clients stay")
			}
			return nil
		case <-time.After(copyInterval):
		}
		eachByHeartbeat(all, func(key naming.Key, in *naming.Instance) {
			if !in.Enabled {
				writes.start(key, in, func() error {
					_, err := b.keepOffline(ctx, key, in)
					return err
				})
			}
		})
		writes.Wait()
	}
}

// repeatChanges writes to Java what 1.x clients have changed in Nactor while they had connections to both.
func (b BridgeHandover) repeatChanges(ctx context.Context, writes *writer, before, after map[naming.Key][]*naming.Instance, inJava *sync.Map) {
	find := func(all map[naming.Key][]*naming.Instance, key naming.Key, in *naming.Instance) *naming.Instance {
		at := slices.IndexFunc(all[key], func(o *naming.Instance) bool { return o.Client == nil && o.Addr() == in.Addr() })
		if at < 0 {
			return nil
		}
		return all[key][at]
	}
	eachByHeartbeat(after, func(key naming.Key, in *naming.Instance) {
		if old := find(before, key, in); old == nil || !old.SameAttributes(in) {
			writes.start(key, in, func() error { return b.WriteJava(ctx, http.MethodPost, key, in) })
		}
	})
	eachByHeartbeat(before, func(key naming.Key, in *naming.Instance) {
		if arrived, _ := inJava.Load(in); !b.Expires && arrived != true && find(after, key, in) == nil {
			writes.start(key, in, func() error { return b.WriteJava(ctx, http.MethodDelete, key, in) })
		}
	})
	writes.Wait()
}

func eachByHeartbeat(all map[naming.Key][]*naming.Instance, f func(naming.Key, *naming.Instance)) {
	for key, instances := range all {
		for _, in := range instances {
			if in.Client == nil {
				f(key, in)
			}
		}
	}
}

// writer writes a few instances at a time.
type writer struct {
	sync.WaitGroup
	slots chan struct{}
	warn  func(error)
}

// start does not block.
func (w *writer) start(key naming.Key, in *naming.Instance, write func() error) {
	w.Go(func() {
		w.slots <- struct{}{}
		defer func() { <-w.slots }()
		if err := write(); err != nil {
			w.warn(fmt.Errorf("write %s: %w", addressOf(key, in), err))
		}
	})
}

// followLog reads a log until it ends, and returns a function for the deregistrations so far.
func followLog(lines *bufio.Reader) func() []deregistration {
	var mu sync.Mutex
	var all []deregistration
	go func() {
		for n := int64(1); ; n++ {
			line, err := lines.ReadString('\n')
			if err != nil {
				return
			}
			if d, found := parseDeregistration(line, n); found {
				mu.Lock()
				all = append(all, d)
				mu.Unlock()
			}
		}
	}()
	return func() []deregistration {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clip(all)
	}
}
