package naming

import "slices"

// Record is one durable write for a service. Kind selects which of Service, Instance, Override and
// Revision is set. If Delete is set, only the identifying fields are used.
type Record struct {
	Kind   RecordKind
	Key    Key
	Addr   Addr // of an instance or override
	Delete bool
	Time   uint64 // cluster time at which a standalone server wrote it; not stored

	Service      *ServiceMeta  // RecordService
	Instance     *Instance     // RecordInstance: a persistent instance as registered, with its health
	Override     *Override     // RecordOverride
	Revision     *Revision     // RecordRevision, which is the last record of its batch
	Precondition *Precondition // RecordRevision, when writing: the batch applies only if this holds
}

// Record returns the record of a persistent instance: its registration, with its current health.
func (i *Instance) Record(key Key) Record {
	base := i.Base()
	if base.Healthy != i.Healthy {
		b := *base
		b.Healthy = i.Healthy
		base = &b
	}
	return Record{Kind: RecordInstance, Key: key, Addr: i.Addr(), Instance: base}
}

// Precondition is the stored state that a batch of records was computed from.
type Precondition struct {
	Revision Version
}

// RecordKind is the type of a [Record].
type RecordKind uint8

const (
	RecordService RecordKind = iota + 1
	RecordInstance
	RecordOverride
	RecordRevision
)

// Saved is the durable state of one service, as loaded at startup.
type Saved struct {
	Key       Key
	Meta      *ServiceMeta
	Instances []*Instance // as registered
	Overrides map[Addr]*Override
}

// View returns the view of a service that has only its durable state.
func (s Saved) View(model DataModel) *View {
	v := &View{Key: s.Key, DataModel: model, Meta: s.Meta, Instances: make([]*Instance, 0, len(s.Instances))}
	if len(s.Overrides) > 0 {
		v.Overrides, v.DrainedHosts = s.Overrides, DrainedHostsOf(s.Overrides)
	}
	for _, in := range s.Instances {
		v.Instances = append(v.Instances, v.OverrideAt(in.Addr()).Apply(in))
	}
	slices.SortFunc(v.Instances, (*Instance).Compare)
	v.SetInstances(v.Instances)
	return v
}
