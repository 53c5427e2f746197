package rollout

import (
	"slices"
	"testing"
	"testing/synctest"
)

func TestPauseLetsCrashedCanariesStart(t *testing.T) {
	for name, tc := range map[string]struct {
		clients int
		steps   string
		pause   bool
		then    Command
		outcome State
	}{
		"no canary is left":    {2, "1", false, Continue, Finished},
		"the only instance":    {1, "1", false, Continue, Finished},
		"an operator's pause":  {10, "4", true, Continue, Finished},
		"others are well":      {10, "4", true, Finish, Finished},
		"a person aborts then": {3, "1", false, Abort, Aborted},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, tc.clients)
				all := w.Clients
				canaries := w.start("steps", tc.steps, "bake", "30s").IPs
				w.pass(15)
				if tc.pause {
					w.do(Pause)
				}
				w.kill(canaries[0])
				w.pass(65)
				w.watches[0] = Watch{}
				w.Clients = all
				w.pass(120)
				got := slices.DeleteFunc(slices.Clone(canaries), w.hasNew)
				if s := w.status(); s.State != Paused || !slices.Equal(got, canaries[:1]) {
					t.Fatalf("it is %s, and %v have the old content; want it paused, and only %s", s.State, got, canaries[0])
				}
				w.do(tc.then)
				w.pass(90)
				if s := w.status(); s.State != tc.outcome || w.entry().Beta != nil {
					t.Errorf("got %+v, want it %s, without a beta release", s, tc.outcome)
				}
			})
		})
	}
}

func TestDrainedCanaryKeepsTheChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 10)
		canary := w.start("steps", "4:manual", "bake", "30s").IPs[0]
		w.pass(40)
		w.offline = canary
		w.pass(90)
		if !w.hasNew(canary) {
			t.Error("the offline canary got the old content, want the new one")
		}
		w.offline = ""
		w.pass(10)
		if s := w.status(); s.State != Paused || s.Reason.Code != ManualStep {
			t.Fatalf("it is %s (%v), want it still at its manual step", s.State, s.Reason)
		}
		w.do(Continue)
		w.pass(90)
		if s := w.status(); s.State != Finished {
			t.Errorf("it is %s (%v), want it finished", s.State, s.Reason)
		}
	})
}

func TestCanaryThatCannotRegisterAfterACrashIsSuspended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 10)
		canary := w.start("steps", "4:manual", "bake", "30s").IPs[0]
		w.pass(40)
		w.restart(canary)
		w.services[canary] = ""
		w.pass(65)
		if got := w.status().Suspended; !slices.Equal(got, []string{canary}) {
			t.Errorf("%v are suspended, want %s", got, canary)
		}
	})
}
