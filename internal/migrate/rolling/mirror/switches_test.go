package mirror

import (
	"log/slog"
	"testing"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/naming/namingtest"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
)

func TestCopySwitches(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		java := t.Cluster(1, distrotest.Options{})[0]
		java.SetSwitch("healthCheckEnabled", false)
		local := namingtest.NewOracle(namingtest.V1).Settings()
		if err := local.SetSwitch(t.Context(), "pushEnabled", "false", false); err != nil {
			t.Fatal(err)
		}
		r := &Reconciler{Config: Config{State: &mixed.State{}, Logger: slog.New(slog.DiscardHandler), Client: t.Client(), IsLeader: func() bool { return true }}}
		r.SetPeers([]mixed.Peer{{Address: java.Address, Kind: mixed.Java}})
		r.UpdateLead(mixed.Lead{Version: 1})
		check := func(when string, health, push bool) {
			t.Helper()
			if err := r.CopySwitches(t.Context(), local); err != nil {
				t.Fatal(err)
			}
			if s := local.Switches(); s.HealthCheckEnabled != health || s.PushEnabled != push {
				t.Errorf("%s: health checks are %t and pushes %t, want %t and %t", when, s.HealthCheckEnabled, s.PushEnabled, health, push)
			}
		}
		check("this cluster leads", true, false)
		r.UpdateLead(mixed.Lead{Java: true, Version: 2})
		check("the Java nodes lead", false, true)
		java.SetSwitch("healthCheckEnabled", true)
		check("the Java nodes enable health checks again", true, true)
		if err := r.Client.Node(java.Address).Pause(t.Context(), distro.RejectNothing); err != nil {
			t.Fatal(err)
		}
		check("a Java node is paused", true, true)
	})
}
