package services

import (
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/service"
)

// An application has moved to the other side and has not deregistered here. It is unhealthy here for no longer than it takes to see that it lives there.
func TestSilentHereAliveThere(t *testing.T) {
	for _, lives := range []bool{true, false} {
		here, now, version := service.New(naming.V2, naming.Key{Namespace: "public", Group: "g", Name: "s"}), naming.Instant(0), uint64(0)
		rules := naming.DefaultRules()
		do := func(cmd naming.Command) {
			here.Step(naming.Env{Now: now, Rules: &rules, Draw: func() naming.Version { version++; return naming.Version{Time: version} }}, cmd)
		}
		app := naming.Instance{IP: "10.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}
		var s Service
		s.Connected(now)
		registers := app
		do(naming.Register{Instance: &registers})
		for ; now < naming.Instant(naming.DefaultBeatTimeout+Told+time.Second); now = now.Add(100 * time.Millisecond) {
			do(naming.Tick{})
			there := app // what the application has registered, or the copy
			there.Healthy = lives || here.Instances()[0].Healthy
			s.Listed(now, []*naming.Instance{&there})
			for _, cmd := range s.Step(now, here.View(), naming.StandIn("here")).Here {
				do(cmd)
			}
		}
		if in := here.Instances()[0]; in.Healthy != lives || in.Client.StandsIn() != lives {
			t.Errorf("it lives there: %v; here it is %+v", lives, in)
		}
	}
}
