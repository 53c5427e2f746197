package fsm

import (
	"testing"
	"time"

	"nactor/internal/naming"
)

// tickUntil ticks a service at its deadlines, and returns the time at which done holds.
func tickUntil(t *testing.T, s *State, env naming.Env, done func() bool) time.Duration {
	t.Helper()
	for !done() {
		var ok bool
		if env.Now, ok = s.Deadline(); !ok {
			t.Fatal("no tick is scheduled")
		}
		s.Step(env, naming.Tick{})
	}
	return time.Duration(env.Now)
}

func TestLifetimeOfOverrides(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		name                    string
		ttl, sweep, unreachable time.Duration
		restart                 bool
		want                    time.Duration // the instance goes at 10 s
	}{
		{name: "short", ttl: s, want: 11 * s},
		{name: "none", want: 10 * s},
		{name: "long", ttl: time.Hour, want: time.Hour + 10*s},
		{name: "at the next sweep", ttl: s, sweep: 7 * s, want: 14 * s},
		{name: "right at a sweep", ttl: 4 * s, sweep: 7 * s, want: 14 * s},
		{name: "short, after a restart", ttl: s, restart: true, want: 40 * s},
		{name: "long, after a restart", ttl: time.Hour, restart: true, want: time.Hour + 10*s},
		{name: "short, with an unreachable member", ttl: s, unreachable: 9 * s, want: 15 * s},
	} {
		t.Run(tt.name, func(t *testing.T) {
			state, env, pod := New(naming.V2, key), at(10*s), inst("1.1.1.1", true)
			env.Rules.OverrideTTL, env.Rules.OverrideSweep, env.LastUnreachable = tt.ttl, tt.sweep, naming.Instant(tt.unreachable)
			state.Step(env, naming.Register{Instance: pod})
			state.Step(env, naming.Update{Addr: pod.Addr(), Ephemeral: true, Override: naming.Override{Weight: 1}})
			state.Step(env, naming.Deregister{Addr: pod.Addr(), Ephemeral: true})
			view := state.View()
			if tt.restart {
				state = New(naming.V2, key)
				state.Sync(env.Now, view)
			}
			state.Sync(env.Now, view) // a reload changes nothing
			if got := tickUntil(t, state, env, func() bool { return len(state.overrides) == 0 }); got != tt.want {
				t.Errorf("removed at %v, want %v", got, tt.want)
			}
		})
	}
}

func TestEmptyServiceWaitsForTheSweep(t *testing.T) {
	s, env, pod := New(naming.V2, key), at(time.Second), inst("1.1.1.1", true)
	env.Rules.EmptyServiceSweep = 45 * time.Second
	s.Step(env, naming.Register{Instance: pod})
	s.Step(env, naming.Deregister{Addr: pod.Addr(), Ephemeral: true})
	if got := tickUntil(t, s, env, func() bool { return !s.Exists() }); got != 90*time.Second {
		t.Errorf("removed at %v", got)
	}
}
