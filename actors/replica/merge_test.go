package replica

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
	"nactor/test/harness/randtest"
)

// stored are persistent instances that all replicas have. Only their health is merged.
var stored = []naming.Record{persistent("1.1.1.1", "b"), persistent("1.1.1.2", "b")}

// drawRegistrations generates registrations of one service, with few addresses and versions so that
// they collide. As in a cluster, no two health states of a version have the same timestamp.
func drawRegistrations(t *rapid.T) []naming.Registration {
	versions := rapid.SliceOfNDistinct(rapid.Custom(func(t *rapid.T) naming.Version {
		return naming.Version{Time: 10 * rapid.Uint64Range(1, 5).Draw(t, "time"), Node: rapid.Uint32Range(1, 3).Draw(t, "node")}
	}), 1, 12, rapid.ID[naming.Version]).Draw(t, "versions")
	var all []naming.Registration
	addHealthStates := func(r naming.Registration, worst naming.Health) {
		for _, offset := range rapid.SliceOfNDistinct(rapid.Uint64Range(1, 5), 0, 3, rapid.ID[uint64]).Draw(t, "health time offsets") {
			r := r
			r.HealthTime += offset
			if r.Health = naming.Health(rapid.Uint8Range(0, uint8(worst)).Draw(t, "health")); r.Health == naming.Expired {
				r.Instance, r.RemovedAt = nil, startTime
			}
			all = append(all, r)
		}
	}
	for _, v := range versions {
		in := namingtest.Instances(namingtest.Addrs()).Draw(t, "instance")
		in.Ephemeral, in.Version, in.HealthTime = true, v, v.Time
		r := in.Registration()
		if rapid.IntRange(0, 3).Draw(t, "deregistered") == 0 {
			r.Instance, r.Health, r.RemovedAt = nil, naming.Expired, startTime
		} else {
			addHealthStates(r, naming.Expired)
		}
		all = append(all, r)
	}
	for _, r := range stored {
		addHealthStates(r.Instance.Registration(), naming.Unhealthy)
	}
	return all
}

// same reports whether two registrations refer to the same instance.
func same(s naming.DataModel, a, b naming.Registration) bool {
	return a.Ephemeral == b.Ephemeral && (a.Addr == b.Addr || a.Ephemeral && s != naming.V1 && compareHosts(a.Addr, b.Addr) == 0)
}

// winners returns the winning registration of each instance.
func winners(s naming.DataModel, all []naming.Registration) (out []naming.Registration) {
	for _, r := range all {
		i := slices.IndexFunc(out, func(o naming.Registration) bool { return same(s, r, o) })
		if i < 0 {
			out = append(out, r)
		} else if cmp.Or(r.Version.Compare(out[i].Version), cmp.Compare(r.HealthTime, out[i].HealthTime)) > 0 {
			out[i] = r
		}
	}
	return out
}

// checkVisible checks that readers see these registrations and the persistent instances.
func (r *rig) checkVisible(t rapid.TB, all []naming.Registration) {
	t.Helper()
	var want []*naming.Instance
	for _, r := range all {
		if r.Ephemeral && r.Health != naming.Expired {
			in := *r.Instance
			in.Healthy, in.HealthTime = r.Health < naming.Unhealthy, r.HealthTime
			want = append(want, &in)
		}
	}
	for _, s := range stored {
		in := *s.Instance
		if i := slices.IndexFunc(all, func(r naming.Registration) bool { return !r.Ephemeral && r.Addr == s.Addr }); i >= 0 {
			in.Healthy, in.HealthTime = all[i].Health < naming.Unhealthy, all[i].HealthTime
		}
		want = append(want, &in)
	}
	slices.SortFunc(want, (*naming.Instance).Compare)
	if got := r.View(key).Instances; !slices.EqualFunc(got, want, func(a, b *naming.Instance) bool {
		return a.Same(b) && a.Version == b.Version && a.HealthTime == b.HealthTime
	}) {
		t.Fatalf("visible: %v\nwant %v", got, want)
	}
}

// Merging an owner's registrations in any order, in any batches and with any duplicates converges on a
// node that gets no heartbeats: each instance ends with its greatest version and that version's latest
// health state.
func TestStoresConverge(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		model := rapid.SampledFrom([]naming.DataModel{naming.V1, naming.V2}).Draw(t, "data model")
		all := drawRegistrations(t)
		want := winners(model, all)
		var first *rig
		for range rapid.IntRange(2, 4).Draw(t, "replicas") {
			r := newRig(model)
			r.Apply(stored)
			order := rapid.Permutation(append(all, rapid.SliceOfN(rapid.SampledFrom(all), 0, 5).Draw(t, "repeated")...)).Draw(t, "order")
			for len(order) > 0 {
				n := rapid.IntRange(1, len(order)).Draw(t, "batch")
				r.merge(FromOwner, order[:n]...)
				order = order[n:]
			}
			r.checkConsistent(t)
			r.checkVisible(t, want)
			if first == nil {
				first = r
			}
			p := key.Partition()
			if r.Checksum(p) != first.Checksum(p) || brief(r.Registrations(p)[key]) != brief(first.Registrations(p)[key]) {
				t.Fatalf("the digests or registrations differ:\n%s\nand\n%s", brief(r.Registrations(p)[key]), brief(first.Registrations(p)[key]))
			}

			// A second merge applies nothing, and returns what is newer than the sender's.
			visible := r.View(key)
			for _, incoming := range all {
				var newer []naming.Registration
				if i := slices.IndexFunc(want, func(w naming.Registration) bool {
					return same(model, w, incoming)
				}); want[i].Version.Compare(incoming.Version) > 0 ||
					!incoming.Ephemeral && want[i].HealthTime > incoming.HealthTime && (want[i].Health < naming.Unhealthy) == (incoming.Health < naming.Unhealthy) {
					newer = want[i : i+1]
				}
				if m := r.merge(FromOwner, incoming); len(m.Applied) > 0 || brief(m.Newer) != brief(newer) {
					t.Fatalf("%s\nmerged again: applied %q, newer %q; want %q", brief([]naming.Registration{incoming}),
						brief(m.Applied), brief(m.Newer), brief(newer))
				}
			}
			if r.View(key) != visible {
				t.Fatal("a repeated merge replaced the view")
			}
		}
	})
}

var sources = []Source{FromReplica, FromNewOwner, FromOwner, AtOwner, AtNewOwner}

// Unless something has timed out, the greatest version wins whatever the order and the sources, and
// whether or not heartbeats arrive.
func TestGreatestVersionWinsFromAnySource(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		model := rapid.SampledFrom([]naming.DataModel{naming.V1, naming.V2}).Draw(t, "data model")
		all := slices.DeleteFunc(drawRegistrations(t), func(r naming.Registration) bool { return !r.Ephemeral || timedOut(r) })
		drawHeartbeats(t, all)
		r := newRig(model)
		if rapid.Bool().Draw(t, "twins") { // which are merged cluster by cluster
			model = naming.V1
			for i := range all {
				all[i].Twin = true
			}
		}
		for order := rapid.Permutation(all).Draw(t, "order"); len(order) > 0; {
			n := rapid.IntRange(1, len(order)).Draw(t, "batch")
			r.merge(rapid.SampledFrom(sources).Draw(t, "source"), order[:n]...)
			order = order[n:]
		}
		r.checkConsistent(t)
		got, want := r.Registrations(key.Partition())[key], winners(model, all)
		for _, w := range want {
			if len(got) != len(want) || !slices.ContainsFunc(got, func(g naming.Registration) bool {
				return g.Addr == w.Addr && g.Version == w.Version && g.Deregistered() == w.Deregistered()
			}) {
				t.Fatalf("got\n%s\nwant the versions of\n%s", brief(got), brief(want))
			}
		}
	})
}

// drawHeartbeats gives some instances a recent heartbeat.
func drawHeartbeats(t *rapid.T, all []naming.Registration) {
	for _, r := range all {
		if r.Ephemeral && r.Instance != nil && rapid.Bool().Draw(t, "beating") {
			r.Instance.Clock = &naming.BeatClock{}
			r.Instance.Clock.RecordBeat(startTime)
		}
	}
}

// This holds for the exceptions and for twins too.
func TestMergeIsIdempotent(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		all, p := drawRegistrations(t), key.Partition()
		drawHeartbeats(t, all)
		r := newRig(rapid.SampledFrom([]naming.DataModel{naming.V1, naming.V2}).Draw(t, "data model"))
		r.Apply(stored)
		if rapid.Bool().Draw(t, "synced") {
			r.Resume()
		}
		twins := rapid.Bool().Draw(t, "twins")
		for _, incoming := range rapid.Permutation(all).Draw(t, "order") {
			from := rapid.SampledFrom(sources).Draw(t, "source")
			incoming.Twin = twins && incoming.Ephemeral && rapid.Bool().Draw(t, "twin")
			r.merge(from, incoming)
			once := brief(r.Registrations(p)[key])
			r.merge(from, incoming)
			if twice := brief(r.Registrations(p)[key]); twice != once {
				t.Fatalf("%s from %d leaves\n%s\nand then\n%s", brief([]naming.Registration{incoming}), from, once, twice)
			}
		}
	})
}

// An owner and a node that have diverged converge after one exchange, and the owner's response has
// exactly what the other lacked.
func TestExchange(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		model := rapid.SampledFrom([]naming.DataModel{naming.V1, naming.V2}).Draw(t, "data model")
		all, p := drawRegistrations(t), key.Partition()
		owner, other := newRig(model), newRig(model)
		for _, r := range []*rig{owner, other} {
			r.Apply(stored)
			r.merge(FromOwner, rapid.SliceOf(rapid.SampledFrom(all)).Draw(t, "known")...)
		}
		at := rapid.SampledFrom([]Source{AtOwner, AtNewOwner}).Draw(t, "source")
		m := owner.merge(at, other.Registrations(p)[key]...)
		if resurrected := other.merge(FromOwner, m.Newer...); len(resurrected.Applied) != len(m.Newer) || len(resurrected.Newer) > 0 {
			t.Fatalf("of the response\n%s\nonly this was applied:\n%s", brief(m.Newer), brief(resurrected.Applied))
		}
		other.merge(FromOwner, owner.Registrations(p)[key]...)
		owner.checkConsistent(t)
		other.checkConsistent(t)
		if a, b := brief(owner.Registrations(p)[key]), brief(other.Registrations(p)[key]); a != b ||
			owner.Checksum(p) != other.Checksum(p) || owner.listed() != other.listed() {
			t.Fatalf("the owner has\n%s\nand the other\n%s", a, b)
		}
		if m := owner.merge(at, other.Registrations(p)[key]...); len(m.Applied)+len(m.Newer) > 0 {
			t.Fatalf("the next exchange still transfers %q and %q", brief(m.Applied), brief(m.Newer))
		}
	})
}

// Which health state wins for a known registration, by source. Registrations are written
// "version.healthTime health"; cluster time is fixed at 100.
func TestHealthStates(t *testing.T) {
	const (
		nothing = ""
		applied = "taken"
		newer   = "newer" // the sender is behind
	)
	for _, tt := range []struct {
		reason            string
		from              Source
		current, incoming string
		result            string
		outcome           string
	}{
		{"a greater version wins from any source", FromReplica, "5.5 healthy", "6.6 expired", "6.6 expired", applied},
		{"a registration after a deregistration wins", FromReplica, "5.5 expired", "6.6 healthy", "6.6 healthy", applied},
		{"a late registration does not undo a deregistration", FromOwner, "5.5 expired", "4.9 healthy", "5.5 expired", newer},
		{"a late deregistration does not undo a registration", FromReplica, "5.5 healthy", "4.4 expired", "5.5 healthy", newer},

		{"a replica's health state may be stale and is ignored", FromReplica, "5.5 healthy", "5.9 expired", "5.5 healthy", nothing},
		{"a replica's healthy state is ignored too", FromReplica, "5.5 unhealthy", "5.9 healthy", "5.5 unhealthy", nothing},

		{"the owner has missed heartbeats", FromOwner, "5.5 healthy", "5.9 unhealthy", "5.9 unhealthy", applied},
		{"the owner expires it, with the same version", FromOwner, "5.5 healthy", "5.9 expired", "5.9 expired", applied},
		{"the owner has received a heartbeat again", FromOwner, "5.9 expired", "5.11 healthy", "5.11 healthy", applied},
		{"the owner's health states arrive out of order", FromOwner, "5.9 unhealthy", "5.7 healthy", "5.9 unhealthy", nothing},

		{"a new owner may not have received the heartbeats yet", FromNewOwner, "5.5 healthy", "5.9 unhealthy", "5.5 healthy", nothing},
		{"a new owner that received a heartbeat wins", FromNewOwner, "5.7 unhealthy", "5.9 healthy", "5.9 healthy", applied},
		{
			"a new owner's heartbeat older than the last health state is ignored", FromNewOwner, "5.9 unhealthy", "5.7 healthy",
			"5.9 unhealthy", nothing,
		},

		{"the local owner's health state wins with a new timestamp", AtOwner, "5.5 healthy", "5.9 expired", "5.101 healthy", applied},
		{"the local owner wins over a healthy state too", AtOwner, "5.5 unhealthy", "5.9 healthy", "5.101 unhealthy", applied},
		{"the sender lacks the owner's last health state", AtOwner, "5.9 unhealthy", "5.7 healthy", "5.9 unhealthy", newer},

		{"while the owner is new, a healthy state from any node wins", AtNewOwner, "5.9 expired", "5.7 healthy", "5.101 healthy", applied},
		{"while the owner is new, missed heartbeats elsewhere are ignored", AtNewOwner, "5.5 healthy", "5.9 expired", "5.101 healthy", applied},
		{"while the owner is new, an unhealthy state does not undo an expiry", AtNewOwner, "5.9 expired", "5.7 unhealthy", "5.9 expired", newer},
		{"what is unhealthy here and has expired elsewhere stays expired", AtNewOwner, "5.7 unhealthy", "5.9 expired", "5.9 expired", applied},
		{"while the owner is new, a stale health state is corrected", AtNewOwner, "5.9 healthy", "5.7 unhealthy", "5.9 healthy", newer},
	} {
		parse := func(s string) naming.Registration {
			in := ephemeral("1.1.1.1", "a", 0)
			var health string
			if _, err := fmt.Sscanf(s, "%d.%d %s", &in.Version.Time, &in.HealthTime, &health); err != nil {
				t.Fatal(err)
			}
			r := in.Registration()
			if r.Health = naming.Health(slices.Index([]string{"healthy", "late", "unhealthy", "expired"}, health)); r.Health == naming.Expired {
				r.Instance, r.RemovedAt = nil, startTime
			}
			return r
		}
		r := newRig(naming.V2)
		r.time = 100
		current, want := parse(tt.current), []naming.Registration{parse(tt.result)}
		if m := r.merge(FromReplica, current); brief(m.Applied) != brief([]naming.Registration{current}) {
			t.Errorf("%s: an unknown registration is not applied: %q", tt.reason, brief(m.Applied))
		}
		m := r.merge(tt.from, parse(tt.incoming))
		if got, _ := r.Lookup(key, current.Addr); brief([]naming.Registration{got}) != brief(want) {
			t.Errorf("%s: %s\nwant %s", tt.reason, brief([]naming.Registration{got}), brief(want))
		}
		if (len(m.Applied) == 1) != (tt.outcome == applied) || (len(m.Newer) == 1) != (tt.outcome == newer) {
			t.Errorf("%s: applied %q, newer %q; want it to be %q", tt.reason, brief(m.Applied), brief(m.Newer), tt.outcome)
		}
		r.checkConsistent(t)
	}
}

// The other side of a partition had a later registration, which expired for lack of heartbeats.
func TestHeartbeatsOutweighAnExpiry(t *testing.T) {
	for _, tt := range []struct {
		name       string
		ago        time.Duration // age of the last local heartbeat
		healthTime uint64        // of version 20
		want       string
	}{
		{"recent local heartbeat", time.Second, 30, "1.1.1.1:80/a e 21.0 1001 healthy"},
		{"no recent local heartbeat", naming.DefaultDeleteTimeout, 30, "1.1.1.1:80/a e 20.0 30 expired"},
		{"it was deregistered", time.Second, 20, "1.1.1.1:80/a e 20.0 20 expired"},
	} {
		r, in := newRig(naming.V2), ephemeral("1.1.1.1", "a", 5)
		in.Clock = &naming.BeatClock{}
		in.Clock.RecordBeat(startTime.Add(-tt.ago))
		r.merge(FromOwner, in.Registration())
		expired := r.tombstone("1.1.1.1", "a", 20)
		expired.HealthTime = tt.healthTime
		m := r.merge(FromOwner, expired)
		got, _ := r.Lookup(key, in.Addr())
		if brief([]naming.Registration{got}) != tt.want || (len(m.Newer) == 1) != (got.Health == naming.Healthy) {
			t.Errorf("%s: holds %s, responds %q", tt.name, brief([]naming.Registration{got}), brief(m.Newer))
		}
		r.checkConsistent(t)
	}
}

func TestRareHeartbeatsOutweighAnExpiry(t *testing.T) {
	r, in := newRig(naming.V2), ephemeral("1.1.1.1", "a", 5)
	r.SetBeatInterval(time.Minute)
	in.Clock = &naming.BeatClock{}
	in.Clock.RecordBeat(startTime.Add(-50 * time.Second))
	r.merge(FromOwner, in.Registration())
	expired := r.tombstone("1.1.1.1", "a", 20)
	expired.HealthTime = 30
	if r.merge(FromOwner, expired); r.listed() != "1.1.1.1a" {
		t.Errorf("got %q listed, want the instance", r.listed())
	}
}

// The owner decides the health of a persistent instance, but only the store decides that it exists.
func TestHealthOfPersistentInstances(t *testing.T) {
	r := newRig(naming.V2)
	unhealthy := naming.Registration{Addr: stored[0].Addr, Health: naming.Unhealthy, HealthTime: 5}
	if m := r.merge(FromOwner, unhealthy); len(m.Applied) > 0 || r.View(key) != nil {
		t.Errorf("before the store has the instance: applied %q", brief(m.Applied))
	}
	r.Apply(stored)
	if known := r.Registrations(key.Partition()); len(known) > 0 {
		t.Errorf("unchanged persistent instances are replicated: %v", known)
	}
	if m := r.merge(FromOwner, unhealthy); len(m.Applied) != 1 || r.listed() != "1.1.1.1b!? 1.1.1.2b!" {
		t.Errorf("applied %q, listed %s", brief(m.Applied), r.listed())
	}
	r.checkConsistent(t)
}

func TestHeldTombstones(t *testing.T) {
	for _, tt := range []struct{ held, kept time.Duration }{
		{2 * tombstoneTTL, 3 * tombstoneTTL},
		{2 * maxTombstoneAge, maxTombstoneAge},
	} {
		r := newRig(naming.V2)
		r.merge(FromReplica, r.tombstone("1.1.1.1", "a", 6))
		age := time.Duration(0)
		for ; len(r.shard(key).entries) > 0; age += time.Second {
			if age <= tt.held {
				r.HoldTombstones()
			}
			r.clock = r.clock.Add(time.Second)
			r.Prune(0)
		}
		if want := tt.kept + time.Second; age != want {
			t.Errorf("held for %v, a tombstone is pruned after %v, want %v", tt.held, age, want)
		}
	}
}

// A tombstone is kept as long as another node may still list the instance.
func TestTombstonesArePruned(t *testing.T) {
	r := newRig(naming.V2)
	old, tomb := ephemeral("1.1.1.1", "a", 5).Registration(), r.tombstone("1.1.1.1", "a", 6)
	r.merge(FromReplica, tomb)
	r.clock = r.clock.Add(tombstoneTTL)
	r.Prune(0)
	if m := r.merge(FromReplica, old); len(m.Newer) != 1 {
		t.Errorf("after %v the tombstone is not known", tombstoneTTL)
	}
	r.clock = r.clock.Add(1)
	if m := r.merge(FromReplica, tomb); len(m.Applied)+len(m.Newer) > 0 {
		t.Error("an expired tombstone is merged")
	}
	r.Prune(0)
	if n := len(r.shard(key).entries); n != 0 {
		t.Errorf("%d entries leaked", n)
	}
	if m := r.merge(FromReplica, tomb); len(m.Applied) > 0 {
		t.Error("a pruned tombstone is accepted again")
	}
	if m := r.merge(FromReplica, old); len(m.Applied) != 1 {
		t.Error("the tombstone is still known")
	}
}

// Instance churn cannot exhaust memory: the oldest tombstones are dropped.
func TestTombstonesAreBounded(t *testing.T) {
	r := newRig(naming.V2)
	var all []naming.Registration
	for i := range maxTombstones + 2 {
		tomb := r.tombstone("1.1.1.1", "a", 6)
		tomb.Port = (i*7919)%(maxTombstones+2) + 1 // so that age order differs from port order
		tomb.RemovedAt = r.clock.Add(time.Duration(i))
		all = append(all, tomb)
	}
	r.merge(FromReplica, all...)
	known := r.Registrations(key.Partition())[key]
	if len(known) != maxTombstones {
		t.Errorf("%d are known, want %d", len(known), maxTombstones)
	}
	for i, tomb := range all {
		if _, ok := r.Lookup(key, tomb.Addr); ok != (i >= 2) {
			t.Errorf("tombstone %d is known: %v", i, ok)
		}
	}
}

// A large service that was shut down is not resurrected by a node that missed the deregistrations.
func TestLargeServiceIsShutDown(t *testing.T) {
	r := newRig(naming.V2)
	var before, after []naming.Registration
	for i := range 10_000 {
		ip := fmt.Sprintf("10.%d.%d.1", i/250, i%250)
		before, after = append(before, ephemeral(ip, "a", 5).Registration()), append(after, r.tombstone(ip, "a", 6))
	}
	r.merge(FromOwner, before...)
	r.merge(FromOwner, after...)
	if resurrected := len(r.merge(FromReplica, before...).Applied); resurrected > 0 {
		t.Errorf("%d instances were resurrected", resurrected)
	}
}

// A service that has lost its last instance stays visible as an empty one until its owner removes
// it.
func TestEmptyServices(t *testing.T) {
	const empty = time.Minute
	gone := naming.Registration{Version: naming.Version{Time: 9}, Health: naming.Expired}
	for _, tt := range []struct {
		name    string
		after   func(r *rig)
		visible bool
	}{
		{"at first", func(r *rig) {}, true},
		{"the owner has removed it", func(r *rig) {
			if m := r.merge(FromOwner, gone); len(m.Applied) != 1 || m.Applied[0] != (naming.Registration{Health: naming.Expired}) {
				t.Errorf("replicated %+v", m.Applied)
			}
			if m := r.merge(FromOwner, gone); len(m.Applied) > 0 {
				t.Error("removed twice")
			}
		}, false},
		{"the owner may still remove it", func(r *rig) { r.clock = r.clock.Add(empty + tombstoneTTL); r.Prune(empty) }, true},
		{"the owner died before removing it", func(r *rig) { r.clock = r.clock.Add(empty + tombstoneTTL + 1); r.Prune(empty) }, false},
		{"the replica was cleared", func(r *rig) { r.Clear() }, false},
	} {
		r := newRig(naming.V2)
		r.merge(FromOwner, ephemeral("1.1.1.1", "a", 5).Registration())
		r.merge(FromOwner, r.tombstone("1.1.1.1", "a", 6))
		if tt.after(r); (r.View(key) != nil) != tt.visible {
			t.Errorf("%s: the view is %v", tt.name, r.View(key))
		}
		r.checkConsistent(t)
	}
}

func TestClear(t *testing.T) {
	r := newRig(naming.V2)
	r.Apply(stored)
	r.merge(FromOwner, ephemeral("1.1.1.1", "a", 5).Registration(), r.tombstone("1.1.1.3", "a", 6), naming.Registration{
		Addr: stored[0].Addr, Health: naming.Unhealthy, HealthTime: 5,
	})
	r.merge(FromOwner, ephemeral("1.1.1.4", "a", 5).Registration())
	r.Clear()
	if got := r.listed(); got != "1.1.1.1b!? 1.1.1.2b!" {
		t.Errorf("listed %s", got)
	}
	r.checkConsistent(t)
	if m := r.merge(FromReplica, ephemeral("1.1.1.3", "a", 5).Registration()); len(m.Applied) != 1 {
		t.Error("a tombstone is still known")
	}
}

// Subscribers are notified, and lists rendered again, only for visible changes.
func TestOnlyVisibleChangesNotify(t *testing.T) {
	heavy := ephemeral("1.1.1.1", "a", 9)
	heavy.Weight = 2
	moved := ephemeral("1.1.1.1", "b", 9)
	for _, tt := range []struct {
		name     string
		incoming naming.Registration
		notifies bool
	}{
		{"registered again", ephemeral("1.1.1.1", "a", 9).Registration(), false},
		{
			"found healthy again", naming.Registration{
				Addr: heavy.Addr(), Ephemeral: true, Version: naming.Version{Time: 5}, HealthTime: 9, Instance: ephemeral("1.1.1.1", "a", 5),
			}, false,
		},
		{"an old registration", ephemeral("1.1.1.1", "b", 4).Registration(), false},
		{"an unknown instance is deregistered", newRig(naming.V2).tombstone("1.1.1.2", "a", 9), false},
		{"registered with another weight", heavy.Registration(), true},
		{"registered in another cluster", moved.Registration(), true},
		{
			"unhealthy", naming.Registration{
				Addr: heavy.Addr(), Ephemeral: true, Version: naming.Version{Time: 5}, HealthTime: 9,
				Instance: ephemeral("1.1.1.1", "a", 5), Health: naming.Unhealthy,
			}, true,
		},
		{"deregistered", newRig(naming.V2).tombstone("1.1.1.1", "a", 9), true},
		{"another instance", ephemeral("1.1.1.2", "a", 5).Registration(), true},
	} {
		r := newRig(naming.V2)
		r.Subscribe(key, subscriber(1))
		r.merge(FromOwner, ephemeral("1.1.1.1", "a", 5).Registration())
		if r.takeNotices() != 2 { // the subscriber, the instance
			t.Fatal("not notified of a new service")
		}
		r.View(key).CacheRendering(naming.RenderingKey{}, naming.Rendering{})
		r.merge(FromOwner, tt.incoming)
		_, kept := r.View(key).Rendering(naming.RenderingKey{})
		if notices := r.takeNotices(); (notices == 1) != tt.notifies || kept == tt.notifies {
			t.Errorf("%s: %d notices, the rendering is kept: %v", tt.name, notices, kept)
		}
	}
}

// The grain keeps reading the clock that heartbeats set, even if another node replicates the
// instance meanwhile.
func TestInstanceKeepsItsClock(t *testing.T) {
	s := New(func() naming.Instant { return 1 }, nil)
	key := naming.Key{Namespace: "n", Group: "g", Name: "s"}
	merge := func(at uint64) *naming.Instance {
		in := &naming.Instance{
			IP: "1.1.1.1", Port: 80, Cluster: "DEFAULT", Healthy: true, Ephemeral: true, Version: naming.Version{Time: at},
			HealthTime: at, Clock: &naming.BeatClock{},
		}
		s.Merge(key, []naming.Registration{in.Registration()}, FromOwner, func() uint64 { return at })
		return s.View(key).Instances[0]
	}
	first := merge(1)
	if second := merge(2); second.Version.Time != 2 || second.Clock != first.Clock {
		t.Errorf("the clock was replaced: %+v, before %+v", second, first)
	}
}

// Both sides of a partition have marked an instance unhealthy, after different heartbeats. The owner
// has the later registration, and the other node the later heartbeat.
func TestTimeoutRunsFromLastHeartbeatOfEitherSide(t *testing.T) {
	side := func(version uint64, lastBeat naming.Instant) *rig {
		r, in := newRig(naming.V2), ephemeral("1", "", version)
		in.Healthy, in.HealthTime, in.Clock = false, 9, &naming.BeatClock{}
		in.Clock.RecordBeat(lastBeat)
		r.merge(FromOwner, in.Registration())
		return r
	}
	instance := func(r *rig) *naming.Instance { return r.View(key).Instances[0] }
	earlier, later := startTime.Add(-20*time.Second), startTime.Add(-16*time.Second)
	for _, ownerSendsFirst := range []bool{false, true} {
		owner, other := side(7, earlier), side(5, later)
		sent := []naming.Registration{instance(other).Registration()}
		if ownerSendsFirst {
			sent = other.merge(FromOwner, instance(owner).Registration()).Newer
		}
		owner.merge(AtOwner, sent...)
		if got := instance(owner).Clock.TimeoutStart(); got != later {
			t.Errorf("owner sends first %v: its timeout starts at %d, want %d", ownerSendsFirst, got, later)
		}
	}
}
