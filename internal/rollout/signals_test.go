package rollout

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"nactor/internal/auth"
	"nactor/internal/configs/center"
	"nactor/internal/naming"
)

// each lets some seconds pass, and calls f once for each client that gets the new content.
func (w *world) each(seconds int, f func(ip string)) {
	var seen []string
	for range seconds {
		for _, ip := range w.Clients {
			if w.hasNew(ip) && !slices.Contains(seen, ip) && w.status().State.watched() {
				seen = append(seen, ip)
				f(ip)
			}
		}
		w.pass(1)
	}
}

func (w *world) expectCanaries(n int) {
	w.t.Helper()
	if ips := w.status().IPs; len(ips) != n {
		w.t.Fatalf("want %d canaries, got %v", n, ips)
	}
}

// The next driver can compare a canary with a control, whichever of them has the first address.
func TestStoredEvidenceHasAControl(t *testing.T) {
	for _, canary := range []string{"127.0.0.1", "127.0.0.2"} {
		var e Evidence
		for _, ip := range []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"} {
			e.Clients = append(e.Clients, client{IP: ip, Apps: []App{{}}, Running: 1})
		}
		var r Record
		r.IPs = []string{canary}
		e.store(&r)
		if len(r.Evidence.Clients) != 2 {
			t.Errorf("canary %s: stored %+v", canary, r.Evidence.Clients)
		}
	}
}

func TestSignals(t *testing.T) {
	for name, story := range map[string]func(w *world, canary string){
		"restarts between two observations, under changing drivers": func(w *world, canary string) {
			for range 3 {
				w.restart(canary)
				w.watches[0] = Watch{}
				w.pass(5)
			}
			w.expect(RolledBack, CanariesDisconnected)
			w.expectCanaries(1)
		},
		"a crash loop without exits": func(w *world, _ string) {
			up := w.Clients
			for range 10 {
				w.Clients = slices.DeleteFunc(slices.Clone(up), w.hasNew)
				w.pass(8)
				w.Clients = up
				w.pass(2)
			}
			w.expect(RolledBack, CanariesDisconnected)
		},
		"each canary dies before it listens again": func(w *world, _ string) {
			w.each(30, w.mute)
			w.expect(RolledBack, CanariesDisconnected)
			w.expectCanaries(2)
		},
		"each canary goes offline": func(w *world, _ string) {
			w.each(30, func(ip string) { w.unhealthy[ip] = true })
			w.expect(RolledBack, InstancesLost)
		},
		"one health call in five fails": func(w *world, _ string) {
			for second := range 30 {
				w.health = func(ip string) (string, error) {
					return map[bool]string{true: "status 503"}[w.hasNew(ip) && second%5 == 0], nil
				}
				w.pass(1)
			}
			w.expect(RolledBack, HealthFailed)
			w.expectCanaries(2)
		},
		"all health calls fail for a while": func(w *world, _ string) {
			w.pass(15)
			well := w.health
			w.health = func(string) (string, error) { return "status 503", nil }
			w.pass(60)
			w.expect(Running, "")
			w.health = well
			w.pass(15)
			w.expect(Running, "")
		},
		"gaps between polls": func(w *world, canary string) {
			up := w.Clients
			for range 30 {
				w.mute(canary)
				w.pass(1)
				w.Clients = up
				w.pass(4)
			}
			w.expect(Finished, "")
		},
		"a canary leaves, and the step bakes again": func(w *world, canary string) {
			w.pass(18)
			w.kill(canary)
			w.pass(28)
			w.expectCanaries(2)
			if s := w.status(); s.Step != 1 {
				w.t.Fatalf("%+v", s)
			}
			w.pass(60)
			w.expect(Finished, "")
		},
		"a canary dies at once, but the next does not": func(w *world, canary string) {
			w.kill(canary)
			w.pass(100)
			w.expect(Paused, Doubt)
			w.expectCanaries(2)
			w.do(Continue)
			w.pass(60)
			w.expect(Finished, "")
		},
		"an outage of all clients": func(w *world, _ string) {
			up := w.Clients
			w.Clients = nil
			w.pass(100)
			w.expect(Paused, NoCanaries)
			w.Clients = up
			w.pass(100)
			w.expect(Finished, "")
		},
		"the node of the canary and the driver restarts": func(w *world, canary string) {
			up := w.Clients
			w.pass(1)
			w.kill(canary)
			w.Process, w.watches[0] = "another", Watch{}
			w.pass(45)
			w.expectCanaries(1)
			w.Clients = up
			w.pass(75)
			w.expect(Finished, "")
		},
		"a silent node": func(w *world, _ string) {
			w.silent = []string{"node"}
			w.pass(100)
			w.expect(Paused, NodeSilent)
		},
		"a forbidden health check": func(w *world, _ string) {
			w.health = func(string) (string, error) { return "", errors.New("not allowed") }
			w.pass(100)
			w.expect(Paused, HealthUnknown)
		},
		"paused, and still watched": func(w *world, canary string) {
			w.do(Pause)
			w.pass(100)
			w.expect(Paused, Operator)
			for range 3 {
				w.restart(canary)
				w.pass(30)
			}
			w.expect(RolledBack, CanariesDisconnected)
			w.expectCanaries(1)
		},
		"the owner is deleted": func(w *world, _ string) {
			_, err := w.nodes[0].update(w.t.Context(), w.id, func(r *Record) error { r.Owner = Account{Name: "ann", ID: "1"}; return nil })
			w.must(err)
			w.nodes[0].cfg.Accounts = func() *auth.Accounts { return auth.NewAccounts(auth.Tables{}) }
			w.pass(100)
			w.expect(Paused, AccessRevoked)
			w.do(Continue)
			w.pass(75)
			w.expect(Finished, "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 20)
				story(w, w.start("bake", "20s", "healthPath", "/").IPs[0])
			})
		})
	}
}

func (w *world) preview(req Request) string {
	p, err := w.nodes[0].Preview(w.t.Context(), req)
	w.must(err)
	var parts []string
	for _, s := range p.Steps {
		parts = append(parts, fmt.Sprintf("%d/%d", s.Clients, s.Processes))
	}
	for _, warning := range p.Warnings {
		parts = append(parts, string(warning.Code))
	}
	return strings.Join(parts, " ")
}

func TestApplications(t *testing.T) {
	const worker, billing = "127.0.0.108", "127.0.0.109"
	expectPreview := func(w *world, want string) {
		if got := w.preview(w.request("steps", "1", "healthPath", "/")); got != want {
			w.t.Errorf("the preview is %q, want %q", got, want)
		}
	}
	for name, story := range map[string]func(w *world){
		"each has a canary": func(w *world) {
			w.services[worker], w.services[billing] = "", "billing"
			expectPreview(w, "1/1 3/3 step-added")
			w.start("steps", "1", "bake", "5s")
			w.pass(30)
			w.expect(Finished, "")
			if ips := w.status().IPs; !slices.Contains(ips, worker) || !slices.Contains(ips, billing) {
				w.t.Error(ips)
			}
		},
		"one starts just before the end": func(w *world) {
			w.start("steps", "1", "bake", "15s")
			w.pass(12)
			w.Clients, w.services["127.0.9.9"] = append(w.Clients, "127.0.9.9"), ""
			w.pass(60)
			w.expect(Finished, "")
			w.expectCanaries(2)
		},
		"a process that registers late is no worker": func(w *world) {
			for _, ip := range w.Clients {
				w.services[ip] = ""
			}
			w.services[w.start("steps", "1", "bake", "15s").IPs[0]] = "new"
			w.pass(60)
			w.expect(Finished, "")
			w.expectCanaries(2)
		},
		"most processes at one address die": func(w *world) {
			w.Clients = slices.Repeat([]string{worker}, 10)
			w.start("steps", "1", "bake", "20s")
			w.pass(15)
			for range 9 {
				w.kill(worker)
			}
			w.pass(20)
			w.expect(RolledBack, CanariesDisconnected)
		},
		"one is sick already": func(w *world) {
			w.services[billing] = "billing"
			w.health = func(ip string) (string, error) { return map[bool]string{true: "status 503"}[ip == billing], nil }
			expectPreview(w, "1/1 untested")
			w.start("steps", "1", "bake", "5s", "healthPath", "/")
			w.pass(100)
			w.expect(Paused, Untested)
			if names := w.status().Reason.Applications; !slices.Equal(names, []string{"G@@billing"}) {
				w.t.Error(names)
			}
			w.do(Continue)
			w.pass(15)
			w.expect(Finished, "")
		},
		"a worker dies beside an instance": func(w *world) {
			w.Clients = append(w.Clients, worker)
			w.start("steps", "1", "bake", "20s")
			for !w.hasNew(worker) {
				w.pass(1)
			}
			w.pass(15)
			w.kill(worker)
			w.pass(100)
			w.expect(Paused, Untested)
		},
		"all share an address": func(w *world) {
			w.Clients = slices.Repeat([]string{worker}, 10)
			expectPreview(w, "1/10 first-step-is-everyone")
		},
		"one may not be read": func(w *world) {
			w.services[billing] = "secret"
			w.health = func(ip string) (string, error) {
				if ip == billing {
					w.t.Error("its health URL was called")
				}
				return "", nil
			}
			req := w.request("steps", "1", "healthPath", "/")
			req.MayRead = func(k naming.Key) bool { return k.Name != "secret" }
			if got := w.preview(req); got != "1/1 2/2 step-added" {
				w.t.Error(got)
			}
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { story(newWorld(t, 10)) }) })
	}
}

// A worker listens to the same configs as the service b, and both share their addresses.
func TestInstanceDoesNotStandInForWorker(t *testing.T) {
	o := Observation{Samples: []Sample{
		{Processes: []center.Process{{Kind: 10}}, Instances: []Instance{{App: App{Service: "a"}}}},
		{Processes: []center.Process{{Kind: 10}, {Kind: 20}}, Instances: []Instance{{App: App{Service: "a"}}}},
		{Processes: []center.Process{{Kind: 20}, {Kind: 30}}, Instances: []Instance{{App: App{Service: "b"}}}},
		{Processes: []center.Process{{Kind: 20}, {Kind: 20}}, Instances: []Instance{{App: App{Service: "b"}}}},
	}}
	worker, withB := App{Kind: 22}, o.Samples[2].apps(&o)
	if !slices.Contains(o.Samples[1].apps(&o), worker) || !slices.Contains(o.Samples[3].apps(&o), worker) || slices.Contains(withB, worker) {
		t.Errorf("the worker is not told from %v", withB)
	}
}

func TestManagementPort(t *testing.T) {
	for _, tc := range []struct {
		flag     string
		failures map[int]string // by port
		want     Code
	}{
		{"", map[int]string{80: "status 404"}, ""},
		{"", map[int]string{81: "status 503"}, HealthFailed},
		{"", map[int]string{81: "status 404"}, ""},
		{"", map[int]string{80: "status 404", 81: "no HTTP response"}, HealthFailed},
		{"82", map[int]string{82: "status 404"}, HealthFailed},
	} {
		w := newWorld(t, 1)
		w.metadata = naming.MetadataOf(map[string]string{"management.port": "81"})
		w.nodes[0].cfg.CheckHealth = func(_ string, port int, _ string) (string, error) { return tc.failures[port], nil }
		if _, err := w.nodes[0].Start(t.Context(), w.request("healthPath", "/", "healthPort", tc.flag)); codeOf(err) != tc.want {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}

// A record of 0.3.0 lists its canaries, and has no evidence.
func TestRecordWithoutEvidence(t *testing.T) {
	for want, fate := range map[State]func(*world, string){Finished: func(*world, string) {}, RolledBack: (*world).restart} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 10)
			canary := w.start("steps", "1", "bake", "20s").IPs[0]
			w.pass(15)
			value, version, _ := w.docs.Document(slotName(0))
			var fields map[string]json.RawMessage
			w.must(json.Unmarshal(value, &fields))
			fields["canaries"] = json.RawMessage(`[{"ip":"` + canary + `","instances":1}]`)
			delete(fields, "format")
			delete(fields, "evidence")
			value, _ = json.Marshal(fields)
			_, err := w.docs.PutDocument(t.Context(), slotName(0), version, value)
			w.must(err)
			w.watches[0] = Watch{}
			w.pass(15)
			w.expect(Running, "") // the bake time of 0.3.0 is no evidence
			for range 3 {
				fate(w, canary)
				w.pass(5)
			}
			if got := w.status().State; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}
