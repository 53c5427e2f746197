package sim

import (
	"fmt"
	"testing"
)

// A 1.X voter that is down may come back, so the upgrade waits until an operator removes it. It then
// stays out, and so does every 1.X node once double write is closed.
func TestUpgradeWaitsForVoterThatIsDown(t *testing.T) {
	inWorld(t, *firstSeed, threeNodes, func(w *world) {
		w.settings = []string{fmt.Sprint("nactor.upgrade.check-interval=", voteInterval.Milliseconds())}
		w.setVersion("a", newVersion)
		w.setVersion("b", newVersion)
		w.setVersion("c", oldVersion)
		w.upgradeCheck = newUpgradeChecker(w, nil)
		m := &matrix{world: w, app: w.newApplication()}
		m.startAll()
		m.lose("c")
		m.waitsFor("c")

		m.stopAll(true, "a", "b") // gossip forgets c, and only raft knows it
		m.startTogether("a", "b")
		m.waitsFor("c")

		m.setNames(m.others("c"))
		if err := m.app.remove("b", "c"); err != nil {
			m.t.Fatal(err)
		}
		m.decides(1)

		if err := m.awaitFailure(m.launch("c", flags{join: []string{"a"}, mayFail: true})); !mentions(err, "--replace-node") {
			m.t.Errorf("the removed node ends with %v, want the advice to replace it", err)
		}
		m.setNames(m.others("c"))
		m.decides(0)

		if err := m.closeDoubleWrite("a"); err != nil {
			m.t.Fatal(err)
		}
		m.setVersion("d", oldVersion)
		if err := m.awaitFailure(m.launch("d", flags{join: []string{"a"}, mayFail: true})); !mentions(err, "double write") {
			m.t.Errorf("a new 1.X node ends with %v, want it rejected because double write is closed", err)
		}
	})
}
