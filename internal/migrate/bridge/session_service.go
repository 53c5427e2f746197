package bridge

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// syncService compares a service on both sides and starts the changes that it needs.
func (s *session) syncService(ctx context.Context, key naming.Key, update *serviceUpdate, ownerEpoch int) {
	view := s.cfg.Views.View(key)
	if !s.leading() {
		if !s.server.OverHTTP { // only the leader publishes to Nacos 1.x
			s.publishCopies(key, view)
		}
		return
	}
	s.publishCopies(key, view)

	svc := s.watchService(key, ownerEpoch)
	s.applyUpdate(ctx, key, svc, update, ownerEpoch)
	s.notifySyncer(key, svc, update, view)
	s.syncRecords(ctx, key, svc, update, view)
	switch {
	case update.failed:
		svc.nextSync = s.cfg.Clock.Now().Add(retryInterval)
	case svc.busy: // it is synced again when the commands finish
	default:
		s.mirror(ctx, key, svc, view)
	}
}

// publishCopies registers this node's instances of a service on the remote, if they have changed.
func (s *session) publishCopies(key naming.Key, view *naming.View) {
	copies := services.Copies(view)
	if slices.EqualFunc(copies, s.published[key], sameCopy) {
		return
	}
	s.publisher.Publish(key, copies)
	if len(copies) == 0 {
		delete(s.published, key)
	} else {
		s.published[key] = copies
	}
}

// watchService watches a service on the remote and returns its state, which it creates if needed.
func (s *session) watchService(key naming.Key, ownerEpoch int) *service {
	svc := s.services[key]
	if svc == nil {
		svc = &service{ownerEpoch: ownerEpoch}
		svc.rules.Mark = s.mark
		svc.rules.TakeOver, svc.rules.NewVersion = s.settings.TakeOver, s.cfg.NewVersion
		svc.rules.HandOver = s.settings.HandOver
		svc.rules.Batches = s.settings.TakeOver || s.settings.MergePersistent
		svc.rules.Disconnected()
		s.services[key] = svc
	}
	s.watcher.Watch(key)
	return svc
}

// applyUpdate reports to a service's rules what has happened since its last sync.
func (s *session) applyUpdate(ctx context.Context, key naming.Key, svc *service, update *serviceUpdate, ownerEpoch int) {
	s.mu.Lock()
	conn := s.namespaces[key.Namespace]
	s.mu.Unlock()
	if conn.epoch != svc.epoch {
		svc.epoch = conn.epoch
		if conn.up {
			svc.rules.Connected(conn.since)
		} else {
			svc.rules.Disconnected()
		}
	}
	if update.listed && conn.up {
		if unlisted := svc.rules.Listed(s.cfg.Clock.Now(), update.list); len(unlisted) > 0 && !s.server.OverHTTP {
			drains := &s.syncer.offline.drains // the syncer ends with the lead
			s.wg.Go(func() { s.lookUp(ctx, key, unlisted, drains) })
		}
	}
	svc.rules.FoundOffline(update.offline)
	if update.failed {
		svc.rules.PlanFailed()
	}
	if ownerEpoch != svc.ownerEpoch {
		svc.ownerEpoch = ownerEpoch
		svc.rules.OwnerChanged()
	}
	if update.done {
		svc.busy = false
	}
}

// notifySyncer has the syncer merge a service again if it has changed on either side.
func (s *session) notifySyncer(key naming.Key, svc *service, update *serviceUpdate, view *naming.View) {
	localChanged := view != svc.view
	remoteChanged := update.listed
	if remoteChanged && s.server.OverHTTP { // Nacos 1.x is polled, so most lists repeat the last one
		remoteChanged = !slices.EqualFunc(update.list, svc.list, sameCopy)
	}
	if !localChanged && !remoteChanged {
		return
	}
	svc.view = view
	if update.listed {
		svc.list = update.list
	}
	s.syncer.touch(key)
}

// mirror starts the local commands that mirror the remote's instances of a service. If there are
// none, and the remote no longer has the service, it stops watching it.
func (s *session) mirror(ctx context.Context, key naming.Key, svc *service, view *naming.View) {
	svc.rules.Offline = s.syncer.offline.remoteOffline(key)
	if s.settings.MergePersistent {
		svc.rules.Omit(s.syncer.merged(key, view))
	}
	plan := svc.rules.Step(s.cfg.Clock.Now(), view, s.mirrorClient)
	svc.nextSync = plan.Next
	if len(plan.Ended) > 0 {
		s.wg.Go(func() { s.deregisterEnded(ctx, key, plan.Ended) })
	}
	if len(plan.Local) > 0 {
		svc.busy = true
		s.wg.Go(func() { s.executePlan(ctx, key, plan.Local) })
		return
	}
	s.mu.Lock()
	onRemote := s.found[key]
	s.mu.Unlock()
	if !onRemote && svc.rules.Idle() && svc.records.idle() {
		delete(s.services, key)
		s.watcher.Unwatch(key)
	}
}

// sameCopy reports whether two copies look the same to the remote.
func sameCopy(a, b *naming.Instance) bool {
	if a == b {
		return true
	}
	sameAddr := a.IP == b.IP && a.Port == b.Port && a.Cluster == b.Cluster
	sameState := a.SameAttributes(b) && a.Healthy == b.Healthy
	sameProtocol := (a.Client == nil) == (b.Client == nil)
	return a.ID == b.ID && sameAddr && sameState && sameProtocol
}

// executePlan executes commands on a local service, then schedules the service again.
func (s *session) executePlan(ctx context.Context, key naming.Key, commands []naming.Command) {
	failed := executeAll(ctx, s.cfg.Registry, s.sem, key, commands) != nil
	s.mu.Lock()
	defer s.mu.Unlock()
	update := s.enqueue(key)
	update.done, update.failed = true, failed
}

// executeAll executes commands on a service concurrently, limited by sem, and returns the first
// error.
func executeAll(ctx context.Context, registry naming.Registry, sem *semaphore.Weighted, key naming.Key, commands []naming.Command) error {
	var group errgroup.Group
	defer group.Wait()
	for _, cmd := range commands {
		if err := sem.Acquire(ctx, 1); err != nil {
			return err
		}
		group.Go(func() error {
			defer sem.Release(1)
			return execute(ctx, registry, key, cmd)
		})
	}
	return group.Wait()
}

// execute executes a command on a local service, with a timeout.
func execute(ctx context.Context, registry naming.Registry, key naming.Key, cmd naming.Command) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	_, err := registry.Do(ctx, key, cmd)
	return err
}
