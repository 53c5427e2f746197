package service_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors/service"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

var (
	persistent = instance(1, false)
	stored     = naming.Record{Kind: naming.RecordInstance, Key: key, Addr: persistent.Addr(), Instance: persistent}
	deregister = naming.Deregister{Addr: persistent.Addr()}
)

func register() naming.Register { return naming.Register{Instance: instance(1, false)} }

// writeRemotely simulates a write by another owner, which this node applies only with its next
// commit.
func (r *rig) writeRemotely(receipts []naming.Receipt, records ...naming.Record) {
	next := r.views.StoredRevision(key).Next(key, r.time.Next(), receipts)
	r.unseen = append(records, naming.Record{Kind: naming.RecordRevision, Revision: next})
}

// A command has the effect and the response that it would have on the current state.
func TestStaleOwner(t *testing.T) {
	removed := naming.Record{Kind: naming.RecordInstance, Key: key, Addr: persistent.Addr(), Delete: true}
	offline := naming.Record{Kind: naming.RecordOverride, Key: key, Addr: persistent.Addr(), Override: &naming.Override{Weight: 1}}
	unchecked := naming.Record{Kind: naming.RecordService, Key: key, Service: &naming.ServiceMeta{
		Clusters: []naming.ClusterMeta{{Name: "DEFAULT", Checker: naming.HealthChecker{Type: "NONE"}}},
	}}
	unhealthy, weight := stored, 2.0
	unhealthy.Instance = instance(1, false)
	unhealthy.Instance.Healthy = false
	gone := func(in *naming.Instance) bool { return in == nil }
	present := func(in *naming.Instance) bool { return in != nil }
	for _, tt := range []struct {
		name          string
		known, unseen []naming.Record
		cmd           naming.Command
		rejected      bool
		want          func(*naming.Instance) bool
	}{
		{"deregister in an unknown service", nil, []naming.Record{stored}, deregister, false, gone},
		{"register an instance that seems registered", []naming.Record{stored}, []naming.Record{removed}, register(), false, present},
		{
			"register by a heartbeat an instance that seems registered", []naming.Record{stored}, []naming.Record{removed},
			naming.Beat{Addr: persistent.Addr(), Instance: instance(1, false)}, false, present,
		},
		{"patch an instance that seems missing", nil, []naming.Record{stored}, naming.Patch{Addr: persistent.Addr(), Weight: &weight}, false,
			func(in *naming.Instance) bool { return in.Weight == weight }},
		{"patch an instance that seems online", []naming.Record{stored}, []naming.Record{offline},
			naming.Patch{Addr: persistent.Addr(), Weight: &weight}, false,
			func(in *naming.Instance) bool { return in.Weight == weight && !in.Enabled }},
		{"edit metadata in an unknown service", nil, []naming.Record{stored},
			naming.EditMetadata{Metadata: naming.MetadataOf(map[string]string{"k": "v"})}, false,
			func(in *naming.Instance) bool { return in.Metadata.Len() == 1 }},
		{"set a health state that seems unchanged", []naming.Record{unchecked, stored}, []naming.Record{unhealthy},
			naming.SetHealth{Addr: persistent.Addr(), Healthy: true}, false,
			func(in *naming.Instance) bool { return in.Healthy }},
		{
			"set the health of a deregistered instance", []naming.Record{unchecked, stored}, []naming.Record{removed},
			naming.SetHealth{Addr: persistent.Addr()}, false, gone,
		},
		{"create a service that seems missing", nil, []naming.Record{stored}, naming.CreateService{}, true, present},
		{"remove a service that seems empty", []naming.Record{unchecked}, []naming.Record{stored}, naming.RemoveService{}, true, present},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := start(t, false)
				r.views.Apply(tt.known)
				r.writeRemotely(nil, tt.unseen...)
				if err := <-r.doAsync(tt.cmd); (err != nil) != tt.rejected || errdefs.KindOf(err) == errdefs.KindUnavailable {
					t.Errorf("response %v", err)
				}
				if r.unseen != nil {
					t.Fatal("nothing was committed")
				}
				if in := r.views.View(key).Find(persistent.Addr()); !tt.want(in) {
					t.Errorf("the instance is %+v", in)
				}
			})
		})
	}
}

// A registration that was retried at the next owner does not undo a later deregistration.
func TestCommandTakesEffectOnce(t *testing.T) {
	for name, executed := range map[string]func(*rig, naming.Version){
		"on this node": func(r *rig, v naming.Version) {
			if _, err := r.Do(r.t.Context(), key, register(), v); err != nil {
				r.t.Fatal(err)
			}
			r.do(deregister)
		},
		"on another node": func(r *rig, v naming.Version) { r.writeRemotely([]naming.Receipt{{Command: v, OK: true}}) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := start(t, false)
				version := r.time.Next()
				executed(r, version)
				if _, err := r.Do(t.Context(), key, register(), version); err != nil || r.listed() > 0 {
					t.Errorf("response %v, %d instances are listed", err, r.listed())
				}
			})
		})
	}
}

func TestCommandWhoseReceiptWasDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		version := r.time.Next()
		r.views.Apply([]naming.Record{{Kind: naming.RecordRevision, Revision: &naming.Revision{Slot: key.Slot(), Floor: version.Time}}})
		if _, err := r.Do(t.Context(), key, register(), version); !errors.Is(err, service.ErrMoved) || r.listed() > 0 {
			t.Errorf("response %v, %d instances are listed", err, r.listed())
		}
	})
}

// A node that was paused does not retry a command whose caller has timed out.
func TestExpiredCommandIsNotRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.slow = true
		response := r.doAsync(register())
		time.Sleep(timeouts.Request + time.Second)
		r.writeRemotely(nil)
		r.release(&r.writes)
		synctest.Wait()
		if err := <-response; errdefs.KindOf(err) != errdefs.KindUnavailable || r.listed() > 0 {
			t.Errorf("response %v, %d instances are listed", err, r.listed())
		}
	})
}

// A no-op command gets no response while the write that it relies on may still fail.
func TestRepeatedCommandFailsWithTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, true)
		r.storeErr = errors.New("disk is full")
		responses := make(chan error, 2)
		reply := func(_ naming.Result, _ []naming.Registration, err error) { responses <- err }
		r.DoAll([]service.Request{{Key: key, Command: register(), Reply: reply}, {Key: key, Command: register(), Reply: reply}})
		if first, second := <-responses, <-responses; first == nil || second == nil {
			t.Errorf("responses %v and %v", first, second)
		}
	})
}

// In 1.x a registration keeps the health of the instance that it replaces, and removing a service
// removes its ephemeral instances immediately. Neither effect may leak from a rejected attempt into
// the retry.
func TestRetryInDataModelV1(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.useLayout(naming.Layout{Serves: naming.V1})
		r.do(naming.Register{Instance: instance(2, true)})
		r.writeRemotely(nil)
		if r.do(naming.RemoveService{}); r.listed() != -1 {
			t.Errorf("%d instances are listed after the removal", r.listed())
		}

		unhealthy, removed := stored, stored
		unhealthy.Instance, removed.Instance, removed.Delete = instance(1, false), nil, true
		unhealthy.Instance.Healthy = false
		r.views.Apply([]naming.Record{unhealthy})
		r.writeRemotely(nil, removed)
		if r.do(register()); !r.views.View(key).Find(persistent.Addr()).Healthy {
			t.Error("it has the health of the deregistered instance")
		}
	})
}

// Services share revisions. An idle service must still be able to expire an override while a busy
// one keeps advancing their revision.
func TestOverrideExpiresBesideABusyService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		r.do(naming.CreateService{})
		r.do(naming.Update{Addr: persistent.Addr(), Override: naming.Override{Weight: 1}})
		for range 10 {
			r.views.Apply([]naming.Record{{Kind: naming.RecordRevision, Revision: r.views.StoredRevision(key).Next(key, r.time.Next(), nil)}})
			time.Sleep(25 * time.Second)
		}
		if overrides := r.views.View(key).Overrides; len(overrides) > 0 {
			t.Errorf("the override %v is kept", overrides)
		}
	})
}

// An instance that seems gone may send its heartbeats to a member that is cut off.
func TestOverrideIsKeptWhileAMemberIsUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, false)
		in := instance(1, true)
		r.do(naming.Register{Instance: in})
		r.do(naming.Update{Addr: in.Addr(), Ephemeral: true, Override: naming.Override{Weight: 1}})
		for range 60 {
			r.MarkMemberUnreachable()
			time.Sleep(5 * time.Second)
		}
		kept := func() bool { v := r.views.View(key); return v != nil && v.Overrides[in.Addr()] != nil }
		if time.Sleep(r.Rules().OverrideTTL / 2); !kept() || r.listed() != 0 {
			t.Errorf("soon after the member is back: kept %v, %d instances are listed", kept(), r.listed())
		}
		if time.Sleep(r.Rules().OverrideTTL); kept() {
			t.Error("the override never expires")
		}
	})
}
