package replica

import (
	"maps"

	"nactor/internal/naming"
)

// Apply applies records that the local store has committed, in log order.
func (s *Views) Apply(records []naming.Record) {
	for len(records) > 0 {
		if r := records[0].Revision; r != nil {
			s.stored[r.Slot].Store(r)
			records = records[1:]
			continue
		}
		n := 1
		for n < len(records) && records[n].Key == records[0].Key && records[n].Revision == nil {
			n++
		}
		s.apply(records[0].Key, records[:n], writeTime(records, n))
		records = records[n:]
	}
}

// StoredRevision returns the revision of a service's durable records. A view that is read
// afterwards includes that revision.
func (s *Views) StoredRevision(key naming.Key) *naming.Revision { return s.stored[key.Slot()].Load() }

// apply applies the records of one service.
func (s *Views) apply(key naming.Key, records []naming.Record, written uint64) {
	sh := s.shard(key)
	sh.Lock()
	e := sh.entry(key)
	old := e.view
	if old == nil {
		old = &naming.View{Key: key, DataModel: sh.servingModel()}
	}
	next := shallowCopy(old)
	overridden := map[naming.Addr]bool{}
	persistent := map[naming.Addr]*naming.Instance{} // nil if deleted
	for _, r := range records {
		switch r.Kind {
		case naming.RecordService:
			next.Meta = r.Service
		case naming.RecordOverride:
			if len(overridden) == 0 {
				next.Overrides = maps.Clone(next.Overrides)
			}
			overridden[r.Addr] = true
			if r.Delete {
				delete(next.Overrides, r.Addr)
			} else if next.Overrides == nil {
				next.Overrides = map[naming.Addr]*naming.Override{r.Addr: r.Override}
			} else {
				next.Overrides[r.Addr] = r.Override
			}
		case naming.RecordInstance:
			if persistent[r.Addr] = r.Instance; r.Delete {
				persistent[r.Addr] = nil
			}
		}
	}
	if len(overridden) > 0 {
		next.DrainedHosts = naming.DrainedHostsOf(next.Overrides)
	}
	if len(overridden) > 0 && !maps.Equal(old.DrainedHosts, next.DrainedHosts) {
		for _, in := range old.All() {
			if old.DrainedHosts.Has(in.IP) != next.DrainedHosts.Has(in.IP) {
				overridden[in.Addr()] = true
			}
		}
	}
	var put, drop []*naming.Instance
	for addr, in := range persistent {
		listed := naming.V1.Lookup(old.All(), addr, false)
		if listed != nil {
			sh.sum -= checksum(listed)
		}
		switch {
		case in != nil:
			visible := applyHealth(next.Meta, listed, next.OverrideAt(addr).Apply(in), written)
			sh.sum += checksum(visible)
			put = append(put, visible)
		case listed != nil:
			drop = append(drop, listed)
			e.emptiedAt = s.now()
		}
	}
	if last := records[len(records)-1]; last.Kind == naming.RecordService && last.Delete {
		e.emptiedAt = 0 // the service was removed
	}
	for addr := range overridden { // rebuild the instances whose override changed
		for _, listed := range naming.AtHost(old.All(), addr.IP, addr.Port) {
			if _, written := persistent[addr]; listed.Cluster == addr.Cluster && (listed.Ephemeral || !written) {
				put = append(put, rebuild(listed, listed.Base(), next.OverrideAt(addr)))
			}
		}
	}
	setInstances(next, old, put, drop)
	notify := s.publish(key, sh, e, next, !changesNothingVisible(records, old, put))
	sh.Unlock()
	if notify {
		s.onChange(Notice{Key: key})
	}
}

// rebuild returns base with an override applied, and with the version and health state of current.
func rebuild(current, base *naming.Instance, o *naming.Override) *naming.Instance {
	in := *o.Apply(base)
	in.Healthy, in.Late, in.HealthTime = current.Healthy, current.Late, current.HealthTime
	in.Version, in.Clock, in.Unsaved = current.Version, current.Clock, current.Unsaved
	return &in
}

// Load replaces the durable part of a service with what the store holds. The results of health
// checks that were not stored yet are kept.
func (s *Views) Load(saved naming.Saved) {
	sh := s.shard(saved.Key)
	sh.Lock()
	e := sh.entry(saved.Key)
	next := saved.View(sh.servingModel())
	if e.view != nil {
		var put []*naming.Instance
		for _, listed := range e.view.All() {
			base := listed.Base()
			if !listed.Ephemeral {
				sh.sum -= checksum(listed)
				saved := naming.V1.Lookup(next.All(), listed.Addr(), false)
				if saved == nil || listed.HealthTime == 0 {
					continue
				}
				listed = loadHealth(listed, saved)
				sh.sum += checksum(listed)
				base = saved.Base()
			}
			put = append(put, rebuild(listed, base, next.OverrideAt(listed.Addr())))
		}
		next.Publications = e.view.Publications
		next.SetInstances(splice(next.All(), put, nil))
	}
	notify := s.publish(saved.Key, sh, e, next, true)
	sh.Unlock()
	if notify {
		s.onChange(Notice{Key: saved.Key})
	}
}

// SetDataModel converts all services to a data model, and notifies subscribers where that makes a
// difference. It removes nothing.
func (s *Views) SetDataModel(model naming.DataModel) {
	if s.model.Swap(uint32(model)) == uint32(model) {
		return
	}
	var changed []naming.Key
	for i := range s.shards {
		sh := &s.shards[i]
		sh.Lock()
		sh.model.Store(uint32(model))
		for key, e := range sh.entries {
			for i, r := range e.tombstones { // one of 1.x must not come to mean the whole ip:port
				e.tombstones[i].Twin = r.Twin || e.view != nil && naming.HasTwin(e.view.All(), r.Addr, true)
			}
			if e.view == nil {
				continue
			}
			next := e.view.As(model)
			visibleChange := len(next.Instances) != len(e.view.Instances)
			// 1.x applies the protection threshold to every service, 2.0 only to those with
			// metadata.
			if healthy, all := next.Count(); next.Meta == nil && healthy < all {
				visibleChange = true
			}
			if s.publish(key, sh, e, next, visibleChange) {
				changed = append(changed, key)
			}
		}
		sh.Unlock()
	}
	for _, key := range changed {
		s.onChange(Notice{Key: key})
	}
}
