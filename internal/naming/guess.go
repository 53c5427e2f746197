package naming

import (
	"slices"
	"strconv"
	"strings"
)

// Guess marks a field of an [Override] as inferred: Nacos listed another value than the application
// then registered, which is either an operator's or merely outdated. The field holds only while the
// application registers what it did at first.
type Guess struct {
	Field Field
	First string // see [Field.Of]
}

// Field names the weight of an instance, whether it is online, or a key of its metadata. The names are stored.
type Field string

// The fields other than metadata.
const (
	WeightField  Field = "weight"
	EnabledField Field = "enabled"
)

const metadataPrefix = "metadata."

// MetadataField returns the field of a metadata key.
func MetadataField(key string) Field { return Field(metadataPrefix + key) }

// IsMetadata reports whether the field is a key of the metadata.
func (f Field) IsMetadata() bool { return strings.HasPrefix(string(f), metadataPrefix) }

func (f Field) key() string { return strings.TrimPrefix(string(f), metadataPrefix) }

// Of returns the value of the field in an instance, after a "=", or "" if it has none.
func (f Field) Of(in *Instance) string {
	switch f {
	case WeightField:
		return "=" + strconv.FormatFloat(in.Weight, 'g', -1, 64)
	case EnabledField:
		return "=" + strconv.FormatBool(in.Enabled)
	}
	if value, ok := in.Metadata.Get(f.key()); ok {
		return "=" + value
	}
	return ""
}

// Guesses has several entries for a field if a batch registered several values at one address. Immutable.
type Guesses []Guess

// Without returns the guesses about other fields than those that drop selects.
func (gs Guesses) Without(drop func(Field) bool) (kept Guesses) {
	for _, g := range gs {
		if !drop(g.Field) {
			kept = append(kept, g)
		}
	}
	return kept
}

// Fields returns the names of the guessed fields, sorted.
func (gs Guesses) Fields() (names []string) {
	for _, g := range gs {
		names = append(names, string(g.Field))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Flat returns fields and values in turn, as they are stored and sent.
func (gs Guesses) Flat() (flat []string) {
	for _, g := range gs {
		flat = append(flat, string(g.Field), g.First)
	}
	return flat
}

// GuessesOf is the inverse of [Guesses.Flat].
func GuessesOf(flat []string) (gs Guesses) {
	for ; len(flat) >= 2; flat = flat[2:] {
		gs = append(gs, Guess{Field(flat[0]), flat[1]})
	}
	return gs
}

// CopyProcess is the lost process that holds the connections of the instances copied from a replaced Nacos.
const CopyProcess = "java"

// MayBeCopy reports whether an instance may come from a replaced Nacos rather than from its application.
// Persistent copies, and those that heartbeats keep, have no mark of their own.
func (i *Instance) MayBeCopy() bool {
	awaitsClient := i.Client != nil && i.Client.Node == CopyProcess
	return awaitsClient || i.Precedence == ByHeartbeat || !i.Ephemeral
}

// Sets reports whether the override decides a field. o may be nil.
func (o *Override) Sets(f Field) bool {
	switch {
	case o == nil:
		return false
	case f == WeightField:
		return !o.InheritsWeight
	case f == EnabledField:
		return !o.InheritsEnabled
	}
	_, ok := o.Metadata.Get(f.key())
	return ok
}

// WithGuesses returns a copy of o with the guessed fields of a patch, except those that o already sets.
func (o *Override) WithGuesses(p Patch) Override {
	out := *o
	added := p.Guesses.Without(o.Sets)
	out.Guesses = slices.Concat(o.Guesses, added)
	for _, g := range added {
		switch {
		case g.Field == WeightField && p.Weight != nil:
			out.Weight, out.InheritsWeight = *p.Weight, false
		case g.Field == EnabledField && p.Enabled != nil:
			out.Enabled, out.InheritsEnabled = *p.Enabled, false
		case g.Field.IsMetadata() && p.Metadata != nil:
			value, _ := p.Metadata.Get(g.Field.key())
			out.Metadata = out.Metadata.Merge(NewMetadata(Pair{g.Field.key(), value}))
		}
	}
	return out
}

// YieldTo returns o without the guessed fields that a registration has changed, or o itself if there
// are none. If it may be the copy that they were guessed from, their own values are no change.
func (o *Override) YieldTo(registered *Instance, mayBeCopy bool) *Override {
	for _, g := range o.Guesses {
		value := g.Field.Of(registered)
		asAtFirst := slices.Contains(o.Guesses, Guess{g.Field, value})
		asCopied := mayBeCopy && value == g.Field.Of(&Instance{Weight: o.Weight, Enabled: o.Enabled, Metadata: o.Metadata})
		if !asAtFirst && !asCopied {
			o = o.without(g.Field)
		}
	}
	return o
}

func (o *Override) without(f Field) *Override {
	out := *o
	out.Guesses = o.Guesses.Without(func(other Field) bool { return other == f })
	switch f {
	case WeightField:
		out.InheritsWeight = true
	case EnabledField:
		out.InheritsEnabled = true
	default:
		out.Metadata = o.Metadata.Without(NewMetadata(Pair{Key: f.key()}))
	}
	return &out
}
