package naming

import "slices"

// Record is one durable fact about a service: exactly one of Service, Instance, Overlay and
// Revision is meant, told by Kind. Delete removes the fact; then only the identifying fields count.
type Record struct {
	Kind   RecordKind
	Key    Key
	Addr   Addr // of an instance or overlay
	Delete bool

	Service  *ServiceMeta // RecordService
	Instance *Instance    // RecordInstance: persistent instances, as registered, with health
	Overlay  *Overlay     // RecordOverlay
	Revision *Revision    // RecordRevision, which is the last record of its batch
	Basis    *Basis       // RecordRevision on its way to the store: the condition of the batch
}

// Basis is the stored state that a batch of records was computed from.
type Basis struct {
	Revision Version
	// Read are the addresses that the commands were about. Nodes of the previous release write
	// without changing the revision, so the records at these addresses are compared too.
	Read []Addr
}

// RecordKind says what a [Record] is about.
type RecordKind uint8

const (
	RecordService RecordKind = iota + 1
	RecordInstance
	RecordOverlay
	RecordRevision
)

// Saved is everything durable about one service, as read back at start.
type Saved struct {
	Key       Key
	Meta      *ServiceMeta
	Instances []*Instance // as registered
	Overlays  map[Addr]*Overlay
}

// View returns what readers are shown of a service that has nothing but what is saved.
func (s Saved) View(structure Structure) *View {
	v := &View{Key: s.Key, Structure: structure, Meta: s.Meta, Instances: make([]*Instance, 0, len(s.Instances))}
	if len(s.Overlays) > 0 {
		v.Overlays = s.Overlays
	}
	for _, in := range s.Instances {
		v.Instances = append(v.Instances, s.Overlays[in.Addr()].Cover(in))
	}
	slices.SortFunc(v.Instances, (*Instance).Compare)
	v.Instances, v.Surplus = structure.Hold(v.Instances)
	return v
}
