package cutover

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// service is the whole state of a service. One that is gone has only its key.
type service struct {
	Key       naming.Key
	Meta      *naming.ServiceMeta
	Instances []*naming.Instance
}

// differsFrom ignores some fields.
func (s service) differsFrom(other service, ignore reconcile.Fields) bool {
	a, b := &naming.View{Meta: s.Meta, Instances: s.Instances}, &naming.View{Meta: other.Meta, Instances: other.Instances}
	return (s.Meta == nil) != (other.Meta == nil) || reconcile.Diff(a, b, ignore) != 0
}

// copiedService is a service as it is staged, and as a listing has shown it then.
type copiedService struct {
	service
	list nacosclient.List
}

// reader turns the changes of a source into batches.
type reader struct {
	source
	list lister // nil before the first batch
	plan plan

	batches       int // since the last one that had everything
	copied        map[naming.Key]copiedService
	settingsRead  time.Time // when the last read of all services began
	lastSwitches  []*backup.Switch
	registrations copies.Registered
}

// next reads the next batch. wasWritten says that more has changed than the health of instances.
func (r *reader) next(ctx context.Context) (b *batch, wasWritten bool, err error) {
	isFirst := r.batches == 0
	if isFirst {
		r.copied = map[naming.Key]copiedService{}
		if r.list, err = r.java.Lister(ctx); err != nil {
			return nil, false, fmt.Errorf("find the namespaces: %w", err)
		}
	}
	r.plan.Origin.At = time.Now()
	b = &batch{Plan: r.plan}
	current, err := r.switches(ctx)
	if err != nil {
		return nil, false, fmt.Errorf("read the switches: %w", err)
	}
	listed, err := r.list(ctx)
	if err == nil && isFirst {
		err = r.checkComplete(ctx, listed, r.list)
	}
	if err == nil {
		b.Services, wasWritten, err = r.readChanges(ctx, listed)
	}
	if err != nil {
		return nil, false, err
	}
	if isFirst && r.registered != nil {
		r.registrations = r.registered(ctx, b.Services)
	}
	// The stores of all machines are equal only if they get their switches when they are created.
	switches := backup.SwitchesOf(current)
	if isFirst || !slices.EqualFunc(switches, r.lastSwitches, func(a, b *backup.Switch) bool { return *a == *b }) {
		r.batches, r.lastSwitches = 0, switches
		b.Switches, b.Registered, b.Services = switches, r.registrations, nil
		for _, s := range r.copied {
			b.Services = append(b.Services, s.service)
		}
		wasWritten = true
	}
	b.Number = r.batches
	r.batches++
	return b, wasWritten, nil
}

// suspects returns the services that may have changed. A listing lacks most settings, so a change of any
// setting makes all services suspect.
func (r *reader) suspects(listed nacosclient.Lists) (keys []naming.Key) {
	readsAll := !r.settingsChanged().Add(listLag).Before(r.settingsRead)
	if readsAll {
		r.settingsRead = time.Now()
	}
	for key, list := range listed {
		if old, known := r.copied[key]; readsAll || !known || reconcile.DiffLists(list, old.list, 0) != 0 {
			keys = append(keys, key)
		}
	}
	for key := range r.copied {
		if _, exists := listed[key]; !exists {
			keys = append(keys, key)
		}
	}
	return keys
}

func (r *reader) readChanges(ctx context.Context, listed nacosclient.Lists) (changed []service, wasWritten bool, err error) {
	keys := r.suspects(listed)
	found := map[naming.Key]copiedService{}
	for s, err := range r.java.Services(ctx, keys) {
		if err != nil {
			return nil, false, err
		}
		if s.KindsErr != nil {
			return nil, false, fmt.Errorf("find the persistent instances of service %s: %w", s.Key, s.KindsErr)
		}
		list := s.List()
		next := service{Key: s.Key, Instances: list.Instances}
		if s.Content().Configured() || len(next.Instances) == 0 { // otherwise it ends with its instances
			next.Meta = &s.Meta
		}
		found[s.Key] = copiedService{next, list}
	}
	for _, key := range keys {
		old := r.copied[key]
		next, exists := found[key]
		next.Key = key
		r.copied[key] = next
		if !exists {
			delete(r.copied, key)
		}
		if next.differsFrom(old.service, 0) {
			changed = append(changed, next.service)
			wasWritten = wasWritten || next.differsFrom(old.service, reconcile.Health)
		}
	}
	return changed, wasWritten, nil
}

// settingsChanged returns when Java has last written the raft log of its service settings, or now if a
// home lacks that log. Reading the settings takes a request for each service, and no API reports a change.
func settingsChanged(home string) (latest time.Time) {
	dir := filepath.Join(raftGroupDir(home, serviceSettingsGroup), "log")
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && filepath.Ext(entry.Name()) == ".log" && info.ModTime().After(latest) {
			latest = info.ModTime()
		}
	}
	return cmp.Or(latest, time.Now())
}

// Java's raft groups for what operators have set.
const (
	overridesGroup       = "naming_instance_metadata"
	serviceSettingsGroup = "naming_service_metadata"
)

func raftGroupDir(home, group string) string {
	return filepath.Join(home, "data", "protocol", "raft", group)
}
