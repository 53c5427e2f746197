package outage

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"nactor/internal/naming"
)

func job(i int) naming.Key {
	return naming.Key{Namespace: "prod", Group: "G", Name: fmt.Sprint("job-", i)}
}

func (n *node) subscribe(subscribers ...naming.Subscriber) {
	n.subscribers = subscribers
	n.Unavailable(orders, nil, nil)
}

// expectRest checks that a round visits no service.
func (c *cluster) expectRest() {
	c.t.Helper()
	c.reads = 0
	if c.pass(time.Second); c.reads > 0 {
		c.t.Errorf("%d views were read although nothing has changed", c.reads)
	}
}

func TestRoundsCostWhatHasChanged(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		for i := range 100 {
			c.kill(job(i))
		}
		c.pass(5 * time.Second)
		c.expectRest()

		c.nodes[0].sent = 0
		c.kill(orders)
		if c.pass(3 * time.Second); c.nodes[0].sent > 1000 {
			t.Errorf("one more loss took %d bytes", c.nodes[0].sent)
		}
		c.pass(2 * spreadTime)
		if left := len(c.nodes[1].peers["127.0.0.1:8848"].records); left > 0 {
			t.Errorf("%d old losses are still reported", left)
		}

		var changed naming.Key
		c.nodes[0].OnChange(func(key naming.Key) { changed = key })
		c.nodes[1].subscribe(subscriber("10.1.0.2", "c"))
		c.pass(5 * time.Second)
		c.expect("connection-closed [{10.1.0.2 }]")
		c.expectRest()
		if changed != orders {
			t.Errorf("the new consumer was announced for %v", changed)
		}
		c.nodes[1].subscribe()
		c.pass(2 * time.Second)
		c.expect("none")
	})
}

func TestNodeFarBehindGetsNoDelta(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		ask := func(_ context.Context, query []byte) ([]byte, error) {
			var q request
			json.Unmarshal(query, &q)
			q.Version -= maxVersions
			r := c.nodes[0].journal.report(q)
			if r.Delta {
				t.Errorf("%+v got a delta", q)
			}
			return json.Marshal(response{Report: r, Synced: true})
		}
		c.nodes[1].cfg.Peers = func() []Peer { return []Peer{{"127.0.0.1:8848", ask}} }
		c.kill(orders)
		c.nodes[0].Asked(orders, shop, "")
		c.pass(3 * time.Second)
		c.expect(askedByShop)
		c.pass(queryTTL)
		c.expect("none")
	})
}

func TestRecoveryInAFloodOfChanges(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		c.kill(orders)
		c.nodes[0].Asked(orders, shop, "")
		c.pass(2 * time.Second)
		c.expect(askedByShop)
		for range maxQueued {
			c.nodes[0].Unavailable(naming.Key{}, nil, nil)
		}
		c.set(orders, true, "10.0.0.3")
		c.pass(time.Second)
		c.expect("none")
	})
}

func TestFullNodesComeToRest(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		for i := range 90 {
			n := c.nodes[i%3]
			n.cfg.MaxLosses = 10
			n.Unavailable(job(i), &naming.View{}, nil)
		}
		c.pass(10 * time.Second)
		c.expectRest()
	})
}

func TestLossWithoutConsumersIsReportedByOneNode(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.kill(orders)
		c.pass(5 * time.Second)
		reports := 0
		for i, n := range c.nodes {
			reports += len(n.journal.records)
			if facts := n.Facts(orders); facts == nil || facts.Kind == "" {
				t.Errorf("node %d lacks the cause: %+v", i, facts)
			}
		}
		if reports != 1 {
			t.Errorf("%d nodes report the loss", reports)
		}
	})
}
