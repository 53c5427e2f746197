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
