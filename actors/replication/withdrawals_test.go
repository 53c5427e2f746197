package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors/replica"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// A peer behind a thin link learns of closed connections without an exchange of its own, and keeps
// listing a client that has reconnected.
func TestWithdrawalsPassATransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a, b := n.nodes["a"], n.nodes["b"]
		time.Sleep(2 * timeouts.NewOwnerGrace)
		key := a.owned()
		merge := func(p *naming.Publication, nodes ...*node) *naming.Publication {
			for _, d := range nodes {
				r := p.Registration()
				r.RemovedAt = d.cfg.Clock.Now()
				d.views.Merge(key, []naming.Registration{r}, replica.FromOwner, d.time.Timestamp)
			}
			return p
		}
		publication := func(connection string, i int) *naming.Publication {
			return naming.NewPublication(&naming.Client{ID: connection, Node: "a1"}, a.time.Next(), []*naming.Instance{instance(i)})
		}
		merge(merge(publication("dead", 1), a, b).Withdrawal(), a)
		merge(merge(publication("old", 2), a, b).Withdrawal(), a)
		merge(publication("new", 2), a)
		transferFor(a.link("b"), timeouts.AckDelay)
		a.link("b").compare(true) // a reverse exchange triggers none at b
		time.Sleep(timeouts.AckDelay)
		if got := b.views.View(key).Publications; len(got) != 1 || got[0].Client.ID != "new" {
			t.Errorf("b has %d publications, want only that of the new connection", len(got))
		}
	})
}
