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
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

// BridgeHandover sees clients from a running Nactor to a Java that a bridge fills. The bridge's copies last as
// long as Nactor keeps the instances, and would hide what their clients do in Java meanwhile.
type BridgeHandover struct {
	// Local returns Nactor's ephemeral instances. Those without a client have their registered values.
	Local func(context.Context) (map[naming.Key][]*naming.Instance, error)
	// Expires says that Nactor checks heartbeats, so an instance that is gone may only have moved.
	Expires bool
	// Registered returns what applications have registered in Java, once all its nodes have it.
	Registered func(context.Context) (nacosclient.Registered, error)

	// Overrides returns Nactor's. CopyOverrides gives Java what Nactor lists now for some instances of one service.
	Overrides     func(context.Context) (Overrides, error)
	CopyOverrides func(context.Context, []InstanceKey) error

	WriteLocal, WriteJava func(ctx context.Context, method string, key naming.Key, in *naming.Instance) error
	// Beat sends Java a heartbeat, and reports whether it has the instance.
	Beat     func(context.Context, naming.Key, *naming.Instance) (bool, error)
	SendAway func(context.Context) error // ends Nactor's connections
	Warn     func(error)

	// Log has the new lines of the naming-server.log of all Java nodes. It may be nil.
	Log <-chan string
	// Input has a line once new connections go to Java. A read of it may outlast Run.
	Input *bufio.Reader
	Ready func() // asks for that line
	// Route stands in for that line if it does not come.
	Route func(context.Context) Route
}

// Route is where the load balancer sends new connections.
type Route int

// RouteUnknown also stands for a load balancer that uses both sides.
const (
	RouteUnknown Route = iota
	RouteToNactor
	RouteToJava
)

const (
	// switchTimeout is how long after the end of the input a load balancer may take to switch.
	switchTimeout = 10 * time.Second
	// switchLag is how much later it may switch for other machines.
	switchLag = 5 * time.Second
	// rerunLag replaces it if the load balancer had switched before Ready, which says nothing about the caller:
	// it may still be starting to send the log.
	rerunLag = 30 * time.Second
	// leaveTimeout is when Nactor has ended the connections that it has sent away. Some SDKs wait for that.
	leaveTimeout = 12 * time.Second

	parallelWrites = 8
)

// Run sends the clients away, and deregisters each instance once its client has arrived, deregistered it or stopped.
// It returns the number of the others, which expire by themselves.
func (b BridgeHandover) Run(ctx context.Context) (left int, err error) {
	before, err := b.Local(ctx)
	if err != nil {
		return 0, fmt.Errorf("read the instances: %w", err)
	}
	var ports network.Ports
	ports.Probe(ctx, hostPorts(before), false)
	writes := &writer{slots: make(chan struct{}, parallelWrites), warn: b.Warn}
	route := b.Route(ctx)
	inJava := b.prepareJava(ctx, writes, route, before)
	overrides := overrideCopier{BridgeHandover: b, arrived: inJava}
	if err := overrides.first(ctx, before); err != nil {
		return 0, err
	}
	earlier, _ := b.Registered(ctx)       // without it, the log goes by IP addresses
	b.keepAllOffline(ctx, writes, before) // that may have taken long
	b.Ready()
	deregistrations, stopReading := collectDeregistrations(b.Log)
	defer stopReading()
	if err := b.awaitSwitch(ctx, readLine(b.Input), writes, route, before); err != nil {
		return 0, err
	}
	b.Warn(b.SendAway(ctx))
	leaving, stop := context.WithTimeout(ctx, leaveTimeout)
	defer stop()
	saved, err := b.Local(ctx)
	if err != nil {
		b.Warn(fmt.Errorf("read the latest instances: %w", err))
		saved = before
	}
	b.repeatChanges(ctx, writes, before, saved, inJava)
	var repeating sync.WaitGroup
	var failed error
	repeating.Go(func() { failed = overrides.again(ctx, saved) })

	h := handover{saved: saved, earlier: earlier, replicated: true, deregistrations: deregistrations, ports: ports}
	h.registered = func(ctx context.Context) (nacosclient.Registered, error) {
		all, err := b.Registered(ctx)
		return overrides.withoutPending(all), err // a copy needs the instances that would end next
	}
	h.copies = &ephemeralCopies{held: maps.Clone(saved)}
	h.copies.publish = func(key naming.Key, rest []*naming.Instance) {
		for _, in := range withdrawn(h.copies.held[key], rest) {
			// A deregistration has no effect while the client is still connected.
			mayBeConnected := in.Client != nil && !h.back[registrant{key, clientID(in)}]
			repeating.Go(func() {
				for again := true; again; again = mayBeConnected && wake.Sleep(leaving, copyInterval) == nil {
					writes.start(key, in, func() error { return b.WriteLocal(ctx, http.MethodDelete, key, in) })
				}
			})
		}
	}
	// Nothing ends by time, because a client that has yet to arrive may have its own timeouts, or be connected again.
	wait, cancel := context.WithTimeout(ctx, naming.ConnectionGrace-time.Second)
	defer cancel()
	h.run(wait)
	repeating.Wait()
	writes.Wait()
	for _, instances := range h.copies.held {
		left += len(instances)
	}
	return left, failed
}

// withdrawn returns the instances whose clients have none left. Deregistering a part of a batch would end all of it.
func withdrawn(held, rest []*naming.Instance) []*naming.Instance {
	remaining := map[string]bool{}
	for _, in := range rest {
		remaining[clientID(in)] = true
	}
	return slices.DeleteFunc(slices.Clone(held), func(in *naming.Instance) bool { return remaining[clientID(in)] })
}

// prepareJava registers the offline 1.x instances, and returns those that have arrived already, as in a rerun.
func (b BridgeHandover) prepareJava(ctx context.Context, writes *writer, route Route, all map[naming.Key][]*naming.Instance) map[InstanceKey]bool {
	var mu sync.Mutex
	arrived := map[InstanceKey]bool{}
	eachByHeartbeat(all, func(key naming.Key, in *naming.Instance) {
		writes.start(key, in, func() error {
			known, err := b.keepOffline(ctx, key, in)
			if known && route == RouteToNactor { // from an earlier run, and perhaps outdated
				return b.WriteJava(ctx, http.MethodPost, key, in)
			}
			mu.Lock()
			arrived[InstanceKey{key, in.Addr(), true}] = known
			mu.Unlock()
			if known && !in.Enabled { // either side may have the later change
				b.Warn(fmt.Errorf("tell whether %s is still offline, because it has reached Nacos already: check it there", addressOf(key, in)))
			}
			return err
		})
	})
	writes.Wait()
	return arrived
}

// keepOffline registers an offline instance in Java, unless that knows it. Java would make its 1.x client
// register at the first heartbeat, and the SDK does that as online.
func (b BridgeHandover) keepOffline(ctx context.Context, key naming.Key, in *naming.Instance) (known bool, err error) {
	if known, err = b.Beat(ctx, key, in); err != nil || known || in.Enabled {
		return known, err
	}
	return false, b.WriteJava(ctx, http.MethodPost, key, in)
}

// awaitSwitch waits for the first line of the input, or for the route if the caller is gone. To give up after
// a switch would leave 1.x clients with connections to both sides, and a rerun could not tell which has their
// later change. Meanwhile it keeps the offline instances from expiring.
func (b BridgeHandover) awaitSwitch(ctx context.Context, firstLine <-chan error, writes *writer, initial Route, all map[naming.Key][]*naming.Instance) error {
	lag := switchLag
	if initial == RouteToJava {
		lag = rerunLag
	}
	var switched, giveUp <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-firstLine:
			if err == nil {
				return nil
			}
			giveUp = time.After(switchTimeout)
			if initial == RouteToJava {
				switched = time.After(switchLag)
			}
		case <-switched:
			return nil
		case <-giveUp:
			if switched == nil {
				return errors.New("standard input has ended before its first line, so the clients stay")
			}
		case <-time.After(copyInterval):
		}
		if switched == nil && b.Route(ctx) == RouteToJava {
			switched = time.After(lag)
		}
		b.keepAllOffline(ctx, writes, all)
	}
}

func (b BridgeHandover) keepAllOffline(ctx context.Context, writes *writer, all map[naming.Key][]*naming.Instance) {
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

// repeatChanges writes to Java what 1.x clients have changed in Nactor while they had connections to both.
func (b BridgeHandover) repeatChanges(ctx context.Context, writes *writer, before, after map[naming.Key][]*naming.Instance, inJava map[InstanceKey]bool) {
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
		if !b.Expires && !inJava[InstanceKey{key, in.Addr(), true}] && find(after, key, in) == nil {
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

// readLine returns the outcome of reading one.
func readLine(input *bufio.Reader) <-chan error {
	outcome := make(chan error, 1)
	go func() {
		_, err := input.ReadString('\n')
		outcome <- err
	}()
	return outcome
}

// collectDeregistrations reads a log until stop is called. soFar returns those in it.
func collectDeregistrations(log <-chan string) (soFar func() []deregistration, stop func()) {
	var mu sync.Mutex
	var all []deregistration
	stopped := make(chan struct{})
	go func() {
		for n := int64(1); ; n++ {
			select {
			case <-stopped:
				return
			case line := <-log:
				if d, found := parseDeregistration(line, n); found {
					mu.Lock()
					all = append(all, d)
					mu.Unlock()
				}
			}
		}
	}()
	return func() []deregistration {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clip(all)
	}, func() { stopped <- struct{}{} }
}
