package upgrade

import (
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// setTwins gives the service "ledger" each of the addresses in two clusters.
func (r *rig) setTwins(ips ...string) {
	var all []naming.Twins
	for _, ip := range ips {
		all = append(all, naming.Twins{
			Key:    naming.Key{Namespace: "public", Group: "g", Name: "ledger"},
			Listed: &naming.Instance{IP: ip, Port: 80, Cluster: "A"}, Hidden: []*naming.Instance{{IP: ip, Port: 80, Cluster: "B"}},
		})
	}
	r.twins.Store(&all)
}

// replace restarts a node as a version.
func (r *rig) replace(name, version string) {
	r.kill(name)
	r.start(name, version)
}

// upgradeLastNode starts a cluster with one 1.x node, registers twins, and replaces that node.
func (r *rig) upgradeLastNode(twins ...string) {
	r.blockers.Store(&[]string{"starting"})
	defer r.blockers.Store(new([]string))
	r.start("a", v2x)
	r.start("b", v2x)
	time.Sleep(time.Second) // they take the cluster for a new one
	r.start("c", v1x)
	time.Sleep(time.Second)
	r.setTwins(twins...)
	r.replace("c", v2x)
}

// expectBlocked checks that the cluster stays at an epoch, and that every node gives a reason.
func (r *rig) expectBlocked(epoch uint64, reason string) {
	r.t.Helper()
	time.Sleep(2 * switchTime)
	e, err := r.node("b").Explain(r.t.Context())
	if err != nil || e.Epoch != epoch || e.Mode != switchover.V1 {
		r.t.Fatalf("want 1.x mode at epoch %d: %+v, %v", epoch, e, err)
	}
	for _, m := range e.Members {
		if *m.Ready || !strings.Contains(strings.Join(m.Reasons, ";"), reason) {
			r.t.Errorf("%s votes %v: %q, want %q", m.ID, *m.Ready, m.Reasons, reason)
		}
	}
}

func (r *rig) acceptLoss(want int) {
	r.t.Helper()
	if loss, err := r.node("b").AcceptLoss(r.t.Context(), false, events.Origin{}); err != nil || loss.Instances != want {
		r.t.Fatalf("accepted %+v, %v; want %d instances", loss, err, want)
	}
}

// expectLogged checks that every node logs a value with text in it n times.
func (r *rig) expectLogged(text string, n int) {
	r.t.Helper()
	time.Sleep(time.Second)
	for _, node := range r.all() {
		var values []string
		node.edit(func() { values = slices.Clone(node.attrs) })
		if got := strings.Count(strings.Join(values, "\n"), text); got != n {
			r.t.Errorf("%s logged %q %d times, want %d", node.name, text, got, n)
		}
	}
}

func TestTwinsBlockTheSwitchUntilTheyAreGone(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.upgradeLastNode("127.0.0.1")
		r.expectBlocked(0, "would hide 1 of")
		r.expectLogged("127.0.0.1:80 (persistent)", 1)
		r.expectLogged(switchover.Remedy, 1)

		// All nodes forget the 1.x node; the store does not.
		r.setTwins()
		r.blockers.Store(&[]string{"restarting"})
		for _, name := range r.names {
			r.replace(name, v2x)
		}
		r.setTwins("127.0.0.1")
		r.blockers.Store(new([]string))
		r.expectBlocked(0, "would hide 1 of")

		r.setTwins()
		r.awaitDecision(switchTime, 1, switchover.V2)
	})
}

// An acceptance covers the twins that the operator was shown, for one switch.
func TestAcceptLoss(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.upgradeLastNode("127.0.0.1")
		r.acceptLoss(1)
		r.setTwins("127.0.0.1", "127.0.0.2")
		r.expectBlocked(0, "would hide 1 of")
		if loss := r.node("a").Loss(); loss.Instances != 2 || loss.Blocking != 1 || loss.Twins[0].IP != "127.0.0.2" {
			t.Errorf("the loss is %+v", loss)
		}

		r.acceptLoss(2)
		r.awaitDecision(switchTime, 1, switchover.V2)
		r.expectLogged("an operator accepted that", 2)

		r.setTwins("127.0.0.1", "127.0.0.2", "127.0.0.3")
		r.expectLogged("it was registered after the vote", 1)
		if _, err := r.node("b").AcceptLoss(t.Context(), false, events.Origin{}); errdefs.KindOf(err) != errdefs.KindInvalid {
			t.Errorf("in 2.0 mode: %v", err)
		}

		r.setTwins("127.0.0.1")
		r.replace("c", v1x)
		r.awaitDecision(downgradeTime, 2, switchover.V1)
		r.replace("c", v2x)
		r.expectBlocked(2, "would hide 1 of")

		if _, err := r.node("b").AcceptLoss(t.Context(), true, events.Origin{}); err != nil {
			t.Fatal(err)
		}
		r.setTwins("127.0.0.1", "127.0.0.4")
		r.awaitDecision(switchTime, 3, switchover.V2)
	})
}

func TestTwinsDoNotBlockANewCluster(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.blockers.Store(&[]string{"starting"})
		for _, name := range r.names {
			r.start(name, v2x)
		}
		time.Sleep(time.Second)
		r.setTwins("127.0.0.1")
		for _, name := range r.names {
			r.replace(name, v2x)
		}
		r.blockers.Store(new([]string))
		r.awaitDecision(switchTime, 1, switchover.V2)
		r.expectLogged("the cluster never had a 1.x node", 1)
	})
}

// A store of 0.3.0 does not say whether the cluster had a 1.x node.
func TestTwinsBlockAClusterWithAnUnknownPast(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.setTwins("127.0.0.1")
		for _, name := range r.names {
			r.start(name, v2x)
		}
		r.expectBlocked(0, "would hide 1 of")
	})
}
