package naming

import (
	"slices"
	"time"
)

// Override is an operator's change to one instance (PUT and PATCH /instance, metadata/batch). Like
// Nacos 2.0's InstanceMetadata, it leaves the registration untouched and survives a
// re-registration. Immutable.
type Override struct {
	Weight  float64
	Enabled bool

	// An inherited field is one that the operator has not set, so the registration decides it. Its
	// value above is a copy of the registration's.
	InheritsWeight  bool
	InheritsEnabled bool

	Metadata Metadata

	Guesses Guesses // the fields that no operator is known to have set

	// KeptUntil is the Unix time in ms until which an offline override outlives its instance, or 0.
	KeptUntil int64
	// WholeHost means that a kept override also keeps the service's other addresses at its IP offline.
	WholeHost bool
}

// MaxKeep limits how far ahead [Override.KeptUntil] may be set.
const MaxKeep = 365 * 24 * time.Hour

// Apply returns a copy of base with o applied, or base itself if o is nil.
func (o *Override) Apply(base *Instance) *Instance {
	if o == nil {
		return base
	}
	o = o.YieldTo(base, false) // at once; the store follows
	resolved := o.Inherit(base.Weight, base.Enabled)
	out := *base
	out.Weight = resolved.Weight
	out.Enabled = resolved.Enabled
	out.Metadata = base.Metadata.Merge(o.Metadata)
	out.Registered = base
	return &out
}

// Inherit returns a copy of o with the given values in its inherited fields.
func (o *Override) Inherit(weight float64, enabled bool) Override {
	out := *o
	if o.InheritsWeight {
		out.Weight = weight
	}
	if o.InheritsEnabled {
		out.Enabled = enabled
	}
	return out
}

// Empty reports whether the override sets nothing.
func (o *Override) Empty() bool { return o.InheritsWeight && o.InheritsEnabled && o.Metadata.Empty() }

// SetsEnabled reports whether the operator decides if the instance is online. o may be nil.
func (o *Override) SetsEnabled() bool { return o != nil && !o.InheritsEnabled }

// Offline reports whether the operator has taken the instance offline. o may be nil.
func (o *Override) Offline() bool { return o.SetsEnabled() && !o.Enabled }

// KeptAt returns [Override.KeptUntil] if that is still ahead, and otherwise 0. o may be nil.
func (o *Override) KeptAt(now time.Time) int64 {
	if o == nil || o.KeptUntil <= now.UnixMilli() {
		return 0
	}
	return o.KeptUntil
}

// Same reports whether two overrides are equal. Either may be nil.
func (o *Override) Same(p *Override) bool {
	if o == nil || p == nil {
		return o == p
	}
	sameFields := o.InheritsWeight == p.InheritsWeight && o.InheritsEnabled == p.InheritsEnabled && slices.Equal(o.Guesses, p.Guesses)
	sameDrain := o.KeptUntil == p.KeptUntil && o.WholeHost == p.WholeHost
	return sameFields && sameDrain && o.Weight == p.Weight && o.Enabled == p.Enabled && o.Metadata.Equal(p.Metadata)
}
