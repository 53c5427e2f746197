package fsm

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/test/harness/randtest"
)

// A service that is passivated between all its steps, and ticked only when its checkpoint says so,
// behaves like one that is always active and ticked every second.
func TestCheckpointIsInvisible(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		model := rapid.SampledFrom(both).Draw(t, "model")
		active, passivated := Service{State: *New(model, key)}, Checkpoint{}
		rules, alive := naming.DefaultRules(), true
		env := naming.Env{Now: naming.Instant(time.Hour), Rules: &rules, ProcessAlive: func(string) bool { return alive }}
		var lost naming.Instant
		env.ProcessLost = func(string) naming.Instant { return lost }
		stepPassivated := func(cmd naming.Command) {
			s := passivated.Restore(key)
			s.Sync(env.Now, model, passivated.View())
			s.Step(env, cmd)
			passivated = s.Checkpoint(env.Now, s.View())
		}
		apply := func(cmd func() naming.Command) {
			active.Step(env, cmd())
			stepPassivated(cmd())
		}
		ip := rapid.SampledFrom([]string{"1.1.1.1", "2.2.2.2"})
		client := rapid.SampledFrom([]*naming.Client{nil, nil, naming.MirrorClient("n")})
		t.Repeat(map[string]func(*rapid.T){
			"register": func(t *rapid.T) {
				in := inst(ip.Draw(t, "ip"), rapid.IntRange(0, 9).Draw(t, "kind") > 0)
				if in.Ephemeral {
					in.Client = client.Draw(t, "client")
				}
				apply(func() naming.Command { return naming.Register{Instance: new(*in)} })
			},
			"deregister": func(t *rapid.T) {
				c := naming.Deregister{Addr: inst(ip.Draw(t, "ip"), true).Addr(), Ephemeral: rapid.Bool().Draw(t, "ephemeral")}
				if of := client.Draw(t, "client"); of != nil && c.Ephemeral {
					c.Client = of.ID
				}
				apply(func() naming.Command { return c })
			},
			"beat": func(t *rapid.T) {
				c := naming.Beat{Addr: inst(ip.Draw(t, "ip"), true).Addr()}
				apply(func() naming.Command { return c })
			},
			"update": func(t *rapid.T) {
				c := naming.Update{Addr: inst(ip.Draw(t, "ip"), true).Addr(), Ephemeral: true, Override: naming.Override{Weight: 2}}
				apply(func() naming.Command { return c })
			},
			"connection liveness toggles": func(*rapid.T) {
				alive, lost = !alive, env.Now
				active.scheduleTick(env.Now) // as the host does
			},
			"wait": func(t *rapid.T) {
				for range rapid.IntRange(1, 70).Draw(t, "seconds") {
					env.Now = env.Now.Add(time.Second)
					active.Step(env, naming.Tick{})
					if due, ok := passivated.Deadline(env); ok && due <= env.Now {
						before := describe(passivated.View())
						if stepPassivated(naming.Tick{}); describe(passivated.View()) == before {
							t.Fatalf("activated although the tick changed nothing: %s", before)
						}
					}
				}
			},
			"": func(t *rapid.T) {
				if got, want := describe(passivated.View()), describe(active.View()); got != want {
					t.Fatalf("passivated: %s\nactive: %s", got, want)
				}
			},
		})
	})
}

func describe(v *naming.View) string {
	if v == nil {
		return "no service"
	}
	text := fmt.Sprint(len(v.Overrides), " overrides")
	for _, in := range v.Instances {
		text += fmt.Sprint("; ", in.IP, in.Ephemeral, in.Healthy, in.Weight, in.Client)
	}
	return text
}
