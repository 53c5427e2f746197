package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"nactor/internal/naming"
)

// State is one service in one data model. It is not safe for concurrent use.
type State struct {
	key           naming.Key
	model         naming.DataModel
	exists        bool                // the service is visible to readers
	hasDeadline   bool                // deadline is set
	meta          *naming.ServiceMeta // nil unless set by an operator
	instances     []*naming.Instance  // with overrides applied, sorted; includes hidden ones
	publications  naming.Publications
	overrides     map[naming.Addr]override
	viewOverrides map[naming.Addr]*naming.Override // cache for View; nil if stale
	drainedHosts  naming.DrainedHosts

	// standbys are the unlisted mirrored registrations of listed addresses; see register.go.
	// They are not replicated.
	standbys map[naming.Addr]*naming.Instance
	// deregistered has the version of each deregistration after which a mirrored instance took
	// over.
	deregistered map[naming.Addr]naming.Version

	lastChange naming.Instant
	deadline   naming.Instant // when a tick may next change something
}

// override is an operator's change to one address. It outlives its instance for a while, so that it
// still applies after a quick re-registration.
type override struct {
	*naming.Override
	orphaned bool
	loaded   bool           // it was orphaned already when this node loaded it
	since    naming.Instant // when it was orphaned
}

// New returns the state of a service that does not exist yet. Its first command may create it.
func New(model naming.DataModel, key naming.Key) *State {
	return &State{key: key, model: model}
}

// DataModel returns the state's data model.
func (s *State) DataModel() naming.DataModel { return s.model }

// Exists reports whether the service is visible to readers.
func (s *State) Exists() bool { return s.exists }

// Len returns the number of instances.
func (s *State) Len() int { return len(s.instances) }

// Deadline returns when a tick may next change the service, or false if no tick is needed before
// the next command.
func (s *State) Deadline() (naming.Instant, bool) { return s.deadline, s.hasDeadline }

// Instances returns the instances, sorted by address. The slice is valid until the next step.
func (s *State) Instances() []*naming.Instance { return s.instances }

// View returns a snapshot for readers, or nil if the service does not exist.
func (s *State) View() *naming.View {
	if !s.exists {
		return nil
	}
	v := &naming.View{
		Key: s.key, DataModel: s.model, Meta: s.meta, Publications: slices.Clone(s.publications),
		Overrides: s.overridesForView(), DrainedHosts: s.drainedHosts,
	}
	v.SetInstances(slices.Clone(s.instances))
	return v
}

func (s *State) overridesForView() map[naming.Addr]*naming.Override {
	if s.viewOverrides == nil && len(s.overrides) > 0 {
		s.viewOverrides = make(map[naming.Addr]*naming.Override, len(s.overrides))
		for addr, o := range s.overrides {
			s.viewOverrides[addr] = o.Override
		}
	}
	return s.viewOverrides
}

// overridesChanged updates what is derived from the overrides. wholeHost says whether the change
// concerns the drain of a host.
func (s *State) overridesChanged(wholeHost bool) {
	s.viewOverrides = nil
	if wholeHost {
		s.drainedHosts = naming.DrainedHostsOf(s.overridesForView())
	}
}

// Sync replaces the state, including its data model, with that of view. A nil view removes the
// service. An instance whose registration is unchanged keeps its clock, and so does one that is
// known to be missing heartbeats; any other gets a full timeout from now. Nothing needs to be
// persisted.
func (s *State) Sync(now naming.Instant, view *naming.View) {
	old := *s
	*s = State{key: s.key, model: s.model, standbys: s.standbys, deregistered: s.deregistered}
	if view == nil {
		s.standbys, s.deregistered = nil, nil
		return
	}
	s.model, s.exists, s.meta, s.lastChange = view.DataModel, true, view.Meta, now
	if old.exists && len(old.instances)+len(view.All()) == 0 {
		s.lastChange = old.lastChange // an empty service keeps its age
	}
	s.instances, s.publications = slices.Clone(view.All()), slices.Clone(view.Publications)
	previous := old.instances
	for i, in := range s.instances {
		for len(previous) > 0 && previous[0].Compare(in) < 0 {
			previous = previous[1:]
		}
		if in.Ephemeral && !in.Published() {
			var before *naming.Instance
			if len(previous) > 0 && previous[0].Compare(in) == 0 {
				before = previous[0]
			}
			s.instances[i] = withClock(in, before, now)
		}
	}
	s.drainedHosts = view.DrainedHosts
	for addr, o := range view.Overrides {
		prev, known := old.overrides[addr]
		if !prev.orphaned {
			prev.since, prev.loaded = now, !known
		}
		if s.overrides == nil {
			s.overrides = make(map[naming.Addr]override, len(view.Overrides))
		}
		s.overrides[addr] = override{Override: o, orphaned: len(s.at(addr)) == 0, loaded: prev.loaded, since: prev.since}
	}
	maps.DeleteFunc(s.standbys, func(a naming.Addr, _ *naming.Instance) bool { return !s.Has(a) })
	maps.DeleteFunc(s.deregistered, func(a naming.Addr, _ naming.Version) bool { return !s.Has(a) })
	s.scheduleTick(now)
}

// withClock gives a heartbeat clock to an instance that another node may have registered.
func withClock(in, before *naming.Instance, now naming.Instant) *naming.Instance {
	if in.Clock == nil {
		copied := *in
		copied.Clock = &naming.BeatClock{}
		in = &copied
	}
	// Reset the timeout if the registration or its health is new. The old copy can have the later
	// version, because a standalone node does not publish renewals.
	newRegistration := before == nil || before.Version.Compare(in.Version) < 0
	newHealth := before != nil && before.Version == in.Version && before.HealthTime != in.HealthTime
	if newRegistration || newHealth {
		switch {
		case in.Client != nil || in.Healthy && !in.Late:
			in.Clock.ResetTimeout(now)
		case in.Clock.TimeoutStart() == 0: // unknown: half the timeout is enough for a live one to beat several times
			in.Clock.ResetTimeout(now.Add(-naming.DeleteTimeout(in.Metadata) / 2))
		}
	} else if before.Clock != in.Clock {
		in.Clock.Merge(before.Clock)
	}
	return in
}

// MergeClocks merges the heartbeat clocks of the instances that are in both the state and view.
// They can have separate clocks when two nodes changed the service concurrently.
func (s *State) MergeClocks(view *naming.View) {
	if view == nil {
		return
	}
	listed := view.All()
	for _, in := range s.instances {
		for len(listed) > 0 && listed[0].Compare(in) < 0 {
			listed = listed[1:]
		}
		if len(listed) == 0 {
			return
		}
		o := listed[0]
		separateClocks := o.Clock != in.Clock && o.Clock != nil && in.Clock != nil
		if separateClocks && o.Compare(in) == 0 && o.Client.Same(in.Client) {
			in.Clock.Merge(o.Clock)
			o.Clock.Merge(in.Clock)
		}
	}
}

// scheduleTick makes sure that a tick is due at t or earlier.
func (s *State) scheduleTick(t naming.Instant) {
	if !s.hasDeadline || t < s.deadline {
		s.deadline, s.hasDeadline = t, true
	}
}

// search returns the index of the first instance at an address, or where it would be inserted.
func (s *State) search(a naming.Addr) int {
	i, _ := slices.BinarySearchFunc(s.instances, a, func(in *naming.Instance, a naming.Addr) int {
		return cmp.Or(strings.Compare(in.IP, a.IP), cmp.Compare(in.Port, a.Port), strings.Compare(in.Cluster, a.Cluster))
	})
	return i
}

// find returns the index of the instance that a client's address refers to, or -1. See
// [naming.DataModel.Lookup].
func (s *State) find(a naming.Addr, ephemeral bool) int {
	return s.index(s.model.Lookup(s.instances, a, ephemeral))
}

// findExact is like find, but the cluster must match in both data models.
func (s *State) findExact(a naming.Addr, ephemeral bool) int {
	return s.index(naming.V1.Lookup(s.instances, a, ephemeral))
}

// index returns the index of an instance of the service, or -1 for nil.
func (s *State) index(in *naming.Instance) int {
	if in == nil {
		return -1
	}
	i, _ := slices.BinarySearchFunc(s.instances, in, (*naming.Instance).Compare)
	return i
}

// at returns the instances at exactly this address. The caller may replace elements of the result.
func (s *State) at(a naming.Addr) []*naming.Instance {
	first := s.search(a)
	end := first
	for end < len(s.instances) && s.instances[end].Addr() == a {
		end++
	}
	return s.instances[first:end]
}

// insert adds a new instance in sort order.
func (s *State) insert(in *naming.Instance) {
	i, _ := slices.BinarySearchFunc(s.instances, in, (*naming.Instance).Compare)
	s.instances = slices.Insert(s.instances, i, in)
}

// Has reports whether an ephemeral instance is registered at an address.
func (s *State) Has(a naming.Addr) bool { return s.find(a, true) >= 0 }
