package bridge

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// A persistent instance that an application has registered locally becomes a record on the remote.
// The leader creates and withdraws these records, as far as the syncer permits; see instances.go.

const (
	maxReregistrations = 8                // concurrent reregistrations
	rejectedRetryDelay = 15 * time.Second // after the remote has rejected a record
	// withdrawRecordsTimeout bounds how long a stopping bridge spends withdrawing its records.
	withdrawRecordsTimeout = 30 * time.Second
)

// recordSync is the progress of syncing one service's records.
type recordSync struct {
	busy    bool
	retryAt naming.Instant // 0 unless the last attempt failed
}

// idle reports whether no sync is running or scheduled.
func (r *recordSync) idle() bool { return !r.busy && r.retryAt == 0 }

// syncRecords starts the changes that a service's records on the remote need.
func (s *session) syncRecords(ctx context.Context, key naming.Key, svc *service, update *serviceUpdate, view *naming.View) {
	r := &svc.records
	if update.recordsDone {
		r.busy = false
		if update.recordErr != nil {
			svc.rules.Failed()
			pause := retryInterval
			if _, rejected := errors.AsType[*nacosclient.StatusError](update.recordErr); rejected {
				pause = rejectedRetryDelay
			}
			r.retryAt = s.cfg.Clock.Now().Add(pause)
		}
	}
	permit := s.syncer.permits(key)
	if !r.idle() || permit == nil {
		return
	}
	var changes []recordChange
	for _, r := range svc.rules.Records(view, permit) {
		if !r.Delete {
			r.Instance = services.Marked(r.Instance, s.mark)
		}
		if r.Shared {
			s.reregister(ctx, key, r.Instance)
		} else {
			changes = append(changes, recordChange{key, r})
		}
	}
	if len(changes) == 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.rejected, key) // the rejected change is no longer needed
		return
	}
	r.busy = true
	s.wg.Go(func() {
		err := s.applyRecordChanges(ctx, changes)
		s.mu.Lock()
		defer s.mu.Unlock()
		update := s.enqueue(key)
		update.recordsDone, update.recordErr = true, err
		delete(s.rejected, key)
		if err != nil && !errors.Is(err, nacos.ErrConcurrentChange) {
			s.rejected[key] = err
		}
	})
}

// reregister registers an instance on the remote as soon as its application deregisters it there.
// That requires frequent polling, so at most maxReregistrations run at a time. Instances beyond that
// limit are missing on the remote for about a second.
func (s *session) reregister(ctx context.Context, key naming.Key, in *naming.Instance) {
	if !s.reregisterSem.TryAcquire(1) {
		return
	}
	s.wg.Go(func() {
		defer s.reregisterSem.Release(1)
		s.server.Reregister(ctx, key, in, func() bool {
			view := s.cfg.Views.View(key)
			return view != nil && view.FindClient(in.IP, in.Port, false) != nil
		})
	})
}

// recordChange is a change to a record of a service.
type recordChange struct {
	naming.Key
	services.Record
}

// applyRecordChanges applies changes concurrently and returns the first error.
func (s *session) applyRecordChanges(ctx context.Context, list []recordChange) error {
	errs := make([]error, len(list))
	var wg sync.WaitGroup
	for i, c := range list {
		errs[i] = s.recordSem.Acquire(ctx, 1)
		if errs[i] != nil {
			continue
		}
		wg.Go(func() {
			defer s.recordSem.Release(1)
			errs[i] = s.server.WriteRecord(ctx, c.Key, c.Instance, c.Delete, func(m naming.Metadata) bool {
				return services.HasMark(m, s.mark)
			})
		})
	}
	wg.Wait()
	return firstError(errs)
}

// withdrawRecords deregisters the records that this cluster has created in the selected services.
func (s *session) withdrawRecords(ctx context.Context, selected func(naming.Key) bool) error {
	keys, err := s.server.API.Keys(ctx)
	if err != nil {
		return err
	}
	var changes []recordChange
	seen := map[string]bool{}
	for _, key := range keys {
		if seen[key.Namespace] {
			continue
		}
		seen[key.Namespace] = true
		all, err := s.server.Instances(ctx, key.Namespace)
		if err != nil {
			return err
		}
		for key, list := range all {
			for _, in := range list {
				if selected(key) && services.HasMark(in.Metadata, s.mark) {
					in.Ephemeral = false
					changes = append(changes, recordChange{key, services.Record{Instance: in, Delete: true}})
				}
			}
		}
	}
	return s.applyRecordChanges(ctx, changes)
}

// withdrawAllRecords deregisters all of this cluster's records when the bridge stops. The next
// bridge withdraws any that are left behind.
func (s *session) withdrawAllRecords() {
	s.mu.Lock()
	leader := s.leader
	s.mu.Unlock()
	if !leader || s.mark == "" {
		return
	}
	time.Sleep(nacos.ListLag) // so that the latest registrations are listed
	ctx, cancel := context.WithTimeout(context.Background(), withdrawRecordsTimeout)
	defer cancel()
	err := nacos.ErrConcurrentChange
	for errors.Is(err, nacos.ErrConcurrentChange) { // a remote health check also counts as a change
		err = s.withdrawRecords(ctx, func(naming.Key) bool { return true })
	}
	if err != nil {
		s.cfg.Logger.Warn("cannot deregister the bridge's persistent instances on the remote server; "+
			"they have "+naming.MetaBridge+" in their metadata", "err", err)
	}
}

// withdrawUnselected deregisters the records of services that are no longer selected.
func (s *session) withdrawUnselected(ctx context.Context) {
	settings := s.settings
	if len(settings.Namespaces)+len(settings.Groups)+len(settings.Services) == 0 {
		return // all services are selected
	}
	unselected := func(key naming.Key) bool { return !settings.selects(key) }
	for s.withdrawRecords(ctx, unselected) != nil {
		select {
		case <-time.After(rejectedRetryDelay):
		case <-ctx.Done():
			return
		}
	}
}

// markDocument holds the cluster's mark: a random ID that is stored in the metadata of the records
// that this cluster creates on the remote.
const markDocument = Document + "/mark"

func clusterMark(ctx context.Context, documents Documents) (string, error) {
	mark, version, err := documents.Document(markDocument)
	if err != nil || len(mark) > 0 {
		return string(mark), err
	}
	newMark := rand.Text()
	_, err = documents.PutDocument(ctx, markDocument, version, []byte(newMark))
	return newMark, err
}
