package replica

import "nactor/internal/naming"

// The health of a persistent instance reaches a replica on two paths. The owner replicates the result
// of a check at once, which needs neither a disk nor a quorum, and then rewrites the instance's record.
// [naming.Instance.Unsaved] marks the time in between. The two paths do not commute: a record that
// arrives first gives the health its own time. So the owner has the last word, by replicating a health
// that a record has set, and by answering a node that reports such a time.

// withHealth returns a stored persistent instance with a health state.
func withHealth(stored *naming.Instance, healthy bool, at uint64) *naming.Instance {
	in := *stored
	in.Healthy, in.HealthTime, in.Unsaved = healthy, at, healthy != stored.Healthy
	return &in
}

// applyHealth returns the instance that replaces listed, which may be nil, when its record is applied.
// written is when the owner wrote the record, or 0 if that is unknown. A record can take seconds to
// commit, so it yields to a later check.
func applyHealth(meta *naming.ServiceMeta, listed, stored *naming.Instance, written uint64) *naming.Instance {
	switch {
	case listed == nil:
		return withHealth(stored, stored.Healthy, 0)
	case listed.Healthy == stored.Healthy, written != 0 && listed.HealthTime > written && !meta.Unchecked(listed.Cluster):
		return withHealth(stored, listed.Healthy, listed.HealthTime)
	case written == 0:
		written = listed.HealthTime + 1 // so that it wins against delayed results
	}
	return withHealth(stored, stored.Healthy, max(written, listed.HealthTime))
}

// loadHealth is applyHealth for a record of unknown age. Only a result that was never stored is kept.
func loadHealth(listed, stored *naming.Instance) *naming.Instance {
	if listed.Unsaved {
		return withHealth(stored, listed.Healthy, listed.HealthTime)
	}
	return applyHealth(nil, listed, stored, 0)
}

// writeTime returns when the first n records were written. In a cluster the revision that ends their
// batch has that time.
func writeTime(records []naming.Record, n int) uint64 {
	if n < len(records) && records[n].Revision != nil && records[n].Revision.Slot == records[0].Key.Slot() {
		return records[n].Revision.ID.Time
	}
	return records[0].Time
}

// changesNothingVisible reports whether records only rewrite instances as readers already see them.
func changesNothingVisible(records []naming.Record, old *naming.View, put []*naming.Instance) bool {
	for _, r := range records {
		if r.Kind != naming.RecordInstance || r.Delete {
			return false
		}
	}
	for _, in := range put {
		same := false
		for _, listed := range naming.AtHost(old.All(), in.IP, in.Port) {
			same = same || listed.Same(in)
		}
		if !same {
			return false
		}
	}
	return true
}

// mergeHealth merges the health of a persistent instance where the rules differ from those for
// heartbeats. It returns false if they do not.
func (m *merger) mergeHealth(listed *naming.Instance, r naming.Registration, from Source, timestamp func() uint64) bool {
	switch alive := from == AtNewOwner && r.Health == naming.Healthy && !listed.Healthy; {
	case alive && listed.Unsaved: // this node was cut off, probably from the instance too
		r.HealthTime = timestamp()
		m.accept(listed, r)
	case r.Unchanged(): // see [Views.vouchesFor]
	case !m.views.synced.Load() && r.HealthTime > listed.HealthTime: // a starting node knows only its store
		m.accept(listed, r)
	case alive && r.HealthTime < listed.HealthTime: // the store has confirmed the failure
		m.Newer = append(m.Newer, listed.Registration())
	case from == FromOwner && r.HealthTime < listed.HealthTime && listed.Healthy == (r.Health < naming.Unhealthy):
		m.Newer = append(m.Newer, listed.Registration()) // the record has overtaken its result
	default:
		return false
	}
	return true
}

// vouchesFor reports whether anti-entropy includes a persistent instance although its health has never
// changed. A node that was cut off may have failed all its checks, and must learn that others did not.
func (s *Views) vouchesFor(v *naming.View, in *naming.Instance) bool {
	return !in.Ephemeral && in.Healthy && s.synced.Load() && !v.Meta.Unchecked(in.Cluster)
}
