package rollout

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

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
		if want := "1 64 list-full[] liveness-only[] adds-keys[b]"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		w.start("steps", "1:manual,50%:manual")
		for _, clients := range []int{1, 64} {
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
		"rollout": func(w *world) { w.kill(w.status().IPs[0]) },
		"bob": func(w *world) {
			_, err := w.nodes[1].Do(w.t.Context(), w.id, Abort, Account{Name: "bob"}, "")
			w.must(err)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1)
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
		NodeSilent:   func(w *world) { w.silent = []string{"node"} },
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
	for n := range 2 * baseSlots {
		s, err := propose("bob", n)
		w.must(err)
		w.id = s.ID
		w.do(Reject)
	}
	if all, open := len(w.nodes[1].List()), w.nodes[1].Count(Proposed); all != baseSlots || open != maxProposalsOfUser {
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

func TestPromoteOverNewerVersion(t *testing.T) {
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
		}{{"", NewerVersion}, {configs.MD5("a=old"), ConfigChanged}, {configs.MD5("a=fix"), ""}} {
			_, err := w.nodes[0].Promote(t.Context(), Promotion{Name: configs.Name{Key: key, Variant: configs.Beta}, BaseMD5: tc.base})
			e := w.entry()
			if promoted := e.Beta == nil && e.Main.MD5 == configs.MD5("a=beta"); codeOf(err) != tc.want || promoted != (tc.want == "") {
				t.Errorf("want %q, got %v and %+v", tc.want, err, e)
			}
		}
	})
}

// Whoever publishes between the decision to promote and its write keeps that version.
func TestPromotionOverwritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		w.start()
		w.do(Finish)
		w.aroundWrite = func(write func() error) error {
			if r, _ := w.nodes[0].table.get(w.id); r.BaseModified != 0 { // the promotion is next
				w.aroundWrite = nil
				w.publish("a=fix")
			}
			return write()
		}
		w.pass(5)
		w.expect(Stopped, ConfigChanged)
		if w.entry().Main.MD5 != configs.MD5("a=fix") {
			t.Error("the version was overwritten")
		}
	})
}

// One namespace opens all it may, and ends many more. Others keep their records, and can open as many.
func TestNamespacesDoNotCrowdEachOtherOut(t *testing.T) {
	w := newWorld(t, 1)
	s, created := w.nodes[0], 0
	create := func(namespace string, state State) error {
		created++
		id := fmt.Sprint(created)
		r := Record{Status: Status{ID: id, Namespace: namespace, DataID: id, State: state}}
		return s.create(t.Context(), r, map[State]func(*Record) *Reason{
			Running: s.checkRolloutLimits, Proposed: s.checkProposalLimits, Rejected: func(*Record) *Reason { return nil },
		}[state])
	}
	fill := func(namespace string) {
		for state, limit := range map[State]int{Running: maxActive, Proposed: maxProposals} {
			for range limit {
				w.must(create(namespace, state))
			}
			if err := create(namespace, state); codeOf(err) != TooMany {
				t.Fatalf("one too many is %s: %v", state, err)
			}
		}
	}
	for range 20 {
		w.must(create("prod", Rejected))
	}
	for range 2 * baseSlots {
		w.must(create("dev", Rejected))
	}
	fill("dev")
	if beyond := s.table.list(func(r *Record) bool { return r.slot >= baseSlots }); len(beyond) > 0 {
		t.Errorf("%d records are beyond the base slots", len(beyond))
	}
	fill("test")
	fill("prod")
	if kept := s.table.list(func(r *Record) bool { return r.Namespace == "prod" && r.State.Ended() }); len(kept) != 20 {
		t.Errorf("prod has %d of its 20 ended records", len(kept))
	}
}

// noGrayHistory is a store with the tables of a Nacos before 2.5.
type noGrayHistory struct{ configs.Store }

func (s noGrayHistory) History(k configs.Key, _ configs.HistoryScope, skip, limit int) ([]*configs.HistoryEntry, int, error) {
	return s.Store.History(k, configs.MainHistory, skip, limit)
}

func TestChangeOutlastsTheRollout(t *testing.T) {
	for _, end := range []Command{Finish, Abort} {
		for _, grayHistory := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 3)
				if !grayHistory {
					w.nodes[1].cfg.Configs = w.center(noGrayHistory{&w.store})
				}
				w.start()
				w.do(end)
				w.pass(5)
				w.publish("a=later")
				if base, content, err := w.nodes[1].Change(w.id); base != "a=old" || content != "a=new" || !w.status().State.Ended() {
					t.Errorf("%s, gray history %v: %q to %q, %v", end, grayHistory, base, content, err)
				}
			})
		}
	}
}
