package namingtest

import (
	"maps"
	"slices"

	"nactor/internal/naming"
)

// Ledger is an in-memory store of records. It returns what a real store would load at the next
// start.
type Ledger map[naming.Key]*ledgerService

type ledgerService struct {
	meta      *naming.ServiceMeta
	instances map[naming.Addr]*naming.Instance
	overrides map[naming.Addr]*naming.Override
}

// Write applies records in order.
func (l Ledger) Write(records []naming.Record) {
	for _, r := range records {
		s := l[r.Key]
		if s == nil {
			s = &ledgerService{instances: map[naming.Addr]*naming.Instance{}, overrides: map[naming.Addr]*naming.Override{}}
			l[r.Key] = s
		}
		switch {
		case r.Kind == naming.RecordService && r.Delete:
			s.meta = nil
		case r.Kind == naming.RecordService:
			s.meta = r.Service
		case r.Kind == naming.RecordInstance && r.Delete:
			delete(s.instances, r.Addr)
		case r.Kind == naming.RecordInstance:
			s.instances[r.Addr] = r.Instance
		case r.Kind == naming.RecordOverride && r.Delete:
			delete(s.overrides, r.Addr)
		case r.Kind == naming.RecordOverride:
			s.overrides[r.Addr] = r.Override
		}
	}
}

// Saved returns the stored state of a service.
func (l Ledger) Saved(key naming.Key) naming.Saved {
	saved := naming.Saved{Key: key, Overrides: map[naming.Addr]*naming.Override{}}
	s := l[key]
	if s == nil {
		return saved
	}
	saved.Meta = s.meta
	for _, in := range s.instances {
		saved.Instances = append(saved.Instances, in)
	}
	slices.SortFunc(saved.Instances, func(a, b *naming.Instance) int { return compareAddrs(a.Addr(), b.Addr()) })
	maps.Copy(saved.Overrides, s.overrides)
	return saved
}
