package namingtest

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nactor/internal/naming"
)

// replica is another node's copy of a service: the persisted records, and the winning registration
// of each instance.
type replica struct {
	Ledger
	registrations []naming.Registration
}

// apply applies the effects of a step.
func (r *replica) apply(s naming.DataModel, e naming.Effects) {
	r.Write(e.Records)
	r.registrations = slices.DeleteFunc(r.registrations, func(old naming.Registration) bool { // a record supersedes the replicated health
		return !old.Ephemeral && slices.ContainsFunc(e.Records, func(r naming.Record) bool {
			return r.Kind == naming.RecordInstance && r.Addr == old.Addr
		})
	})
	for _, event := range e.Events {
		if update, ok := event.Registration(); ok && event.Instance != nil {
			r.merge(s, update)
		}
	}
}

func (r *replica) merge(s naming.DataModel, update naming.Registration) {
	i := slices.IndexFunc(r.registrations, func(old naming.Registration) bool {
		return old.Ephemeral == update.Ephemeral && (old.Addr == update.Addr || update.Ephemeral && s != V1 && old.IP == update.IP && old.Port == update.Port)
	})
	if i < 0 {
		r.registrations = append(r.registrations, update)
	} else if c := update.Version.Compare(r.registrations[i].Version); c > 0 || c == 0 && update.HealthTime > r.registrations[i].HealthTime {
		r.registrations[i] = update
	}
}

// view returns the other node's view.
func (r *replica) view(s naming.DataModel) *naming.View {
	saved := r.Saved(testKey)
	for _, update := range r.registrations {
		i := slices.IndexFunc(saved.Instances, func(in *naming.Instance) bool { return !in.Ephemeral && in.Addr() == update.Addr })
		if update.Health == naming.Expired || !update.Ephemeral && i < 0 {
			continue
		}
		if update.Ephemeral {
			i = len(saved.Instances)
			saved.Instances = append(saved.Instances, update.Instance)
		}
		in := *saved.Instances[i]
		in.Healthy, in.Version, in.HealthTime = update.Health == naming.Healthy, update.Version, update.HealthTime
		saved.Instances[i] = &in
	}
	return saved.View(s)
}

// checkReplicated checks that other nodes, including newly started ones, have the same view as w.
func (w *world) checkReplicated(t *rapid.T) {
	t.Helper()
	want, got := w.view(), w.replica.view(w.model)
	if want == nil {
		if got.Meta != nil || len(got.Instances)+len(got.Overrides) > 0 {
			t.Fatalf("the service is gone, but another node has %s", describe(got))
		}
		return
	}
	if !sameView(got, want) {
		t.Fatalf("another node has %s, want %s", describe(got), describe(want))
	}
	for i, in := range want.Instances {
		if in.Ephemeral && (got.Instances[i].Version != in.Version || got.Instances[i].HealthTime != in.HealthTime) {
			t.Fatalf("another node has %+v, want %+v", got.Instances[i], in)
		}
	}
}

// The records and the registrations derived from events are all that other nodes need.
func TestReplication(t *testing.T) {
	forBoth(t, func(t *rapid.T, m Model) {
		w := newWorld(m)
		randomRun(t, Addrs(), func(c naming.Command) {
			w.step(c)
			w.checkReplicated(t)
		}, func(d time.Duration) {
			w.advance(d, func(naming.Effects) { w.checkReplicated(t) })
		})
	})
}

// A command that arrives after a newer one for the same instance is ignored, even if the newer one
// changed nothing.
func TestStaleCommands(t *testing.T) {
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
			event   naming.EventKind // 0 if none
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
