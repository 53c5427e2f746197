package rollout

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/events"
	"nactor/internal/events/eventstest"
)

func codeOf(err error) Code {
	if r, ok := errors.AsType[*Reason](err); ok && r != nil {
		return r.Code
	}
	return ""
}

func (w *world) expect(state State, code Code) {
	w.t.Helper()
	if s := w.status(); s.State != state || codeOf(s.Reason) != code {
		w.t.Fatalf("want %s (%s), got %+v: %v", state, code, s, s.Reason)
	}
}

func (w *world) do(c Command) {
	_, err := w.nodes[1].Do(w.t.Context(), w.id, c, Account{}, "")
	w.must(err)
}

func TestSignals(t *testing.T) {
	without := func(w *world, ip string) []string {
		return slices.DeleteFunc(slices.Clone(w.Clients), func(c string) bool { return c == ip })
	}
	for name, story := range map[string]func(w *world, canary string){
		"a canary in a crash loop": func(w *world, canary string) {
			up, down := w.Clients, without(w, canary)
			for range 10 {
				w.Clients = down
				w.pass(3)
				w.Clients = up
				w.pass(8)
			}
			w.expect(RolledBack, CanariesDisconnected)
		},
		"gaps between polls": func(w *world, canary string) {
			up, down := w.Clients, without(w, canary)
			for range 20 {
				w.Clients = down
				w.pass(1)
				w.Clients = up
				w.pass(4)
			}
			w.expect(Finished, "")
		},
		"an unhealthy instance": func(w *world, canary string) {
			w.unhealthy[canary] = true
			w.pass(12)
			w.expect(RolledBack, InstancesLost)
		},
		"an outage of all clients": func(w *world, _ string) {
			up := w.Clients
			w.Clients = nil
			w.pass(100)
			w.expect(Paused, NoCanaries)
			w.Clients = up
			w.pass(40)
			w.expect(Finished, "")
		},
		"the canary's node dies": func(w *world, canary string) {
			up := w.Clients
			w.Clients, w.Process = without(w, canary), "fewer"
			w.pass(25)
			w.Clients = up
			w.pass(40)
			w.expect(Finished, "")
		},
		"a silent node": func(w *world, _ string) {
			w.Silent = []string{"node"}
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
			w.Clients = without(w, canary)
			w.pass(12)
			w.expect(RolledBack, CanariesDisconnected)
		},
		"the owner is deleted": func(w *world, _ string) {
			_, err := w.nodes[0].update(w.t.Context(), w.id, func(r *Record) error { r.Owner = Account{Name: "ann", ID: "1"}; return nil })
			w.must(err)
			w.nodes[0].cfg.Accounts = func() *auth.Accounts { return auth.NewAccounts(auth.Tables{}) }
			w.pass(100)
			w.expect(Paused, AccessRevoked)
			w.do(Continue)
			w.pass(40)
			w.expect(Finished, "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 20)
				story(w, w.start("bake", "10s", "healthPath", "/").IPs[0])
			})
		})
	}
}

// A 1.x client ends its poll when it gets new content, so new canaries are no listeners for a moment.
func TestNewCanariesRaiseNoConcern(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 10)
		all := w.Clients
		notified := w.start("steps", "1,50%", "bake", "3s").IPs
		w.aroundWrite = func(write func() error) error {
			err := write()
			if beta := w.entry().Beta; beta != nil && len(beta.IPs) > len(notified) {
				added := beta.IPs[len(notified):]
				w.Clients = slices.DeleteFunc(slices.Clone(all), func(ip string) bool { return slices.Contains(added, ip) })
				notified = beta.IPs
			}
			return err
		}
		for range 20 {
			w.Clients = all
			w.pass(1)
			if concern := w.status().Progress.Concern; concern != nil {
				t.Fatal(concern)
			}
		}
		w.expect(Finished, "")
	})
}

func TestManualStepAndFullList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 200)
		req := w.request("steps", "1:manual， 50 %:manual, all")
		req.Content += "\nb=added"
		p, err := w.nodes[0].Preview(t.Context(), req)
		w.must(err)
		got := fmt.Sprintf("%d %d", p.Steps[0].Clients, p.Steps[1].Clients)
		for _, warning := range p.Warnings {
			got += fmt.Sprint(" ", warning.Code, warning.Keys)
		}
		if want := "1 85 list-full[] liveness-only[] adds-keys[b]"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		w.start("steps", "1:manual,50%:manual")
		for _, clients := range []int{1, 85} {
			w.pass(100)
			w.expect(Paused, ManualStep)
			if n := len(w.entry().Beta.IPs); n != clients {
				t.Errorf("%d clients, want %d", n, clients)
			}
			w.do(Continue)
		}
		w.pass(10)
		w.expect(Finished, "")
	})
}

func TestAuthorOfWithdrawal(t *testing.T) {
	for want, cause := range map[string]func(*world){
		"rollout": func(w *world) { w.unhealthy[w.status().IPs[0]] = true },
		"bob": func(w *world) {
			_, err := w.nodes[1].Do(w.t.Context(), w.id, Abort, Account{Name: "bob"}, "")
			w.must(err)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 3)
			recorder := eventstest.Recorder(t)
			service, err := center.New(center.Config{Store: &w.store, Events: recorder})
			w.must(err)
			w.nodes[0].cfg.Configs = service
			w.start()
			cause(w)
			w.pass(15)
			history, _, err := w.store.History(key, configs.FullHistory, 0, 1)
			w.must(err)
			removed := eventstest.Recorded(t, recorder, events.ConfigRemoved)
			if history[0].By.User != want || len(removed) != 1 || removed[0].User != want {
				t.Errorf("want %s, got %q in the history, and the events %+v", want, history[0].By.User, removed)
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	for want, arrange := range map[Code]func(*world){
		NoListeners:  func(w *world) { w.Clients = []string{`x"} or vector(1)`} },
		NodeSilent:   func(w *world) { w.Silent = []string{"node"} },
		OldJava:      func(w *world) { w.Java = map[string]string{"a": "1.4.8", "b": "2.0.3"} },
		BetaExists:   func(w *world) { w.publish("a=theirs", "127.0.0.9") },
		Unchanged:    func(w *world) { w.publish("a=new") },
		HealthFailed: func(w *world) { w.health = func(string) (string, error) { return "status 404", nil } },
	} {
		w := newWorld(t, 3)
		arrange(w)
		if _, err := w.nodes[0].Start(t.Context(), w.request("healthPath", "/")); codeOf(err) != want || len(w.nodes[0].List()) > 0 {
			t.Errorf("want %s, got %v", want, err)
		}
	}
}

// Open proposals are bounded, and outlive any number of records that end.
func TestProposalsAreBounded(t *testing.T) {
	w := newWorld(t, 1)
	propose := func(user string, n int) (Status, error) {
		return w.nodes[0].Propose(t.Context(), Request{Key: key, Content: fmt.Sprint("a=", n), Comment: "why", By: Account{Name: user}})
	}
	for n := range maxProposalsOfUser + 1 {
		if _, err := propose("ann", n); (codeOf(err) == TooMany) != (n == maxProposalsOfUser) {
			t.Fatal(n, err)
		}
	}
	for n := range 2 * slots {
		s, err := propose("bob", n)
		w.must(err)
		w.id = s.ID
		w.do(Reject)
	}
	if all, open := len(w.nodes[1].List()), w.nodes[1].Count(Proposed); all != slots || open != maxProposalsOfUser {
		t.Errorf("%d records, %d open", all, open)
	}
}

// A request that is overtaken between its checks and its write checks again.
func TestLimitsHoldForConcurrentRequests(t *testing.T) {
	w := newWorld(t, 1)
	overtake := func(request func()) {
		w.aroundWrite = func(write func() error) error {
			w.aroundWrite = nil
			request()
			return write()
		}
	}
	propose := func(n int) error {
		_, err := w.nodes[n%2].Propose(t.Context(), Request{Key: key, Content: fmt.Sprint("a=", n), Comment: "why", By: Account{Name: "ann"}})
		return err
	}
	overtake(func() {
		for n := range maxProposalsOfUser {
			w.must(propose(n))
		}
	})
	if err := propose(maxProposalsOfUser); codeOf(err) != TooMany {
		t.Errorf("one proposal too many: %v", err)
	}
	overtake(func() { w.start() })
	if _, err := w.nodes[1].Start(t.Context(), w.request()); codeOf(err) != BetaExists {
		t.Errorf("a second rollout of the config: %v", err)
	}
}

func TestRemovedConfigStaysRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		w.start()
		w.do(Finish)
		main := configs.Name{Key: key}
		w.must(w.store.Change(t.Context(), []configs.Name{main}, func(current []*configs.Config) (configs.Changes, error) {
			return configs.Remove(main, current[0], 0, configs.Author{}), nil
		}))
		w.pass(5)
		w.expect(Stopped, ConfigRemoved)
		if e := w.entry(); e != nil {
			t.Errorf("%+v is left", e)
		}
	})
}

func TestPromoteOverNewerPublication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.publish("a=beta", "127.0.0.9")
		time.Sleep(time.Second)
		w.publish("a=fix")
		time.Sleep(time.Second)
		w.publish("a=beta", "127.0.0.9", "127.0.0.10") // a longer list does not bring in the fix
		for _, tc := range []struct {
			base string
			want Code
		}{{"", NewerPublication}, {configs.MD5("a=old"), ConfigChanged}, {configs.MD5("a=fix"), ""}} {
			_, err := w.nodes[0].Promote(t.Context(), Promotion{Name: configs.Name{Key: key, Variant: configs.Beta}, BaseMD5: tc.base})
			e := w.entry()
			if promoted := e.Beta == nil && e.Main.MD5 == configs.MD5("a=beta"); codeOf(err) != tc.want || promoted != (tc.want == "") {
				t.Errorf("want %q, got %v and %+v", tc.want, err, e)
			}
		}
	})
}

func TestPrometheus(t *testing.T) {
	vector := func(samples string) string { return `{"data":{"resultType":"vector","result":[` + samples + `]}}` }
	for body, want := range map[string]Code{
		vector(`{"value":[1,"0"]},{"value":[1,"NaN"]}`):     "",
		vector(`{"value":[1,"0"]},{"value":[1,"1"]}`):       QueryFailed,
		vector(`{"value":[1,"NaN"]}`):                       QueryEmpty,
		vector(``):                                          QueryEmpty,
		`{"data":{"resultType":"scalar","result":[1,"0"]}}`: "",
		`<html>`: QueryUnavailable,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("query") == `up{instance=~"(127[.]0[.]0[.]5):.*"}` {
				fmt.Fprint(w, body)
			}
		}))
		u, _ := url.Parse(server.URL)
		if got := (Prometheus{URL: u}).check(t.Context(), `up{instance=~"$canaries:.*"}`, []string{"127.0.0.5"}); codeOf(got) != want {
			t.Errorf("%s: got %v, want %q", body, got, want)
		}
		server.Close()
	}
}
