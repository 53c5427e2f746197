package namingtest

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nactor/internal/naming"
)

// replica is what another node knows of a service: what was written down, and of each instance
// the greatest registration that an event has yielded.
type replica struct {
	Ledger
	told []naming.Registration
}

// took takes over what a step of a structure did.
func (r *replica) took(s naming.Structure, e naming.Effects) {
	r.Write(e.Records)
	r.told = slices.DeleteFunc(r.told, func(was naming.Registration) bool { // a record says how the instance is
		return !was.Ephemeral && slices.ContainsFunc(e.Records, func(r naming.Record) bool {
			return r.Kind == naming.RecordInstance && r.Addr == was.Addr
		})
	})
	for _, event := range e.Events {
		if told, ok := event.Registration(); ok && event.Instance != nil {
			r.merge(s, told)
		}
	}
}

func (r *replica) merge(s naming.Structure, told naming.Registration) {
	i := slices.IndexFunc(r.told, func(was naming.Registration) bool {
		return was.Ephemeral == told.Ephemeral && (was.Addr == told.Addr || told.Ephemeral && s.SameInstance(was.Addr, told.Addr))
	})
	if i < 0 {
		r.told = append(r.told, told)
	} else if c := told.Version.Compare(r.told[i].Version); c > 0 || c == 0 && told.Judged > r.told[i].Judged {
		r.told[i] = told
	}
}

// view returns what the other node shows.
func (r *replica) view(s naming.Structure) *naming.View {
	saved := r.Saved(testKey)
	for _, told := range r.told {
		i := slices.IndexFunc(saved.Instances, func(in *naming.Instance) bool { return !in.Ephemeral && in.Addr() == told.Addr })
		if told.Health == naming.Expired || !told.Ephemeral && i < 0 {
			continue
		}
		if told.Ephemeral {
			i = len(saved.Instances)
			saved.Instances = append(saved.Instances, told.Instance)
		}
		in := *saved.Instances[i]
		in.Healthy, in.Version, in.Judged = told.Health == naming.Healthy, told.Version, told.Judged
		saved.Instances[i] = &in
	}
	return saved.View(s)
}

// replicated checks that other nodes, and those that start now, show what w shows.
func (w *world) replicated(t *rapid.T) {
	t.Helper()
	want, got := w.view(), w.other.view(w.model)
	if want == nil {
		if got.Meta != nil || len(got.Instances)+len(got.Overlays) > 0 {
			t.Fatalf("the service is gone, but another node shows %s", describe(got))
		}
		return
	}
	if !sameView(got, want) {
		t.Fatalf("another node shows %s, want %s", describe(got), describe(want))
	}
	for i, in := range want.Instances {
		if in.Ephemeral && (got.Instances[i].Version != in.Version || got.Instances[i].Judged != in.Judged) {
			t.Fatalf("another node has %+v, want %+v", got.Instances[i], in)
		}
	}
}

// What is written down, and what the events say of registrations, is all that other nodes need.
func TestReplication(t *testing.T) {
	forBoth(t, func(t *rapid.T, m Model) {
		w := newWorld(m)
		history(t, Addrs(), func(c naming.Command) {
			w.step(c)
			w.replicated(t)
		}, func(d time.Duration) {
			w.pass(d, func(naming.Effects) { w.replicated(t) })
		})
	})
}

// A command that comes after a later one about the same instance does nothing, also when the later
// one repeated what was there.
func TestLateCommands(t *testing.T) {
	heavy := func() *naming.Instance {
		in := ephemeral("1.1.1.1")
		in.Weight = 9
		return in
	}
	for _, m := range []Model{V1, V2} {
		s, rules := New(m, testKey), naming.DefaultRules()
		for _, tt := range []struct {
			version uint64
			cmd     naming.Command
			event   naming.EventKind // 0: none
		}{
			{3, naming.Register{Instance: ephemeral("1.1.1.1")}, naming.InstanceRegistered},
			{5, naming.Register{Instance: ephemeral("1.1.1.1")}, naming.InstanceRenewed},
			{4, naming.Register{Instance: heavy()}, 0},
			{4, naming.Deregister{Addr: addr("1.1.1.1"), Ephemeral: true}, 0},
			{6, naming.Register{Instance: heavy()}, naming.InstanceRegistered},
			{7, naming.Deregister{Addr: addr("1.1.1.1"), Ephemeral: true}, naming.InstanceDeregistered},
		} {
			e := s.Step(naming.Env{Rules: &rules, Version: naming.Version{Time: tt.version}}, tt.cmd)
			if ks := kinds(e.Events); e.Err != nil || len(ks) > 1 || (len(ks) == 1) != (tt.event != 0) || len(ks) == 1 && ks[0] != tt.event {
				t.Errorf("%v: %T at %d: %v, events %v, want %v", m, tt.cmd, tt.version, e.Err, ks, tt.event)
			}
		}
	}
}
