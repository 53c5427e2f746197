// Package merge holds the rules for syncing a durable object between the local cluster and the
// remote. It does no I/O and knows no clock.
//
// The merge is three-way and field by field. The base is what both sides last agreed on, and a side
// that differs from it has changed. If both have changed a field, the remote wins, because it serves
// the applications that have not migrated.
//
// An object is never deleted just because it is missing on one side: the caller must have evidence
// of a deletion. So a server that starts with an empty database gets its configs back.
package merge

import (
	"maps"
	"slices"
)

// Fields maps the field names of an object to comparable values. It is nil if the object does not
// exist. A field that is not in the map is unknown, and is not compared.
type Fields map[string]string

// Differing returns the sorted names of the fields that are known in both f and o, and differ.
func (f Fields) Differing(o Fields) (names []string) {
	for name, value := range f {
		if other, known := o[name]; known && other != value {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// With returns a copy of f that has the named fields of from.
func (f Fields) With(from Fields, names []string) Fields {
	out := Fields{}
	maps.Copy(out, f)
	for _, name := range names {
		out[name] = from[name]
	}
	return out
}

// Base is what is known about the past of an object.
type Base struct {
	// Fields is what both sides last agreed on; nil if that is that the object does not exist.
	Fields Fields `json:"fields"`
	// Sent has the fields of a write to the remote that has not been read back yet.
	Sent Fields `json:"sent,omitempty"`
	// Deleting means that a deletion has been sent to the remote, and has not been read back yet.
	Deleting bool `json:"deleting,omitempty"`
	// Early means that the object predates this bridge, which has not seen it on both sides. If it
	// was deleted on one side, that was meant for that side only.
	Early bool `json:"early,omitempty"`
}

// Absence says why one side lacks an object.
type Absence int

// The reasons for an absence.
const (
	Unexplained Absence = iota
	Deleted             // by a person
	Lost                // or never created
)

// State is an object on both sides.
type State struct {
	Local, Remote Fields
	// Absence applies if exactly one side has the object.
	Absence Absence
	// Touched means that something that depends on the object has changed on the side that has it.
	Touched bool
}

// Action is what an object needs.
type Action int

// The actions.
const (
	None   Action = iota // both sides are the same
	Hold                 // the object stays on one side only, until a person decides
	Update               // see Pull and Push in [Plan]
	CreateLocal
	CreateRemote
	DeleteLocal
	DeleteRemote
)

// Plan is the result of [Merge].
type Plan struct {
	Action
	// Pull and Push name the fields to copy from and to the remote.
	Pull, Push []string
	// Conflict means that a local change loses. Lost names its fields, unless it was a deletion.
	Conflict bool
	Lost     []string
	// Base replaces the previous base. It does not reflect the planned writes.
	Base Base
}

// Merge returns what brings both sides in sync.
func Merge(base Base, s State) Plan {
	if base.Deleting && s.Remote == nil {
		base = Base{}
	}
	if base.Fields == nil && s.Local == nil && len(base.Sent.Differing(s.Remote)) > 0 { // not the late copy of a deleted object
		base.Sent = nil
	}
	for name, sent := range base.Sent {
		if value, known := s.Remote[name]; known && value == sent {
			base.Fields = base.Fields.With(base.Sent, []string{name})
		}
	}
	switch {
	case s.Local == nil && s.Remote == nil:
		return Plan{}
	case s.Local == nil || s.Remote == nil:
		return mergeOneSided(base, s)
	}
	p := Plan{Base: Base{Fields: base.Fields.With(nil, nil)}}
	for _, name := range slices.Sorted(maps.Keys(s.Remote)) {
		remote := s.Remote[name]
		local, comparable := s.Local[name]
		agreed, known := base.Fields[name]
		switch {
		case !comparable:
		case local == remote:
			p.Base.Fields[name] = local
		case known && remote == agreed:
			p.Action, p.Push = Update, append(p.Push, name)
			if sent, ok := base.Sent[name]; ok { // that write may still arrive
				p.Base.Sent = p.Base.Sent.With(Fields{name: sent}, []string{name})
			}
		case known && local == agreed:
			p.Action, p.Pull = Update, append(p.Pull, name)
		default:
			p.Action, p.Pull, p.Conflict, p.Lost = Update, append(p.Pull, name), true, append(p.Lost, name)
		}
	}
	return p
}

func mergeOneSided(base Base, s State) Plan {
	have := s.Remote
	create := Plan{Action: CreateLocal, Pull: slices.Sorted(maps.Keys(s.Remote)), Base: base}
	if have == nil {
		have = s.Local
		create = Plan{Action: CreateRemote, Push: slices.Sorted(maps.Keys(s.Local)), Base: base}
	}
	changed := base.Fields.Differing(have)
	switch {
	case base.Fields == nil, s.Absence == Lost, base.Early && len(changed) > 0:
		return create
	case base.Early:
		return Plan{Action: Hold, Base: Base{Fields: have, Early: true}}
	case s.Absence == Unexplained:
		return Plan{Action: Hold, Base: base}
	case s.Local != nil:
		return Plan{Action: DeleteLocal, Conflict: len(changed) > 0 || s.Touched, Lost: changed, Base: base}
	case len(changed) > 0 || s.Touched:
		create.Conflict = true
		return create
	}
	return Plan{Action: DeleteRemote, Base: base}
}

// TooManyMissing reports whether so many of all configs have disappeared from the remote at once
// that an operator must decide whether they were deleted or lost.
func TooManyMissing(missing, all int) bool { return missing > max(10, all/10) }
