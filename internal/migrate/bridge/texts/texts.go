// Package texts has the rules by which a bridge makes configurations the same on two sides: "here" and "there". It is pure: what both
// sides have goes in, what has to be done comes out.
//
// The bridge remembers the checksum that both sides last had in common. Who differs from it has changed something. So no clock is
// needed, unless both have.
//
// Nothing is removed because it is missing: a side must also say that somebody has removed it. A server that starts with an empty
// database is given back what it had.
//
// Imports: configs.
package texts

import (
	"cmp"
	"slices"

	"nactor/internal/configs"
)

// Sums are the checksums of configurations.
type Sums map[configs.Key]string

// Action is what has to be done about a configuration.
type Action int

// The actions.
const (
	// Bring copies it here, Send copies it there.
	Bring Action = iota
	Send
	// Decide: both have changed it, and the one counts that was changed later.
	Decide
	// RemovedThere: it is missing there. If somebody has removed it, it is removed here, else it is copied there. RemovedHere is the
	// reverse.
	RemovedThere
	RemovedHere
	// Forget: it is on neither side any more. Remember: both sides have the same now.
	Forget
	Remember
)

// Step is an action about a configuration.
type Step struct {
	configs.Key
	Action
}

// Compare returns what makes both sides the same, sorted by key. common is what they last had in common.
func Compare(common, here, there Sums) (steps []Step) {
	add := func(k configs.Key, a Action) { steps = append(steps, Step{k, a}) }
	for k, ours := range here {
		theirs, is := there[k]
		last, known := common[k]
		switch {
		case is && ours == theirs && last != ours:
			add(k, Remember)
		case is && ours == theirs:
		case is && (!known || ours == last): // at the first contact the other side counts: applications use it
			add(k, Bring)
		case is && theirs == last:
			add(k, Send)
		case is:
			add(k, Decide)
		case known && ours == last:
			add(k, RemovedThere)
		default:
			add(k, Send)
		}
	}
	for k, theirs := range there {
		if _, is := here[k]; is {
			continue
		}
		if last, known := common[k]; known && theirs == last {
			add(k, RemovedHere)
		} else {
			add(k, Bring)
		}
	}
	for k := range common {
		if _, is := here[k]; !is {
			if _, is := there[k]; !is {
				add(k, Forget)
			}
		}
	}
	slices.SortFunc(steps, func(a, b Step) int { return cmp.Or(a.Key.Compare(b.Key), cmp.Compare(a.Action, b.Action)) })
	return steps
}

// Details are what is said about a text, such as its type and description, in a form that can be compared.
type Details string

// CompareDetails returns what makes the details of a configuration the same on both sides. last is what they last had in common; "": that
// is not known, and only clocks can tell who has changed them.
func CompareDetails(last, ours, theirs Details) Action {
	switch {
	case ours == theirs:
		return Remember
	case ours == last:
		return Bring
	case theirs == last:
		return Send
	}
	return Decide
}

// few is how many configurations may vanish from the other side at a time, whatever there is.
const few = 10

// TooMany reports whether so many configurations are missing there at once that an operator has to say what that means.
func TooMany(steps []Step, common Sums) bool {
	missing := 0
	for _, s := range steps {
		if s.Action == RemovedThere {
			missing++
		}
	}
	return missing > max(few, len(common)/10)
}
