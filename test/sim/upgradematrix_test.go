package sim

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/test/harness/tier"
)

// matrix is a scripted upgrade under load. The upgrade checker judges each decision, and the script
// says how many there must be.
type matrix struct {
	*world
	app   application
	epoch uint64
}

const (
	voteInterval = time.Second
	// agreementLimit is how soon after a node is lost the others must have applied a decision.
	agreementLimit = 6 * time.Second
)

// inMatrix runs a script on three nodes that start as a version.
func inMatrix(t *testing.T, version string, script func(*matrix), settings ...string) {
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.settings = append(settings, fmt.Sprint("nactor.upgrade.check-interval=", voteInterval.Milliseconds()))
		for _, name := range w.names {
			w.versions[name] = version
		}
		clients := w.newClients()
		w.upgradeCheck = newUpgradeChecker(w, clients)
		stop := make(chan struct{})
		defer close(stop)
		w.wg.Go(func() { w.upgradeCheck.run(stop) })
		m := &matrix{world: w, app: w.newApplication()}
		w.startAll()
		if version == newVersion {
			m.decides(1)
		}
		w.underLoad(clients, func() { script(m) })
		m.decides(0)
	})
}

// replace restarts nodes as a version, one by one.
func (m *matrix) replace(version string, names ...string) {
	m.t.Helper()
	for _, name := range names {
		m.terminate(name)
		m.setVersion(name, version)
		m.startTogether(name)
	}
}

// decides waits until all nodes run in the mode that their versions call for, with equal data
// models. That must have taken so many decisions.
func (m *matrix) decides(decisions uint64) {
	m.t.Helper()
	m.epoch += decisions
	m.upgradeCheck.awaitSettled(downgradeLimit, nil)
	m.expectEqualDataModels()
	if last := m.upgradeCheck.latest(); last.Epoch != m.epoch {
		m.t.Errorf("%d decisions, want %d; the last: %s", last.Epoch, m.epoch, last.Cause)
	}
	if m.t.Failed() {
		m.t.FailNow()
	}
}

// decidesNothing checks that for several rounds of votes.
func (m *matrix) decidesNothing() {
	m.t.Helper()
	m.holds(5*voteInterval, "nothing is decided", func() bool { return m.upgradeCheck.latest().Epoch == m.epoch })
}

// waitsFor checks that the upgrade waits for a node that is down, and says so.
func (m *matrix) waitsFor(name string) {
	m.t.Helper()
	m.decidesNothing()
	for _, other := range m.others(name) {
		e, err := m.node(other).Upgrade.Explain(m.t.Context())
		if !strings.Contains(fmt.Sprint(e.WaitsFor), m.net.IP(name).String()+":") {
			m.t.Fatalf("%s waits for %q, not for %s: %v", other, e.WaitsFor, name, err)
		}
	}
}

// visit has the 2.X node d join and leave, which decides nothing.
func (m *matrix) visit() {
	m.t.Helper()
	m.join("d", newVersion)
	m.awaitServing("d")
	m.decides(0)
	m.retire("d")
	m.decides(0)
}

func (m *matrix) closeDoubleWrite(through string) error {
	_, err := m.app.try(through, "PUT", "/v1/ns/operator/switches?entry=doubleWriteEnabled&value=false")
	return err
}

// However many nodes go back to 1.X, the cluster downgrades once and upgrades once, and no write fails.
func TestUpgradeAndDowngrade(t *testing.T) {
	tier.Full(t)
	inMatrix(t, oldVersion, func(m *matrix) {
		m.expectAvailable(func() {
			m.replace(newVersion, "a")
			m.replace(oldVersion, "a")
			m.replace(newVersion, "a", "b", "a") // in Nacos, this restart ends double write
			m.decides(0)
			m.replace(newVersion, "c")
			m.decides(1)
			for _, names := range [][]string{{"b"}, {"c", "a"}, {"a", "b", "c"}} {
				m.replace(oldVersion, names...)
				m.decides(1)
				m.replace(newVersion, names...)
				m.decides(1)
			}
		})
	})
}

func TestUpgradeAllAtOnce(t *testing.T) {
	tier.CI(t)
	inMatrix(t, oldVersion, func(m *matrix) {
		m.stopAll(true, m.names...)
		for _, name := range m.names {
			m.setVersion(name, newVersion)
		}
		m.startTogether(m.names...)
		m.decides(1)
	})
}

// With any number of 1.X nodes, a 2.X node that joins changes nothing, and a 1.X node that joins holds up the upgrade.
func TestUpgradeWithJoins(t *testing.T) {
	tier.Full(t)
	inMatrix(t, newVersion, func(m *matrix) {
		m.expectAvailable(func() {
			for _, names := range [][]string{{"c"}, {"a", "b"}} {
				m.visit()
				m.replace(oldVersion, names...)
				m.decides(1)
				m.visit()
				m.join("e", oldVersion)
				m.awaitServing("e")
				m.replace(newVersion, names...)
				m.decidesNothing()
				m.retire("e")
				m.decides(1)
			}
		})
	})
}

func TestOldNodesJoin(t *testing.T) {
	tier.Full(t)
	inMatrix(t, newVersion, func(m *matrix) {
		m.join("d", oldVersion) // two at once cause one decision
		m.join("e", oldVersion)
		m.awaitServing("d", "e")
		m.decides(1)
		m.retire("d")
		m.decidesNothing()
		m.retire("e")
		m.decides(1)

		for _, stay := range []time.Duration{10 * time.Millisecond, time.Second} {
			m.join("d", oldVersion) // too briefly to matter
			time.Sleep(stay)
			m.lose("d")
			m.decidesNothing()
			m.join("d", oldVersion)
			m.awaitServing("d")
			m.decides(1)
			m.retire("d")
			m.decides(1)
		}

		m.replace(oldVersion, "c") // after the decision, while a node is halfway through the switch
		m.decides(1)
		trap := m.arm(&trap{point: "upgrade.mid-flip", action: "hold", victim: "b", only: func(n *node) bool { return n.name == "b" }, triggered: make(chan string, 1)})
		m.replace(newVersion, "c")
		m.within(upgradeLimit, "b begins to switch", func() bool { return len(trap.triggered) > 0 })
		m.join("d", oldVersion)
		m.awaitServing("d")
		m.decides(2)
		m.retire("d")
		m.decides(1)
	})
}

// A node fails at each critical point of the switch. Before the commit the others wait for it, and
// after the commit they switch without it.
func TestUpgradeInterrupted(t *testing.T) {
	tier.CI(t)
	for _, action := range []string{"crash", "pause", "cut"} {
		t.Run(action, func(t *testing.T) {
			if action != "crash" {
				tier.Full(t)
			}
			inMatrix(t, newVersion, func(m *matrix) {
				for _, tt := range []struct {
					point                  string
					coordinator, committed bool
				}{
					{"vote", false, false}, {"before-commit", true, false}, {"after-commit", true, true},
					{"mid-flip", true, true}, {"mid-flip", false, true}, {"before-done", true, true},
				} {
					m.trace("next: %+v", tt)
					last := m.anyNode()
					m.replace(oldVersion, last)
					m.decides(1)
					m.replace(newVersion, last)
					trap := m.arm(&trap{point: "upgrade." + tt.point, action: action, triggered: make(chan string, 1), only: func(n *node) bool {
						return n.coordinators() > 0 == tt.coordinator
					}})
					m.within(upgradeLimit, "a node reaches "+tt.point, func() bool { return len(trap.triggered) > 0 })
					victim := <-trap.triggered
					if tt.committed {
						m.within(agreementLimit, "the others switch", func() bool {
							return !slices.ContainsFunc(m.others(victim), func(name string) bool { return m.node(name).Upgrade.Applied().Mode != switchover.V2 })
						})
						time.Sleep(failoverLimit)
					} else {
						time.Sleep(failoverLimit)
						m.waitsFor(victim)
					}
					m.release(trap, victim, 0)
					m.decides(1)
					m.awaitProgress()
				}
			})
		})
	}
}

// A node that was down learns the decision before it serves, and the upgrade waits for it.
func TestUpgradeWhileNodeIsDown(t *testing.T) {
	tier.Full(t)
	inMatrix(t, newVersion, func(m *matrix) {
		m.terminate("c")
		m.replace(oldVersion, "a")
		m.startTogether("c")
		if state := m.node("c").Upgrade.Applied(); state.Mode != switchover.V1 {
			m.t.Errorf("c has missed the downgrade, and serves in mode %v", state.Mode)
		}
		m.decides(1)
		m.terminate("c")
		m.replace(newVersion, "a")
		m.waitsFor("c")
		m.startTogether("c")
		m.decides(1)

		m.terminate("a")
		if err := m.closeDoubleWrite("c"); err != nil {
			m.t.Fatal(err)
		}
		m.startTogether("a")
		if !m.node("a").Upgrade.Applied().Closed() {
			m.t.Error("a serves with double write, which was closed while it was down")
		}
		m.decides(1)
		m.visit()
		m.visit()
		m.replace(newVersion, m.names...)
	})
}

// No loss or restart of 2.X nodes causes a downgrade, also once the decision is in a raft snapshot only.
func TestStaysUpgraded(t *testing.T) {
	tier.Full(t)
	inMatrix(t, oldVersion, func(m *matrix) {
		m.replace(newVersion, m.names...)
		m.decides(1)
		for range 10 {
			m.expectWritable()
		}
		m.within(time.Minute, "each node has a snapshot", func() bool {
			return !slices.ContainsFunc(m.all(), func(n *node) bool {
				found, _ := filepath.Glob(n.dataFile("raft/snapshots/*/meta.json"))
				return len(found) == 0
			})
		})
		m.replace(newVersion, m.names...)
		for _, name := range m.names {
			m.lose(name)
			m.decidesNothing()
			m.startTogether(name)
		}
		m.restartAll(false, 0, 0)
		m.visit()
		m.replace(oldVersion, "a", "b")
		m.decides(1)
		m.replace(newVersion, "a", "b")
		m.decides(1)
	}, frequentSnapshots)
}

// Double write is closed while a 1.X node joins. Exactly one of the two succeeds.
func TestCloseRacesWithOldNode(t *testing.T) {
	tier.Full(t)
	outcomes := map[bool]bool{}
	for _, lead := range []time.Duration{0, 5 * time.Millisecond, time.Second, 5 * time.Second} {
		inMatrix(t, newVersion, func(m *matrix) {
			m.setVersion("d", oldVersion)
			old := m.launch("d", flags{join: []string{"a"}, mayFail: true})
			time.Sleep(lead)
			err := m.closeDoubleWrite("b")
			if outcomes[err == nil] = true; err == nil {
				if err := m.awaitFailure(old); !mentions(err, "double write") || old.started.Load() {
					m.t.Errorf("double write is closed, and the 1.X node ends with: %v", err)
				}
				m.setNames(threeNodes)
			} else if m.awaitServing("d"); !rejected(err) || !mentions(err, m.address("d")) {
				m.t.Errorf("the rejection does not name the 1.X node: %v", err)
			}
			m.decides(1)
		})
	}
	if len(outcomes) != 2 {
		t.Errorf("only one side has ever won; closed: %v", outcomes)
	}
}

func rejected(err error) bool {
	status, ok := errors.AsType[*nacosclient.StatusError](err)
	return ok && status.Status == http.StatusBadRequest
}

// A 1.X node is lost for good. The upgrade waits until it is replaced or removed, even if the others restart.
func TestUpgradeAfterNodeLoss(t *testing.T) {
	tier.Full(t)
	remove := func(m *matrix) {
		m.setNames(m.others("c"))
		if err := m.app.remove("b", "c"); err != nil {
			m.t.Fatal(err)
		}
	}
	for name, remedy := range map[string]func(*matrix){
		"removed": remove,
		"an empty node at its address": func(m *matrix) {
			m.wipe("c")
			m.setVersion("c", newVersion)
			m.startTogether("c")
		},
		"a new node elsewhere": func(m *matrix) {
			m.join("d", newVersion)
			m.awaitServing("d")
			m.waitsFor("c")
			remove(m)
		},
	} {
		for _, restarted := range [][]string{nil, {"a", "b"}} {
			t.Run(fmt.Sprint(name, ", restarted ", restarted), func(t *testing.T) {
				inMatrix(t, oldVersion, func(m *matrix) {
					m.replace(newVersion, "a", "b")
					m.lose("c")
					m.replace(newVersion, restarted...)
					m.waitsFor("c")
					if members := m.app.must("a", "GET", membersPath); strings.Contains(members, `"readyToUpgrade":true`) {
						m.t.Errorf("a member is shown as ready: %s", members)
					}
					remedy(m)
					m.decides(1)
				})
			})
		}
	}
}

// In Nacos, the switch copies instances and so restarts their heartbeat timeouts.
func TestSwitchDoesNotDelayExpiry(t *testing.T) {
	tier.Full(t)
	inMatrix(t, newVersion, func(m *matrix) {
		for _, version := range []string{oldVersion, newVersion} {
			due := time.Now().Add(naming.DefaultDeleteTimeout + expirySlack)
			for _, key := range keys(simServices) {
				m.register(m.node("b"), key, "10.6.0.1")
			}
			time.Sleep(naming.DefaultBeatTimeout + 2*time.Second)
			m.replace(version, "a")
			m.decides(1)
			if time.Now().After(due) {
				m.t.Fatal("the switch came too late to matter")
			}
			time.Sleep(time.Until(due))
			for _, n := range m.all() {
				if slices.ContainsFunc(keys(simServices), func(key naming.Key) bool { return n.findInstance(key, "10.6.0.1", true) != nil }) {
					m.t.Errorf("after a was restarted as %s, %s still lists a dead instance", version, n.name)
				}
			}
		}
	})
}

// An instance that an operator took offline stays so when it registers again after a downgrade and a switch.
func TestOverrideSurvivesSwitch(t *testing.T) {
	inMatrix(t, newVersion, func(m *matrix) {
		key, in := serviceKey("offline"), instance("10.1.9.1", true)
		m.register(m.node("a"), key, in.IP)
		m.must(m.node("a"), key, naming.Update{Addr: in.Addr(), Ephemeral: true, Override: naming.Override{Weight: 1, Enabled: false}})
		for _, version := range []string{oldVersion, newVersion} {
			m.replace(version, "c")
			m.decides(1)
		}
		m.register(m.node("a"), key, in.IP)
		time.Sleep(visibilityLimit)
		for _, n := range m.all() {
			if got := n.findInstance(key, in.IP, true); got == nil || got.Enabled {
				m.t.Errorf("%s lists %s, want an offline instance", n.name, contents(n.Views.View(key)))
			}
		}
	})
}
