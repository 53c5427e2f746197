package http

import (
	"context"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/auth/access/accesstest"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/nodestate"
)

// fakeUpgrade is a cluster in the middle of an upgrade.
type fakeUpgrade struct{}

func (fakeUpgrade) Metrics() switchover.Metrics {
	return switchover.Metrics{
		All20X: true, DoubleWrite: true, DelayTasks: 1, Services1: 12, Instances1: 345, Services2: 11, Instances2: 344, Subscribers2: 2,
		OwnServices1: 4, OwnInstances1: 115, Ephemeral2: 9, Persistent2: 2, EphemeralInst2: 300, PersistentInst2: 44,
		Only1: []string{"public##DEFAULT_GROUP@@empty", "public##g@@other"},
	}
}

// fakeLoss has twins in two namespaces.
func fakeLoss(blocking bool) switchover.Loss {
	var all []naming.Twins
	for _, namespace := range []string{"dev", "public"} {
		a, b := naming.Instance{IP: "127.0.0.9", Port: 80, Cluster: "A", Enabled: true}, naming.Instance{IP: "127.0.0.9", Port: 80, Cluster: "B"}
		all = append(all, naming.Twins{Key: naming.Key{Namespace: namespace, Group: "g", Name: "ledger"}, Listed: &a, Hidden: []*naming.Instance{&b}})
	}
	return switchover.LossOf(all, func(naming.Twins) bool { return blocking })
}

func (fakeUpgrade) AcceptLoss(context.Context, bool, events.Origin) (switchover.Loss, error) {
	return fakeLoss(false), nil
}

func (fakeUpgrade) Installations() map[string]switchover.Installation {
	return map[string]switchover.Installation{"a": {Home: "/srv/nacos-a", Scripts: true}}
}

func (fakeUpgrade) Explain(context.Context) (switchover.Explanation, error) {
	return switchover.Explanation{State: switchover.Initial(), Phase: switchover.Waiting, Loss: fakeLoss(true),
		WaitsFor: []string{"10.0.0.2:8848 acts as 1.4.2: restart it without nactor.as-version or --as-version"},
		Members: []switchover.MemberExplanation{{ID: "a", Address: "10.0.0.1:8848", Reasons: []string{"1 services differ"},
			Differing: []switchover.Differing{{Service: "public##g@@s", Differences: []string{"service is missing in v1"}}}}}}, nil
}

// The upgrade status is served while the node starts.
func TestUpgradeStatusWhileStarting(t *testing.T) {
	r := start(t)
	r.registry.status = nodestate.Status{State: "STARTING"}
	got := r.send("GET", "/v1/ns/upgrade/ops/explain", "").body
	if !strings.Contains(got, `"waitsFor":["10.0.0.2:8848 acts`) || !strings.Contains(got, `"mode":"v1"`) {
		t.Error(got)
	}
}

// Anyone may read the status, but it names only the instances that the caller may read.
func TestLossIsFiltered(t *testing.T) {
	r, token := authRig(t, nil)
	admin := "Authorization: Bearer " + token(accesstest.Admin)
	create := "/v1/auth/accounts?username=dev&password=secret&permissions=" + url.QueryEscape(`[{"resource":"dev:*:*","action":"rw"}]`)
	if a := r.send("POST", create, "", admin); a.code != 200 {
		t.Fatal(a)
	}
	dev := "Authorization: Bearer " + token("dev")
	for header, want := range map[string]int{admin: 2, dev: 1, "Authorization: Bearer forged": 0, "Accept: */*": 0} {
		a := r.send("GET", "/v1/ns/upgrade/ops/explain", "", header)
		if a.code != 200 || strings.Count(a.body, "ledger") != want || !strings.Contains(a.body, `"blocking":2`) {
			t.Errorf("%.30s: %v, want %d services", header, a, want)
		}
	}
	if a := r.send("PUT", "/v1/ns/upgrade/ops/accept-loss", "", dev); a.code != 403 {
		t.Errorf("a user who is no administrator accepts the loss: %v", a)
	}
}

// returningUpgrade has discarded a write. Like the real one, it shares that state between its responses.
type returningUpgrade struct {
	fakeUpgrade
	failback *switchover.Failback
}

func (u returningUpgrade) Explain(context.Context) (switchover.Explanation, error) {
	return switchover.Explanation{State: switchover.Initial(), Lead: &switchover.Lead{Failback: u.failback}}, nil
}

func TestOnlyAdministratorsSeeDiscardedWrites(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	r := handlerRig(t, func(c *Config) {
		c.Access = control
		c.Upgrade = returningUpgrade{failback: &switchover.Failback{Task: "copying", Discarded: []string{"config payroll"}}}
	})
	admin := "Authorization: Bearer " + token(accesstest.Admin)
	if a := r.send("POST", "/v1/auth/users?username=dev&password=secret", "", admin); a.code != 200 {
		t.Fatal(a)
	}
	for _, header := range []string{"Accept: */*", "Authorization: Bearer " + token("dev"), admin} {
		a := r.send("GET", "/v1/ns/upgrade/ops/explain", "", header)
		if !strings.Contains(a.body, "copying") || strings.Contains(a.body, "payroll") != (header == admin) {
			t.Errorf("%.30s: got %v, want the task, and the config only for the administrator", header, a)
		}
	}
}

// A typo in the switch that closes double write gets Nacos's response, and a warning.
func TestUnknownSwitchIsLogged(t *testing.T) {
	r := start(t)
	for _, entry := range []string{"doubleWriteEnable", "pushEnabled"} {
		if a := r.send("PUT", "/v1/ns/operator/switches?value=false&entry="+entry, ""); a.body != "ok" {
			t.Errorf("%s: %v", entry, a)
		}
	}
	if log := r.logs.String(); strings.Count(log, "unknown switch") != 1 || !strings.Contains(log, "entry=doubleWriteEnable") {
		t.Errorf("the log has: %s", log)
	}
}

// Concurrent status requests count the services only once.
func TestServicesAreCountedOnce(t *testing.T) {
	var counts cached[int]
	var calls atomic.Int32
	block := make(chan struct{})
	count := func() int {
		calls.Add(1)
		<-block
		return 4
	}
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			if n := counts.get(countsTTL, count); n != 4 {
				t.Errorf("%d services", n)
			}
		})
	}
	close(block)
	all.Wait()
	if n := calls.Load(); n != 1 {
		t.Errorf("counted %d times", n)
	}
}

// A value that is slow to compute is cached longer.
func TestSlowValuesAreCachedLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache cached[int]
		calls := 0
		for range 60 {
			cache.get(2*time.Second, func() int {
				calls++
				time.Sleep(500 * time.Millisecond)
				return calls
			})
			time.Sleep(time.Second)
		}
		if calls < 5 || calls > 7 {
			t.Errorf("computed %d times in a minute at 500 ms each, want 5 to 7", calls)
		}
	})
}
