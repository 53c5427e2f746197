package observer

import (
	"log/slog"
	"testing"

	"nactor/internal/migrate/distro"
	"nactor/internal/mixed"
	"nactor/internal/naming/namingtest"
	"nactor/test/distrotest"
)

func TestCopySwitches(t *testing.T) {
	java := distrotest.Cluster(t, 1, distrotest.Options{})[0]
	java.SetSwitch("healthCheckEnabled", false)
	local := namingtest.NewOracle(namingtest.V1).Settings()
	if err := local.SetSwitch(t.Context(), "pushEnabled", "false", false); err != nil {
		t.Fatal(err)
	}
	o := &Observer{Config: Config{State: &mixed.State{}, Logger: slog.New(slog.DiscardHandler), Client: &distro.Client{}, IsLeader: func() bool { return true }}}
	o.SetPeers([]mixed.Peer{{Address: java.Address, Kind: mixed.Java}})
	o.UpdateLead(mixed.Lead{Version: 1})
	check := func(when string, health, push bool) {
		t.Helper()
		if err := o.CopySwitches(t.Context(), local); err != nil {
			t.Fatal(err)
		}
		if s := local.Switches(); s.HealthCheckEnabled != health || s.PushEnabled != push {
			t.Errorf("%s: health checks are %t and pushes %t, want %t and %t", when, s.HealthCheckEnabled, s.PushEnabled, health, push)
		}
	}
	check("this cluster leads", true, false)
	o.UpdateLead(mixed.Lead{Java: true, Version: 2})
	check("the Java nodes lead", false, true)
	java.SetSwitch("healthCheckEnabled", true)
	check("the Java nodes enable health checks again", true, true)
	if err := o.Client.Node(java.Address).Pause(t.Context(), distro.RejectNothing); err != nil {
		t.Fatal(err)
	}
	check("a Java node is paused", true, true)
}
