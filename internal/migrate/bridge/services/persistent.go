package services

import "nactor/internal/naming"

// The remote keeps a single record of a persistent instance, whoever registers its address, and the
// record outlives the bridge. So the bridge marks its records in their metadata. An application
// that registers on the remote replaces the record with an unmarked one, and owns it from then on.

// records is the bridge's sync state for a service's persistent instances.
type records struct {
	// Mark is the value of [naming.MetaBridge] in the records that this bridge creates.
	Mark   string
	listed bool // a list has arrived over the current connection
	// requested holds the writes to the remote that its lists do not reflect yet. A nil value is a
	// deletion.
	requested map[host]*naming.Instance
	shared    map[host]bool // registered by applications on both sides
}

// reset clears the state that depends on the connection.
func (r *records) reset() { r.listed, r.requested, r.shared = false, nil, nil }

// Marked returns a copy of an instance with a bridge's mark.
func Marked(in *naming.Instance, mark string) *naming.Instance {
	out := *in
	out.Metadata = in.Metadata.Merge(naming.MetadataOf(map[string]string{naming.MetaBridge: mark}))
	return &out
}

// HasMark reports whether metadata carries a bridge's mark.
func HasMark(m naming.Metadata, mark string) bool {
	value, ok := m.Get(naming.MetaBridge)
	return ok && value == mark
}

// unmark returns an instance without this bridge's mark, and whether it had the mark.
func (s *Service) unmark(in *naming.Instance) (*naming.Instance, bool) {
	if !HasMark(in.Metadata, s.Mark) {
		return in, false
	}
	out := *in
	out.Metadata = in.Metadata.Without(naming.NewMetadata(naming.Pair{Key: naming.MetaBridge}))
	return &out, true
}

// Record is a change to a persistent instance on the remote.
type Record struct {
	*naming.Instance
	Delete bool // no application registers it locally any more
	// Shared means that an application has registered the instance on the remote too, and may be
	// migrating. When it deregisters there, the bridge must register the instance at once.
	Shared bool
}

// Permit says what the bridge may do with the record of a local instance.
type Permit int

// The permits.
const (
	MayNot        Permit = iota // whatever has happened to the record, a person has done it
	MayCreate                   // create a marked record
	MayReregister               // also replace the application's record when that is deregistered
)

// Records returns the records to create and delete on the remote; updating them is up to the merge.
// Each change is returned only once, unless [Service.Failed] is called.
func (s *Service) Records(view *naming.View, permit func(*naming.Instance) Permit) (out []Record) {
	if !s.listed {
		return nil
	}
	local := map[host]*naming.Instance{}
	for _, in := range Applications(view) {
		if in.Ephemeral {
			continue
		}
		h := hostOf(in)
		local[h] = in
		may := permit(in)
		if may == MayNot {
			delete(s.requested, h)
			continue
		}
		if r := s.remote[h]; r != nil && !r.retained && (!r.marked || r.Cluster == in.Cluster) {
			if !r.marked && !s.shared[h] && may == MayReregister {
				s.markShared(h)
				out = append(out, Record{Instance: in, Shared: true})
			}
			continue
		}
		if req := s.requested[h]; req == nil || req.Cluster != in.Cluster {
			s.setRequested(h, in)
			out = append(out, Record{Instance: in})
		}
	}
	for h, r := range s.remote {
		req, requested := s.requested[h]
		deleting := requested && req == nil
		orphaned := r.marked && !r.retained && local[h] == nil
		if orphaned && !deleting {
			s.setRequested(h, nil)
			in := *r.Instance
			in.Ephemeral = false // not every server reports this field
			out = append(out, Record{Instance: &in, Delete: true})
		}
	}
	for h := range s.requested {
		if local[h] == nil && s.remote[h] == nil {
			delete(s.requested, h)
		}
	}
	for h := range s.shared {
		if r := s.remote[h]; local[h] == nil || r == nil || r.marked {
			delete(s.shared, h)
		}
	}
	return out
}

func (s *Service) markShared(h host) {
	if s.shared == nil {
		s.shared = map[host]bool{}
	}
	s.shared[h] = true
}

func (s *Service) setRequested(h host, in *naming.Instance) {
	if s.requested == nil {
		s.requested = map[host]*naming.Instance{}
	}
	s.requested[h] = in
}

// Failed records that a change from [Service.Records] failed, so that it is returned again.
func (s *Service) Failed() { s.requested = nil }

// dropConfirmed forgets the requested writes for records that have appeared, changed or disappeared
// since the previous list.
func (s *Service) dropConfirmed(before map[host]*remoteInstance) {
	for h := range s.requested {
		prev, cur := before[h], s.remote[h]
		changed := (prev == nil) != (cur == nil)
		if prev != nil && cur != nil {
			changed = cur.retained || prev.marked != cur.marked || prev.Cluster != cur.Cluster
		}
		if changed {
			delete(s.requested, h)
		}
	}
}
