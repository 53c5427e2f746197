package naming

import (
	"context"
	"slices"
)

// Structure names one of the two structures of a service.
type Structure uint8

// The structures of Nacos 1.x and 2.0.
const (
	V1 Structure = 1
	V2 Structure = 2
)

func (s Structure) String() string {
	if s == V1 {
		return "v1"
	}
	return "v2"
}

// Other returns the structure that s is not.
func (s Structure) Other() Structure { return V1 + V2 - s }

// Hold returns those of some sorted instances that the structure can hold: 1.x all, 2.0 one of
// each kind for an ip:port. Of ephemeral ones it is the one that was registered last, of
// persistent ones the first; surplus are the addresses of the other persistent ones.
func (s Structure) Hold(all []*Instance) (kept []*Instance, surplus []Addr) {
	crowded := false
	for i := 1; i < len(all) && !crowded; i++ {
		crowded = all[i].Cluster != all[i-1].Cluster && all[i].CompareHost(all[i-1]) == 0
	}
	if s == V1 || !crowded {
		return all, nil
	}
	for _, in := range all {
		twin := len(kept) - 1
		for twin >= 0 && kept[twin].CompareHost(in) == 0 && kept[twin].Ephemeral != in.Ephemeral {
			twin--
		}
		switch {
		case twin < 0 || kept[twin].CompareHost(in) != 0:
			kept = append(kept, in)
		case !in.Ephemeral:
			surplus = append(surplus, in.Addr())
		case in.Version.Compare(kept[twin].Version) > 0:
			kept = append(slices.Delete(kept, twin, twin+1), in)
		}
	}
	return kept, surplus
}

// As returns what readers are shown of a service by the rules of a structure: the whole of a conversion. What
// 2.0 cannot hold is left out; see [Structure.Hold]. The instances are shared.
func (v *View) As(s Structure) *View {
	if v == nil || v.Structure == s {
		return v
	}
	out := &View{Key: v.Key, Revision: v.Revision, Structure: s, Meta: v.Meta, Overlays: v.Overlays}
	var surplus []Addr
	out.Instances, surplus = s.Hold(v.Instances)
	out.Surplus = append(slices.Clip(v.Surplus), surplus...)
	return out
}

// Layout says by whose rules services are kept.
type Layout struct {
	Serves      Structure // takes the commands, and is what readers are shown; 0: V2
	DoubleWrite bool      // the way to the other structure is open, so that it can be looked at
}

// Keeps reports whether a structure can be looked at.
func (l Layout) Keeps(s Structure) bool { return l.DoubleWrite || l.Serving() == s }

// Serving returns the structure that serves.
func (l Layout) Serving() Structure {
	if l.Serves == V1 {
		return V1
	}
	return V2
}

// InStructure carries out a command on the structure that it names, whichever serves: an operator's
// repair. On the one that serves it is the command itself. What it does to the other is not
// written down and shown to no reader, and lasts for some seconds, or until the service changes. Kind
// [KindInvalid] where the structure is not kept.
type InStructure struct {
	Structure Structure
	Command   Command
}

// Show asks what a structure holds of a service: Result.Shown, nil for nothing. It changes
// nothing.
type Show struct{ Structure Structure }

func (InStructure) isCommand() {}
func (Show) isCommand()        {}

// Structures shows single structures, whichever serves. Error kind [KindUnavailable] when
// the node that has to be asked does not answer before ctx ends.
type Structures interface {
	// ViewIn returns what a structure holds of a service, or nil. Where the structure is not
	// kept that is nothing.
	ViewIn(ctx context.Context, key Key, s Structure) (*View, error)
	// ServicesIn returns the services that a structure has in a namespace, sorted; of all
	// namespaces for "".
	ServicesIn(ctx context.Context, namespace string, s Structure) ([]Key, error)
}
