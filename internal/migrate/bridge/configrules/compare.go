// Package configrules holds the rules for syncing configs between the local cluster and the remote.
// It does no I/O: it takes the checksums of both sides and returns the steps to apply.
//
// The comparison is three-way. The baseline is the checksum that both sides last agreed on, and a
// side that differs from it has changed. Timestamps are needed only when both sides have changed.
//
// A config is never deleted just because it is missing on one side: that side's history must also
// show a deletion. So a server that starts with an empty database gets its configs back.
//
// Imports: configs.
package configrules

import (
	"cmp"
	"slices"

	"nactor/internal/configs"
)

// Sums maps configs to their checksums.
type Sums map[configs.Key]string

// Action is what a config needs in order to be in sync.
type Action int

// The actions.
const (
	// Pull copies the config from the remote, Push copies it to the remote.
	Pull Action = iota
	Push
	// Conflict means that both sides have changed the config. The later change wins.
	Conflict
	// MissingRemote means that the remote no longer has the config. If it was deleted there, it is
	// deleted locally; otherwise it is pushed again. MissingLocal is the reverse.
	MissingRemote
	MissingLocal
	// Forget removes a config from the baseline, because neither side has it. InSync updates the
	// baseline of a config that is now the same on both sides.
	Forget
	InSync
)

// Step is an action on one config.
type Step struct {
	configs.Key
	Action
}

// Compare returns the steps that bring both sides in sync, sorted by key.
func Compare(baseline, local, remote Sums) (steps []Step) {
	add := func(k configs.Key, a Action) { steps = append(steps, Step{k, a}) }
	for k, localValue := range local {
		remoteValue, exists := remote[k]
		base, known := baseline[k]
		switch {
		case exists && localValue == remoteValue && base != localValue:
			add(k, InSync)
		case exists && localValue == remoteValue:
		case exists && (!known || localValue == base): // the remote wins the first sync: applications use it
			add(k, Pull)
		case exists && remoteValue == base:
			add(k, Push)
		case exists:
			add(k, Conflict)
		case known && localValue == base:
			add(k, MissingRemote)
		default:
			add(k, Push)
		}
	}
	for k, remoteValue := range remote {
		if _, exists := local[k]; exists {
			continue
		}
		if base, known := baseline[k]; known && remoteValue == base {
			add(k, MissingLocal)
		} else {
			add(k, Pull)
		}
	}
	for k := range baseline {
		if _, exists := local[k]; !exists {
			if _, exists := remote[k]; !exists {
				add(k, Forget)
			}
		}
	}
	slices.SortFunc(steps, func(a, b Step) int { return cmp.Or(a.Key.Compare(b.Key), cmp.Compare(a.Action, b.Action)) })
	return steps
}

// Metadata is a config's type, description and tags in a comparable form.
type Metadata string

// CompareMetadata returns the action that syncs a config's metadata. base is the baseline; if it is
// "" (unknown), only timestamps can decide which side has changed.
func CompareMetadata(base, localValue, remoteValue Metadata) Action {
	switch {
	case localValue == remoteValue:
		return InSync
	case localValue == base:
		return Pull
	case remoteValue == base:
		return Push
	}
	return Conflict
}

// minMissingLimit is the lower bound of the threshold in [TooManyMissing], which is otherwise a
// tenth of all configs.
const minMissingLimit = 10

// TooManyMissing reports whether so many configs have disappeared from the remote at once that an
// operator must decide whether they were deleted or lost.
func TooManyMissing(steps []Step, baseline Sums) bool {
	missing := 0
	for _, s := range steps {
		if s.Action == MissingRemote {
			missing++
		}
	}
	return missing > max(minMissingLimit, len(baseline)/10)
}
