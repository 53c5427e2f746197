package handover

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

	"nactor/internal/migrate/copies"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// source is the Nactor cluster that the clients leave.
type source interface {
	// Instances returns the ephemeral instances. Those without a client have their registered values.
	Instances(context.Context) (map[naming.Key][]*naming.Instance, error)
	Overrides(context.Context) (Overrides, error)
	// Overridden returns some instances of one service, with the values that reproduce their overrides in Java.
	Overridden(context.Context, []InstanceKey) ([]*naming.Instance, error)
	WriteInstance(ctx context.Context, method string, key naming.Key, in *naming.Instance) error
	// SendAway ends the client connections of all nodes that are up.
	SendAway(context.Context) error
	Route(context.Context) Route
}

// destination is the Java cluster at which they arrive.
type destination interface {
	// Registered returns what applications have registered, once all nodes have it.
	Registered(context.Context) (nacosclient.Registered, error)
	// Beat sends a heartbeat, and reports whether Java has the instance.
	Beat(context.Context, naming.Key, *naming.Instance) (bool, error)
	WriteInstance(ctx context.Context, method string, key naming.Key, in *naming.Instance) error
}

// handover is one run of the command.
type handover struct {
	Options
	nactor source
	java   destination
	// expires says that Nactor checks heartbeats, so an instance that is gone may only have moved.
	expires bool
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

	retryInterval = time.Second
)

// run sends the clients away, and deregisters each instance once its client has arrived, deregistered it or stopped.
// It returns the number of the others, which expire by themselves.
func (h handover) run(ctx context.Context) (left int, err error) {
	before, err := h.nactor.Instances(ctx)
	if err != nil {
		return 0, fmt.Errorf("read the instances: %w", err)
	}
	var ports copies.Ports
	ports.Record(ctx, before)
	writes := copies.NewWriter(h.Warn)
	route := h.nactor.Route(ctx)
	inJava := h.prepareJava(ctx, writes, route, before)
	overrides := overrideCopier{handover: h, arrived: inJava}
	if err := overrides.first(ctx, before); err != nil {
		return 0, err
	}
	earlier, err := h.java.Registered(ctx) // without it, the log goes by IP addresses
	if err != nil {
		h.Warn(fmt.Errorf("read Nacos's registrations, so a change that an application makes there can stay hidden for 30 s: %w", err))
	}
	h.keepAllOffline(ctx, writes, before) // that may have taken long
	h.Ready()
	deregistrations, stopReading := collectDeregistrations(h.Log)
	defer stopReading()
	if err := h.awaitSwitch(ctx, readLine(h.Input), writes, route, before); err != nil {
		return 0, err
	}
	h.Warn(h.nactor.SendAway(ctx))
	leaving, stop := context.WithTimeout(ctx, leaveTimeout)
	defer stop()
	saved, err := h.nactor.Instances(ctx)
	if err != nil {
		h.Warn(fmt.Errorf("read the latest instances: %w", err))
		saved = before
	}
	h.repeatChanges(ctx, writes, before, saved, inJava)
	var repeating sync.WaitGroup
	var failed error
	repeating.Go(func() { failed = overrides.again(ctx, saved) })

	held := &copies.Held{Instances: maps.Clone(saved)}
	release := copies.Release{Saved: saved, Copies: held, Earlier: earlier, Replicated: true, Deregistrations: deregistrations, Ports: ports}
	release.Registered = func(ctx context.Context) (nacosclient.Registered, error) {
		all, err := h.java.Registered(ctx)
		return overrides.withoutPending(all), err // a copy needs the instances that would end next
	}
	held.Keep = func(key naming.Key, rest []*naming.Instance) {
		for _, in := range withdrawn(held.Instances[key], rest) {
			// A deregistration has no effect while the client is still connected.
			mayBeConnected := in.Client != nil && !release.HasArrived(key, in)
			repeating.Go(func() {
				for again := true; again; again = mayBeConnected && wake.Sleep(leaving, retryInterval) == nil {
					writes.Start(key, in, func() error { return h.nactor.WriteInstance(ctx, http.MethodDelete, key, in) })
				}
			})
		}
	}
	// A client that has yet to arrive may have its own timeouts, or be connected again, so nothing ends by time.
	wait, cancel := context.WithTimeout(ctx, naming.ConnectionGrace-time.Second)
	defer cancel()
	release.Run(wait)
	repeating.Wait()
	writes.Wait()
	for _, instances := range held.Instances {
		left += len(instances)
	}
	return left, failed
}

// withdrawn returns the instances to deregister. Deregistering a part of a batch would end all of it, so those
// are the instances whose clients have none left.
func withdrawn(held, rest []*naming.Instance) []*naming.Instance {
	remaining := map[string]bool{}
	for _, in := range rest {
		remaining[copies.ClientID(in)] = true
	}
	return slices.DeleteFunc(slices.Clone(held), func(in *naming.Instance) bool { return remaining[copies.ClientID(in)] })
}

// prepareJava registers the offline 1.x instances, and returns those that have arrived already, as in a rerun.
func (h handover) prepareJava(ctx context.Context, writes *copies.Writer, route Route, all map[naming.Key][]*naming.Instance) map[InstanceKey]bool {
	var mu sync.Mutex
	arrived := map[InstanceKey]bool{}
	eachByHeartbeat(all, func(key naming.Key, in *naming.Instance) {
		writes.Start(key, in, func() error {
			known, err := h.keepOffline(ctx, key, in)
			if known && route == RouteToNactor { // from an earlier run, and perhaps outdated
				return h.java.WriteInstance(ctx, http.MethodPost, key, in)
			}
			mu.Lock()
			arrived[InstanceKey{key, in.Addr(), true}] = known
			mu.Unlock()
			if known && !in.Enabled { // either side may have the later change
				h.Warn(fmt.Errorf("tell whether %s is still offline, because it has reached Nacos already: check it there", copies.AddressOf(key, in)))
			}
			return err
		})
	})
	writes.Wait()
	return arrived
}

// keepOffline registers an offline instance in Java, unless that knows it. Java would make its 1.x client
// register at the first heartbeat, and the SDK does that as online.
func (h handover) keepOffline(ctx context.Context, key naming.Key, in *naming.Instance) (known bool, err error) {
	known, err = h.java.Beat(ctx, key, in)
	if err != nil || known || in.Enabled {
		return known, err
	}
	return false, h.java.WriteInstance(ctx, http.MethodPost, key, in)
}

// awaitSwitch waits for the first line of the input, or for the route if the caller is gone. To give up after
// a switch would leave 1.x clients with connections to both sides, and a rerun could not tell which has their
// later change. Meanwhile it keeps the offline instances from expiring.
func (h handover) awaitSwitch(ctx context.Context, firstLine <-chan error, writes *copies.Writer, initial Route, all map[naming.Key][]*naming.Instance) error {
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
		case <-time.After(retryInterval):
		}
		if switched == nil && h.nactor.Route(ctx) == RouteToJava {
			switched = time.After(lag)
		}
		h.keepAllOffline(ctx, writes, all)
	}
}

func (h handover) keepAllOffline(ctx context.Context, writes *copies.Writer, all map[naming.Key][]*naming.Instance) {
	eachByHeartbeat(all, func(key naming.Key, in *naming.Instance) {
		if !in.Enabled {
			writes.Start(key, in, func() error {
				_, err := h.keepOffline(ctx, key, in)
				return err
			})
		}
	})
	writes.Wait()
}

// repeatChanges writes to Java what 1.x clients have changed in Nactor while they had connections to both.
func (h handover) repeatChanges(ctx context.Context, writes *copies.Writer, before, after map[naming.Key][]*naming.Instance, inJava map[InstanceKey]bool) {
	find := func(all map[naming.Key][]*naming.Instance, key naming.Key, in *naming.Instance) *naming.Instance {
		at := slices.IndexFunc(all[key], func(o *naming.Instance) bool { return o.Client == nil && o.Addr() == in.Addr() })
		if at < 0 {
			return nil
		}
		return all[key][at]
	}
	eachByHeartbeat(after, func(key naming.Key, in *naming.Instance) {
		if old := find(before, key, in); old == nil || !old.SameAttributes(in) {
			writes.Start(key, in, func() error { return h.java.WriteInstance(ctx, http.MethodPost, key, in) })
		}
	})
	eachByHeartbeat(before, func(key naming.Key, in *naming.Instance) {
		if !h.expires && !inJava[InstanceKey{key, in.Addr(), true}] && find(after, key, in) == nil {
			writes.Start(key, in, func() error { return h.java.WriteInstance(ctx, http.MethodDelete, key, in) })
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
func collectDeregistrations(log <-chan string) (soFar func() []copies.Deregistration, stop func()) {
	var mu sync.Mutex
	var all []copies.Deregistration
	stopped := make(chan struct{})
	go func() {
		for n := int64(1); ; n++ {
			select {
			case <-stopped:
				return
			case line := <-log:
				if d, found := copies.ParseDeregistration(line, n); found {
					mu.Lock()
					all = append(all, d)
					mu.Unlock()
				}
			}
		}
	}()
	return func() []copies.Deregistration {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clip(all)
	}, func() { stopped <- struct{}{} }
}
