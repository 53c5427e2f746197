package cutover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// batch is what has changed in Java since the previous one. The first has everything.
type batch struct {
	Number     int
	Plan       plan
	Switches   []*backup.Switch  // in the first only
	Registered copies.Registered // likewise
	Services   []service
}

// service is the whole state of a service. One that is gone has only its key.
type service struct {
	Key       naming.Key
	Meta      *naming.ServiceMeta
	Instances []*naming.Instance
}

const (
	// maxCopyAge leaves a second for an instance to reach the coordinator's Java node from another.
	maxCopyAge = time.Second
	// maxBatches ends the copy of a server that is too large or too busy for that.
	maxBatches = 8
)

// source is the Java node that is copied, and those that it must not lag behind.
type source struct {
	java     *nacosclient.SyncAPI
	others   map[settings.Peer]*nacosclient.SyncAPI
	switches func(context.Context) (*naming.Switches, error)
	// registered reads the registrations of the services, as far as Java reveals them.
	registered func(context.Context, []service) copies.Registered
}

// copy stages batches until the last one is recent.
func (s source) copy(ctx context.Context, p plan, stage func(context.Context, *batch) error) error {
	java := s.java
	p.Began = time.Now()
	switches, err := s.switches(ctx)
	if err != nil {
		return fmt.Errorf("read the switches: %w", err)
	}
	list, err := java.Lister(ctx)
	if err != nil {
		return fmt.Errorf("find the namespaces: %w", err)
	}
	copied := nacosclient.Lists{}
	for number := range maxBatches {
		p.Origin.At = time.Now()
		b := &batch{Number: number, Plan: p}
		listed, err := list(ctx)
		if err != nil {
			return err
		}
		if number == 0 {
			b.Switches = backup.SwitchesOf(switches)
			if err := s.checkComplete(ctx, listed, list); err != nil {
				return err
			}
		}
		b.Services, err = readChanges(ctx, java, listed, copied)
		if err != nil {
			return err
		}
		if number == 0 {
			b.Registered = s.registered(ctx, b.Services)
		}
		if err := stage(ctx, b); err != nil {
			return err
		}
		if number > 0 && time.Since(p.Origin.At) < maxCopyAge {
			break
		}
	}
	return nil
}

type lister = func(context.Context) (nacosclient.Lists, error)

// checkComplete returns an error if another Java node has instances that the source lacks, as after
// its restart.
func (s source) checkComplete(ctx context.Context, listed nacosclient.Lists, list lister) error {
	for member, other := range s.others {
		listOther, err := other.Lister(ctx)
		if err == nil {
			err = awaitSubset(ctx, listOther, list, listed, copies.AddressOf)
		}
		if err != nil {
			return fmt.Errorf("compare with the Java node %s: %w; wait until they agree, or restart the node that is wrong", member, err)
		}
	}
	return nil
}

// comparisons is how often an instance must be missing, a second apart, to be more than in transit.
const comparisons = 10

// awaitSubset returns nil once each instance of theirs has been among ours, or gone. listed is our latest listing.
func awaitSubset(ctx context.Context, theirs, ours lister, listed nacosclient.Lists, name instanceName) error {
	var missing []string
	for round := range comparisons {
		other, err := theirs(ctx)
		if err != nil {
			return err
		}
		have, want := instanceSet(listed, name), instanceSet(other, name)
		if round == 0 {
			missing = slices.Collect(maps.Keys(want))
		}
		missing = slices.DeleteFunc(missing, func(name string) bool { return have[name] || !want[name] })
		if len(missing) == 0 {
			return nil
		}
		_ = wake.Sleep(ctx, time.Second) // the listing fails then
		listed, err = ours(ctx)
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("it lists %d instances that this one lacks, such as %s", len(missing), slices.Min(missing))
}

// instanceName describes an instance, as far as two nodes must agree on it.
type instanceName func(naming.Key, *naming.Instance) string

func withState(key naming.Key, in *naming.Instance) string {
	return fmt.Sprintf("%s with weight=%g and enabled=%t", copies.AddressOf(key, in), in.Weight, in.Enabled)
}

func instanceSet(lists nacosclient.Lists, name instanceName) map[string]bool {
	set := map[string]bool{}
	for key, list := range lists {
		for _, in := range list.Instances {
			set[name(key, in)] = true
		}
	}
	return set
}

// readChanges reads the services in which a listing differs from copied, which it updates.
func readChanges(ctx context.Context, java *nacosclient.SyncAPI, listed, copied nacosclient.Lists) (changed []service, err error) {
	var keys []naming.Key
	for key, list := range listed {
		if old, known := copied[key]; !known || reconcile.DiffLists(list, old, 0) != 0 {
			keys = append(keys, key)
		}
	}
	for key := range copied {
		if _, exists := listed[key]; !exists {
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		delete(copied, key)
	}
	for s, err := range java.Services(ctx, keys) {
		if err != nil {
			return nil, err
		}
		if s.KindsErr != nil {
			return nil, fmt.Errorf("find the persistent instances of service %s: %w", s.Key, s.KindsErr)
		}
		list := s.List()
		copied[s.Key] = list
		next := service{Key: s.Key, Instances: list.Instances}
		if s.Content().Configured() || list.Count == 0 { // otherwise it ends with its instances
			next.Meta = &s.Meta
		}
		changed = append(changed, next)
	}
	for _, key := range keys {
		if _, exists := copied[key]; !exists {
			changed = append(changed, service{Key: key})
		}
	}
	return changed, nil
}

// readRegistered returns what applications have registered in some services.
func readRegistered(ctx context.Context, java *nacosclient.Client, services []service) (copies.Registered, error) {
	conn, err := java.DialMember(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	var at []*naming.Instance
	for _, s := range services {
		at = append(at, s.Instances...)
	}
	ephemeral, ephemeralErr := conn.EphemeralRegistrations()
	persistent, err := conn.PersistentRegistrations(ctx, slices.DeleteFunc(at, func(in *naming.Instance) bool { return in.Ephemeral }))
	registered := copies.Registered{}
	for _, read := range []nacosclient.Registrations{ephemeral, persistent} {
		for key, instances := range read {
			for _, in := range instances {
				registered.Add(key, in)
			}
		}
	}
	return registered, cmp.Or(ephemeralErr, err)
}
