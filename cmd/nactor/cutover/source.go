package cutover

import (
	"context"
	"fmt"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// batch is what has changed in Java since the previous one. The first has everything.
type batch struct {
	Number   int
	Plan     plan
	Switches []*backup.Switch // in the first only
	Services []service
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

// copyServices stages batches until the last one is recent.
func copyServices(ctx context.Context, java *nacosclient.SyncAPI, p plan, stage func(context.Context, *batch) error) error {
	p.Began = time.Now()
	switches, err := java.Switches(ctx)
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
		if number == 0 {
			b.Switches = backup.SwitchesOf(switches)
		}
		listed, err := list(ctx)
		if err != nil {
			return err
		}
		if b.Services, err = readChanges(ctx, java, listed, copied); err != nil {
			return err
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
	if len(keys) == 0 {
		return nil, nil
	}
	kinds, err := java.Kinds(ctx)
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		delete(copied, key)
	}
	for s, err := range java.Services(ctx, keys) {
		if err != nil {
			return nil, err
		}
		list := s.List()
		if err := kinds.Correct(ctx, s.Key, list.Instances); err != nil {
			return nil, err
		}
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
