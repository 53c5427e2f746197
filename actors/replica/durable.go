package replica

import (
	"maps"
	"slices"

	"nactor/internal/naming"
)

// Apply takes over what the node's own store has written, in the order of its log.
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
		s.apply(records[0].Key, records[:n])
		records = records[n:]
	}
}

// Stored returns the revision of a service's durable records. A view that is read afterwards
// includes that revision.
func (s *Views) Stored(key naming.Key) *naming.Revision { return s.stored[key.Slot()].Load() }

// apply takes over what was written about one service.
func (s *Views) apply(key naming.Key, records []naming.Record) {
	sh := s.shard(key)
	sh.Lock()
	e := sh.entry(key)
	old := e.view
	if old == nil {
		old = &naming.View{Key: key, Structure: sh.serves()}
	}
	next := shallow(old)
	laid := map[naming.Addr]bool{}
	persistent := map[naming.Addr]*naming.Instance{} // nil: deleted
	for _, r := range records {
		switch r.Kind {
		case naming.RecordService:
			next.Meta = r.Service
		case naming.RecordOverlay:
			if len(laid) == 0 {
				next.Overlays = maps.Clone(next.Overlays)
			}
			laid[r.Addr] = true
			if r.Delete {
				delete(next.Overlays, r.Addr)
			} else if next.Overlays == nil {
				next.Overlays = map[naming.Addr]*naming.Overlay{r.Addr: r.Overlay}
			} else {
				next.Overlays[r.Addr] = r.Overlay
			}
		case naming.RecordInstance:
			if persistent[r.Addr] = r.Instance; r.Delete {
				persistent[r.Addr] = nil
			}
			if len(next.Surplus) > 0 {
				next.Surplus = slices.DeleteFunc(slices.Clone(next.Surplus), func(a naming.Addr) bool { return a == r.Addr })
			}
		}
	}
	var put, drop []*naming.Instance
	for addr, in := range persistent {
		held := find(old.Instances, next.Structure, naming.Registration{Addr: addr})
		if held != nil {
			sh.sum -= sum(held)
		}
		switch {
		case in != nil:
			shown := next.Overlays[addr].Cover(in)
			sh.sum += sum(shown)
			put = append(put, shown)
		case held != nil:
			drop = append(drop, held)
			e.emptied = s.now()
		}
	}
	if last := records[len(records)-1]; last.Kind == naming.RecordService && last.Delete {
		e.emptied = 0 // the service was removed
	}
	for addr := range laid { // what lies under an overlay is shown anew
		for _, ephemeral := range []bool{true, false} {
			held := find(old.Instances, naming.V1, naming.Registration{Addr: addr, Ephemeral: ephemeral})
			if _, written := persistent[addr]; held != nil && (ephemeral || !written) {
				in := *next.Overlays[addr].Cover(held.Base())
				in.Healthy, in.Version, in.Judged, in.Clock = held.Healthy, held.Version, held.Judged, held.Clock
				put = append(put, &in)
			}
		}
	}
	next.Instances = splice(old.Instances, put, drop)
	if slices.ContainsFunc(put, func(in *naming.Instance) bool { return len(naming.AtHost(next.Instances, in.IP, in.Port)) > 1 }) {
		all := next.Instances
		var surplus []naming.Addr
		next.Instances, surplus = next.Structure.Hold(all)
		next.Surplus = append(next.Surplus, surplus...)
		for _, addr := range surplus {
			sh.sum -= sum(find(all, next.Structure, naming.Registration{Addr: addr}))
		}
	}
	told := s.show(key, sh, e, next, true)
	sh.Unlock()
	if told {
		s.onChange(Notice{Key: key})
	}
}

// Load makes the durable part of a service what the store holds, whatever it was before. The
// verdicts on the health of persistent instances stay: the store does not have them.
func (s *Views) Load(saved naming.Saved) {
	sh := s.shard(saved.Key)
	sh.Lock()
	e := sh.entry(saved.Key)
	next := saved.View(sh.serves())
	if e.view != nil {
		var put []*naming.Instance
		for _, held := range e.view.Instances {
			base := held.Base()
			if !held.Ephemeral {
				sh.sum -= sum(held)
				saved := find(next.Instances, next.Structure, held.Registration())
				if saved == nil || held.Judged == 0 {
					continue
				}
				sh.sum += sum(held)
				base = saved.Base()
			}
			in := *next.Overlays[held.Addr()].Cover(base)
			in.Healthy, in.Version, in.Judged, in.Clock = held.Healthy, held.Version, held.Judged, held.Clock
			put = append(put, &in)
		}
		next.Instances = splice(next.Instances, put, nil)
	}
	told := s.show(saved.Key, sh, e, next, true)
	sh.Unlock()
	if told {
		s.onChange(Notice{Key: saved.Key})
	}
}

// Reshape has all services shown by the rules of a structure. Readers are told where that makes a
// difference. It returns the services that this structure could not hold whole.
func (s *Views) Reshape(structure naming.Structure) (cut []naming.Key) {
	if s.structure.Swap(uint32(structure)) == uint32(structure) {
		return nil
	}
	var changed []naming.Key
	for i := range s.shards {
		sh := &s.shards[i]
		sh.Lock()
		sh.structure.Store(uint32(structure))
		for key, e := range sh.entries {
			if e.view == nil {
				continue
			}
			// What has ended in another cluster is another instance in 1.x alone.
			e.ended = slices.DeleteFunc(e.ended, func(r naming.Registration) bool {
				return slices.ContainsFunc(naming.AtHost(e.view.Instances, r.Addr.IP, r.Addr.Port), func(in *naming.Instance) bool { return in.Ephemeral })
			})
			next := e.view.As(structure)
			news := len(next.Instances) < len(e.view.Instances)
			if news {
				cut = append(cut, key)
				for _, in := range e.view.Instances {
					sh.sum -= sum(in)
				}
				for _, in := range next.Instances {
					sh.sum += sum(in)
				}
			}
			// 1.x protects every service, 2.0 only those with metadata.
			if healthy, all := next.Count(); next.Meta == nil && healthy < all {
				news = true
			}
			if s.show(key, sh, e, next, news) {
				changed = append(changed, key)
			}
		}
		sh.Unlock()
	}
	for _, key := range changed {
		s.onChange(Notice{Key: key})
	}
	return cut
}
