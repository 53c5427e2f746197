package replica

import (
	"testing"

	"nactor/internal/naming"
)

// result returns the result of a check of persistent instance "a".
func result(health naming.Health, at uint64) naming.Registration {
	return naming.Registration{Addr: persistent("a", "A").Addr, Health: health, HealthTime: at}
}

// written returns the batch that stores the health of persistent instance "a" in a cluster.
func written(healthy bool, at uint64) []naming.Record {
	r := persistent("a", "A")
	r.Instance.Healthy = healthy
	return []naming.Record{r, {Kind: naming.RecordRevision, Revision: &naming.Revision{Slot: key.Slot(), ID: naming.Version{Time: at}}}}
}

func TestStoredAndReplicatedHealth(t *testing.T) {
	type step func(*rig)
	merge := func(from Source, health naming.Health, at uint64) step {
		return func(r *rig) { r.merge(from, result(health, at)) }
	}
	store := func(healthy bool, at uint64) step { return func(r *rig) { r.Apply(written(healthy, at)) } }
	load := func(healthy bool) step {
		return func(r *rig) {
			r.Load(naming.Saved{Key: key, Instances: []*naming.Instance{written(healthy, 0)[0].Instance}})
		}
	}
	apply := func(record naming.Record) step {
		record.Key = key
		return func(r *rig) { r.Apply([]naming.Record{record}) }
	}
	unchecked := apply(naming.Record{Kind: naming.RecordService, Service: &naming.ServiceMeta{
		Clusters: []naming.ClusterMeta{{Name: "A", Checker: naming.HealthChecker{Type: "NONE"}}},
	}})
	override := apply(naming.Record{Kind: naming.RecordOverride, Addr: result(0, 0).Addr, Override: &naming.Override{Weight: 2}})
	synced, fails, recovers := step((*rig).Resume), merge(FromOwner, naming.Unhealthy, 10), merge(FromOwner, naming.Healthy, 30)
	for _, tt := range []struct {
		name             string
		steps            []step
		healthy, unsaved bool
	}{
		{"a result", []step{synced, fails}, false, true},
		{"a result and its record", []step{synced, fails, store(false, 20)}, false, false},
		{"a record and its result", []step{synced, store(false, 20), fails}, false, false},
		{"two results that cancel out", []step{synced, fails, recovers}, true, false},
		{"a record that a result has overtaken", []step{synced, fails, recovers, store(false, 20)}, true, true},
		{"the same without checks", []step{synced, unchecked, fails, recovers, store(false, 20)}, false, false},
		{"registered again", []step{synced, fails, store(true, 20)}, true, false},
		{"a delayed result", []step{synced, store(false, 15), store(true, 20), fails}, true, false},
		{"an override after a result", []step{synced, fails, override}, false, true},
		{"results under an override", []step{synced, override, fails, store(false, 20), recovers}, true, true},
		{"a snapshot without the result", []step{synced, fails, load(true)}, false, true},
		{"a snapshot with the result", []step{synced, fails, load(false)}, false, false},
		{"a snapshot with a later result", []step{synced, fails, store(false, 20), load(true)}, true, false},
		{"a starting node", []step{merge(FromNewOwner, naming.Unhealthy, 10)}, false, true},
		{"a peer that was cut off", []step{synced, merge(FromNewOwner, naming.Unhealthy, 10)}, true, false},
		{"an owner that was cut off", []step{synced, fails, merge(AtNewOwner, naming.Healthy, 0)}, true, false},
		{"a peer that missed a stored failure", []step{synced, fails, store(false, 20), merge(AtNewOwner, naming.Healthy, 5)}, false, false},
		{"an owner that lags behind the store", []step{synced, apply(deleted(persistent("a", "A"))), store(false, 20), merge(FromOwner, naming.Healthy, 0)}, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newRig(naming.V2)
			r.Apply(written(true, 1))
			for _, step := range tt.steps {
				step(r)
			}
			if in := r.View(key).Instances[0]; in.Healthy != tt.healthy || in.Unsaved != tt.unsaved {
				t.Errorf("healthy: %v, unsaved: %v; want %v, %v", in.Healthy, in.Unsaved, tt.healthy, tt.unsaved)
			}
			r.checkConsistent(t)
		})
	}
}

// Subscribers got the result when it was published, and the console shows since when it holds.
func TestStoringAResultIsInvisible(t *testing.T) {
	r := newRig(naming.V2)
	r.Apply(written(true, 1))
	r.merge(FromOwner, result(naming.Unhealthy, 10))
	before := r.View(key)
	r.Apply(written(false, 20))
	if after := r.View(key); after.Revision != before.Revision || after.Instances[0].HealthTime != 10 {
		t.Errorf("revision %d, was %d; health time %d", after.Revision, before.Revision, after.Instances[0].HealthTime)
	}
}

func TestOnlyASyncedNodeVouchesForHealth(t *testing.T) {
	r := newRig(naming.V2)
	r.Apply(written(true, 1))
	if got := brief(r.Registrations(key.Partition())[key]); got != "" {
		t.Errorf("a starting node sends %q", got)
	}
	r.Resume()
	if got, want := brief(r.Registrations(key.Partition())[key]), "a:80/A p 0.0 0 healthy"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
