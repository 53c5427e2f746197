package service

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"nactor/internal/naming"
)

// State is one service by the rules of 1.x or of 2.0. Not safe for concurrent use.
type State struct {
	key       naming.Key
	structure naming.Structure    // whose rules it goes by
	born      bool                // readers know the service
	ticks     bool                // due is set
	meta      *naming.ServiceMeta // what an operator said; nil: nothing
	instances []*naming.Instance  // as readers see them, sorted by address
	overlays  map[naming.Addr]overlay
	laid      map[naming.Addr]*naming.Overlay // overlays as views show them; nil: to be made anew

	// waiting are the instances of others at addresses that are listed. publish.go says who waits for whom. Only the
	// owner knows them.
	waiting map[naming.Addr]waiters
	// left has when an application has deregistered an address at which a bridge has taken over.
	left map[naming.Addr]naming.Version

	touched naming.Instant // last change
	due     naming.Instant // when a tick may next change something
}

// overlay is an operator's change of one address. Of an instance that is gone it is remembered for a
// while, so that a quick registration finds it.
type overlay struct {
	*naming.Overlay
	gone  bool
	since naming.Instant // when it was gone
}

// New returns a service that does not exist yet; its first command may bring it to life.
func New(structure naming.Structure, key naming.Key) *State {
	return &State{key: key, structure: structure}
}

// Structure tells whose rules the state goes by.
func (s *State) Structure() naming.Structure { return s.structure }

// Exists reports whether readers know the service.
func (s *State) Exists() bool { return s.born }

// Len returns the number of instances.
func (s *State) Len() int { return len(s.instances) }

// Deadline returns when a tick may next change something; false: not before another command.
func (s *State) Deadline() (naming.Instant, bool) { return s.due, s.ticks }

// Instances returns the instances, sorted by address. The slice is good until the next step.
func (s *State) Instances() []*naming.Instance { return s.instances }

// View returns the picture that readers are shown; nil: there is no such service.
func (s *State) View() *naming.View {
	if !s.born {
		return nil
	}
	if s.laid == nil && len(s.overlays) > 0 {
		s.laid = make(map[naming.Addr]*naming.Overlay, len(s.overlays))
		for addr, o := range s.overlays {
			s.laid[addr] = o.Overlay
		}
	}
	return &naming.View{Key: s.key, Structure: s.structure, Meta: s.meta, Instances: slices.Clone(s.instances), Overlays: s.laid}
}

// Follow makes the state what a view shows, by the view's rules; nil: the service has ended. An
// instance whose registration is the same keeps its clock; any other one is granted a full time-out
// from now on, or half of it if it is unhealthy. Nothing has to be written down.
func (s *State) Follow(now naming.Instant, view *naming.View) {
	old := *s
	*s = State{key: s.key, structure: s.structure, waiting: s.waiting, left: s.left}
	if view == nil {
		s.waiting, s.left = nil, nil
		return
	}
	s.structure, s.born, s.meta, s.touched = view.Structure, true, view.Meta, now
	if old.born && len(old.instances)+len(view.Instances) == 0 {
		s.touched = old.touched // an empty service keeps its age
	}
	s.instances = append(old.instances[:0:0], view.Instances...)
	held := old.instances
	for i, in := range s.instances {
		for len(held) > 0 && held[0].Compare(in) < 0 {
			held = held[1:]
		}
		if in.Ephemeral {
			var before *naming.Instance
			if len(held) > 0 && held[0].Compare(in) == 0 {
				before = held[0]
			}
			s.instances[i] = clocked(in, before, now)
		}
	}
	for addr, o := range view.Overlays {
		since := now
		if was, ok := old.overlays[addr]; ok && was.gone {
			since = was.since
		}
		if s.overlays == nil {
			s.overlays = make(map[naming.Addr]overlay, len(view.Overlays))
		}
		s.overlays[addr] = overlay{Overlay: o, gone: len(s.at(addr)) == 0, since: since}
	}
	maps.DeleteFunc(s.waiting, func(a naming.Addr, _ waiters) bool { return !s.Has(a) })
	maps.DeleteFunc(s.left, func(a naming.Addr, _ naming.Version) bool { return !s.Has(a) })
	s.wake(now)
}

// clocked returns an instance that another node may have registered, with a clock.
func clocked(in, before *naming.Instance, now naming.Instant) *naming.Instance {
	if in.Clock == nil {
		own := *in
		own.Clock = &naming.BeatClock{}
		in = &own
	}
	// The version before is the later one if a standalone node did not publish a renewal.
	if before == nil || before.Version.Compare(in.Version) < 0 || before.Version == in.Version && before.Judged != in.Judged {
		if !in.Healthy && in.Client == nil { // nobody has heard of it for long; one that lives sends several heartbeats in half of the time-out
			now = now.Add(-naming.DeleteTimeout(in.Metadata) / 2)
		}
		in.Clock.Grant(now)
	} else if before.Clock != in.Clock {
		in.Clock.Join(before.Clock)
	}
	return in
}

// Listen has each instance that a view lists, too, share what is known of its heartbeats: both may have a clock
// of their own when two nodes have changed the service at once.
func (s *State) Listen(view *naming.View) {
	if view == nil {
		return
	}
	listed := view.Instances
	for _, in := range s.instances {
		for len(listed) > 0 && listed[0].Compare(in) < 0 {
			listed = listed[1:]
		}
		if len(listed) == 0 {
			return
		}
		if o := listed[0]; o.Clock != in.Clock && o.Clock != nil && in.Clock != nil && o.Compare(in) == 0 && o.Client.Same(in.Client) {
			in.Clock.Join(o.Clock)
			o.Clock.Join(in.Clock)
		}
	}
}

// wake makes sure that a tick comes at t at the latest.
func (s *State) wake(t naming.Instant) {
	if !s.ticks || t < s.due {
		s.due, s.ticks = t, true
	}
}

// search returns where the first instance at an address is, or would be.
func (s *State) search(a naming.Addr) int {
	i, _ := slices.BinarySearchFunc(s.instances, a, func(in *naming.Instance, a naming.Addr) int {
		return cmp.Or(strings.Compare(in.IP, a.IP), cmp.Compare(in.Port, a.Port), strings.Compare(in.Cluster, a.Cluster))
	})
	return i
}

// find returns the place of the instance that a client means by an address, or -1. In 2.0 the
// cluster is none of it.
func (s *State) find(a naming.Addr, ephemeral bool) int {
	if s.structure != naming.V1 {
		a.Cluster = ""
	}
	for i := s.search(a); i < len(s.instances); i++ {
		in := s.instances[i]
		if in.IP != a.IP || in.Port != a.Port || s.structure == naming.V1 && in.Cluster != a.Cluster {
			break
		}
		if in.Ephemeral == ephemeral {
			return i
		}
	}
	return -1
}

// at returns what is at the very address: an ephemeral and a persistent instance at most. Elements may be
// replaced.
func (s *State) at(a naming.Addr) []*naming.Instance {
	first := s.search(a)
	end := first
	for end < len(s.instances) && s.instances[end].Addr() == a {
		end++
	}
	return s.instances[first:end]
}

// insert adds an instance that is not there.
func (s *State) insert(in *naming.Instance) {
	i, _ := slices.BinarySearchFunc(s.instances, in, (*naming.Instance).Compare)
	s.instances = slices.Insert(s.instances, i, in)
}

// Has reports whether a client's ephemeral instance is at an address.
func (s *State) Has(a naming.Addr) bool { return s.find(a, true) >= 0 }
