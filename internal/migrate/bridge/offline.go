package bridge

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// offlineSync keeps the offline state of ephemeral instances the same on both sides, by the rules
// of [services.Offline], and reports their other differences. It polls the remote's catalog,
// because pushes omit offline instances. It runs on the leader only.
type offlineSync struct {
	session *session
	drains  drainCopier

	passMu sync.Mutex // serializes passes
	rules  map[naming.Key]*services.Offline

	mu          sync.Mutex
	offline     map[naming.Key][]*naming.Instance // on the remote
	differences []Difference
}

// run makes passes until ctx is done.
func (f *offlineSync) run(ctx context.Context) {
	for pause := roundInterval; wake.Sleep(ctx, pause) == nil; {
		listTime, _ := f.pass(ctx)
		pause = max(roundInterval, listBackoffFactor*listTime)
	}
}

// flush copies the changes that the remote lists by now.
func (f *offlineSync) flush(ctx context.Context) {
	if _, settling := f.pass(ctx); settling && wake.Sleep(ctx, services.SettleTime) == nil {
		f.pass(ctx)
	}
}

// pass compares all services once, and returns how long it took to list them. It forgets the past
// of those that it cannot list, because a restart of the remote must not bring an instance online.
func (f *offlineSync) pass(ctx context.Context) (listTime time.Duration, settling bool) {
	f.passMu.Lock()
	defer f.passMu.Unlock()
	s := f.session
	rules, offline := map[naming.Key]*services.Offline{}, map[naming.Key][]*naming.Instance{}
	unprotected := map[naming.Key][]*naming.Instance{}
	var differences []Difference
	for _, namespace := range s.remoteNamespaces() {
		start := time.Now()
		catalog, err := s.server.Instances(ctx, namespace)
		if err != nil {
			name := naming.Key{Namespace: namespace, Group: "*", Name: "*"}.String()
			d := Difference{Kind: KindEphemeral, Name: name, State: Unreadable, Note: err.Error(), Synced: true}
			differences = append(differences, d)
			f.retain(namespace, offline, unprotected)
			continue
		}
		listTime += time.Since(start)
		for key, all := range catalog {
			if !s.settings.selects(key) {
				continue
			}
			all = slices.DeleteFunc(all, func(in *naming.Instance) bool { return services.HasMark(in.Metadata, s.mark) })
			rules[key] = f.rules[key]
			if rules[key] == nil {
				rules[key] = &services.Offline{HandOver: s.settings.HandOver}
			}
			view := s.cfg.Views.View(key)
			mismatches, recent := rules[key].Compare(s.cfg.Clock.Now(), view, all)
			settling = settling || recent
			disabled, updates := rules[key].Mirrorable(view, all)
			if len(disabled) > 0 {
				offline[key], unprotected[key] = disabled, services.Unprotected(view, all)
			}
			for _, update := range updates {
				f.takeOffline(ctx, key, rules[key], update)
			}
			for _, m := range mismatches {
				if m.Fix == services.Pull && s.takeover.Load().offlineByItself(key, m.Remote) {
					continue // its application has come online since, here
				}
				if note := f.resolve(ctx, key, rules[key], m); note != "" {
					differences = append(differences, ephemeralDifference(key, m, note))
				}
			}
		}
	}
	f.rules = rules
	f.publish(offline, differences)
	if !s.settings.TakeOver && !s.settings.HandOver { // those move all overrides by themselves
		f.drains.copy(ctx, unprotected)
	}
	return listTime, settling
}

// retain adds the last known offline instances of a namespace that cannot be listed. They stay mirrored like
// the online ones, and so their overrides do not expire. One whose application has arrived is dropped, because
// it would be mirrored again when the application stops. A takeover retains them by itself.
func (f *offlineSync) retain(namespace string, offline, unprotected map[naming.Key][]*naming.Instance) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for key, instances := range f.offline {
		if key.Namespace == namespace && !f.session.settings.TakeOver {
			view := f.session.cfg.Views.View(key)
			arrived := services.Copies(view)
			offline[key] = slices.DeleteFunc(slices.Clone(instances), func(in *naming.Instance) bool {
				return slices.ContainsFunc(arrived, func(own *naming.Instance) bool { return own.IP == in.IP && own.Port == in.Port })
			})
			unprotected[key] = services.Unprotected(view, offline[key]) // the remote may have ended before their drains were copied
		}
	}
}

// lookUp finds out at once whether instances that have left a list are offline. On a large remote the
// next pass comes late, and their applications could stop, or register here as online, before it.
func (s *session) lookUp(ctx context.Context, key naming.Key, unlisted []*naming.Instance, drains *drainCopier) {
	ctx, cancel := context.WithTimeout(ctx, services.DrainGrace)
	defer cancel()
	var all []*naming.Instance
	if err := wake.Retry(ctx, retryInterval, func() (err error) {
		all, err = s.readUnlisted(ctx, key, unlisted)
		return err
	}); err != nil {
		s.cfg.Logger.Debug("cannot tell whether an instance has gone offline on the remote server", "service", key.String(), "err", err)
		return
	}
	view := s.cfg.Views.View(key)
	if !s.settings.TakeOver {
		drains.copyAtOnce(ctx, key, services.Unprotected(view, all))
		return
	}
	offline, _ := new(services.Offline).Mirrorable(view, all) // outdated overrides wait for the pass
	s.mu.Lock()
	defer s.mu.Unlock()
	update := s.enqueue(key)
	update.offline = append(update.offline, offline...)
}

// readUnlisted returns those of the instances that the remote still has.
func (s *session) readUnlisted(ctx context.Context, key naming.Key, unlisted []*naming.Instance) (all []*naming.Instance, err error) {
	if err := s.recordSem.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer s.recordSem.Release(1)
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	clusters, addrs := map[string]bool{}, map[naming.Addr]bool{}
	for _, in := range unlisted {
		clusters[in.Cluster], addrs[in.Addr()] = true, true
	}
	for cluster := range clusters {
		read, err := s.server.API.EphemeralInstances(ctx, key, cluster)
		if err != nil {
			return nil, err
		}
		all = append(all, read...)
	}
	return slices.DeleteFunc(all, func(in *naming.Instance) bool { return !addrs[in.Addr()] }), nil
}

// takeOffline updates an outdated override, so that the next pass can mirror its instance.
func (f *offlineSync) takeOffline(ctx context.Context, key naming.Key, rules *services.Offline, update naming.Update) {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	if _, err := f.session.cfg.Registry.Do(ctx, key, update); err != nil {
		f.session.cfg.Logger.Debug("the bridge cannot mirror an offline instance yet", "service", key.String(), "err", err)
		return
	}
	rules.Agreed(update.Addr, true)
}

// resolve applies the fix of a mismatch. It returns a note for the status if the mismatch may last.
func (f *offlineSync) resolve(ctx context.Context, key naming.Key, rules *services.Offline, m services.Mismatch) (note string) {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	var err error
	switch m.Fix {
	case services.NoFix:
		return "the bridge does not copy this change: make it on both servers"
	case services.Pull:
		_, err = f.session.cfg.Registry.Do(ctx, key, naming.Patch{Addr: m.Local.Addr(), Enabled: &m.Remote.Enabled})
	case services.Push:
		err, note = f.push(ctx, key, m), "it is being copied" // until the next pass has read it back
	}
	if err != nil {
		return err.Error()
	}
	rules.Resolved(m)
	f.session.cfg.Logger.Info("the bridge copied an instance's offline state",
		"service", key.String(), "instance", instancePart(m.Local), "toRemote", m.Fix == services.Push)
	return note
}

// push changes an instance on the remote as its console does, which also sends the other fields.
func (f *offlineSync) push(ctx context.Context, key naming.Key, m services.Mismatch) error {
	api := f.session.server.API
	service, err := api.Service(ctx, key) // the catalog does not say which instances are persistent
	if err != nil {
		return fmt.Errorf("read the service: %w", err)
	}
	in := *m.Remote
	in.Enabled, in.Ephemeral = m.Local.Enabled, service == nil || persistentByPart(service.Instances)[instancePart(&in)] == nil
	return api.WriteInstance(failIfHeld(ctx), http.MethodPut, key, &in)
}

func ephemeralDifference(key naming.Key, m services.Mismatch, note string) Difference {
	return Difference{Kind: KindEphemeral, Name: key.String() + " " + instancePart(m.Local), State: Different, Note: note, Synced: true,
		Fields: fieldDifferences(instanceFields(m.Local), instanceFields(m.Remote))}
}

// publish stores the outcome of a pass, and schedules the services that have or had offline
// instances on the remote.
func (f *offlineSync) publish(offline map[naming.Key][]*naming.Instance, differences []Difference) {
	f.mu.Lock()
	before := f.offline
	f.offline, f.differences = offline, differences
	f.mu.Unlock()
	for _, key := range slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(offline))) {
		f.session.changed(key)
	}
}

// remoteOffline returns the instances of a service that are offline on the remote.
func (f *offlineSync) remoteOffline(key naming.Key) []*naming.Instance {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.offline[key]
}

// unresolved returns the differences that the last pass has left.
func (f *offlineSync) unresolved() []Difference {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.differences
}
