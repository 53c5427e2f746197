package outage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/test/harness/tier"
)

var orders = naming.Key{Namespace: "prod", Group: "G", Name: "orders"}

// cluster is nodes with one replica, whose rounds the test runs.
type cluster struct {
	t     *testing.T
	views map[naming.Key]*naming.View
	nodes []*node
	reads int // of views
}

type node struct {
	*Tracker
	file        string
	down        bool
	unready     bool
	subscribers []naming.Subscriber
	conditions  []Condition
	sent        int // bytes
}

func inCluster(t *testing.T, size int, test func(c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, views: map[naming.Key]*naming.View{}}
		for i := range size {
			c.nodes = append(c.nodes, &node{file: filepath.Join(t.TempDir(), "outages.json")})
			c.start(c.nodes[i])
		}
		c.pass(2 * time.Second)
		test(c)
	})
}

func (c *cluster) start(n *node) {
	n.down = false
	n.Tracker = New(Config{
		Logger: slog.New(slog.DiscardHandler), File: n.file,
		Ready:       func() bool { return !n.unready },
		View:        func(k naming.Key) *naming.View { c.reads++; return c.views[k] },
		Subscribers: func(naming.Key) []naming.Subscriber { return n.subscribers },
		Conditions:  func() []Condition { return n.conditions },
		Peers: func() (peers []Peer) {
			for i, o := range c.nodes {
				if o != n && !o.down {
					peers = append(peers, o.peer(fmt.Sprintf("127.0.0.%d:8848", i+1)))
				}
			}
			return peers
		},
	})
	n.load()
}

func (n *node) peer(address string) Peer {
	return Peer{
		Address: address,
		Ask: func(_ context.Context, q []byte) ([]byte, error) {
			response := n.Answer(q)
			n.sent += len(response)
			return response, nil
		},
	}
}

func (c *cluster) running() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.down })
}

func (c *cluster) pass(d time.Duration) {
	for range d / time.Second {
		time.Sleep(time.Second)
		for _, n := range c.running() {
			n.round(c.t.Context())
		}
	}
}

// set gives a service instances at some addresses. Without any, it is also cleaned up.
func (c *cluster) set(key naming.Key, healthy bool, ips ...string) {
	before, after := c.views[key], &naming.View{Key: key, Unavailable: !healthy}
	for _, ip := range ips {
		after.Instances = append(after.Instances, &naming.Instance{IP: ip, Client: &naming.Client{ID: "of " + ip}})
	}
	if len(ips) == 0 {
		after = nil
	}
	c.views[key] = after
	for _, n := range c.running() {
		n.Unavailable(key, before, after)
	}
}

func removal(key naming.Key, ip string, a events.Availability) events.Event {
	return events.Event{
		Time: time.Now().UTC(), Kind: events.InstanceRemoved, Resource: events.Service(key), IP: ip, Availability: a,
		Origin: events.Origin{Cause: events.ConnectionClosed}, Details: &events.Details{},
	}
}

// kill removes the only instance of a service that the first node owns, and returns when.
func (c *cluster) kill(key naming.Key) time.Time {
	c.set(key, true, "10.0.0.1")
	c.nodes[0].Observe(removal(key, "10.0.0.1", events.Lost))
	c.set(key, false)
	return time.Now()
}

func deletion() events.Event {
	return events.Event{Time: time.Now().UTC(), Kind: events.AdminChange, Resource: events.Service(orders), Details: &events.Details{Op: "service.remove"}}
}

// expect checks that all nodes have the same outage of orders, and returns it.
func (c *cluster) expect(want string) *Outage {
	c.t.Helper()
	o := c.running()[0].Status().Outages[orders]
	for i, n := range c.running() {
		if other := n.Status().Outages[orders]; !reflect.DeepEqual(o, other) {
			c.t.Fatalf("running node %d has %+v, but the first has %+v", i, other, o)
		}
	}
	got := "none"
	if o != nil {
		got = fmt.Sprint(o.Cause, " ", o.Consumers)
		for _, change := range o.Configs {
			got += " " + change.DataID
		}
	}
	if got != want {
		c.t.Fatalf("the outage is %q, want %q", got, want)
	}
	return o
}

func subscriber(ip, connection string) naming.Subscriber {
	return naming.Subscriber{Addr: netip.AddrPortFrom(netip.MustParseAddr(ip), 1), App: "unknown", Connection: connection}
}

func (n *node) change(dataID string, listeners ...string) {
	var list []events.Subscriber
	for _, ip := range listeners {
		list = append(list, netip.MustParseAddr(ip))
	}
	n.ConfigChanged(events.Change{Resource: events.Config("prod", "G", dataID), MD5: "b", PreviousMD5: "a"}, list)
}

var shop = Consumer{IP: "10.1.0.1", App: "shop"}

const askedByShop = "connection-closed [{10.1.0.1 shop}]"

// Each node has a part of the facts, and all keep them when nodes are lost or restart.
func TestFactsOutliveTheirNodes(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		owner, listened, asked := c.nodes[0], c.nodes[1], c.nodes[2]
		listened.change("stale.yaml", "10.0.0.1")
		c.pass(changeWindow + time.Second)
		listened.change("db.yaml", "10.0.0.2")
		listened.change("unrelated.yaml", "10.0.0.9")
		for _, n := range c.nodes {
			time.Sleep(time.Millisecond)
			n.change("orders-prod.yaml")
			n.change("orders-api.yaml")
		}
		owner.Observe(removal(orders, "10.0.0.2", ""))
		c.pass(time.Minute)
		since := c.kill(orders)
		time.Sleep(time.Millisecond)
		listened.change("fix.yaml", "10.0.0.1")
		asked.subscribers = []naming.Subscriber{subscriber("10.1.0.2", "c")}
		const want = "connection-closed [{10.1.0.2 }] orders-prod.yaml db.yaml"
		c.pass(3 * time.Second)
		c.expect(want)

		owner.down, listened.down = true, true
		c.pass(3 * spreadTime)
		c.start(owner)
		c.start(listened)
		c.pass(2 * time.Second)
		if o := c.expect(want); !o.Since.Equal(since) {
			t.Errorf("since %v, want %v", o.Since, since)
		}

		asked.down = true // its subscriber takes a while to reconnect
		c.pass(queryTTL - time.Second)
		c.expect(want)
		c.pass(3 * time.Second)
		c.expect("none")
	})
}

func TestEnds(t *testing.T) {
	for name, end := range map[string]func(c *cluster){
		"recovery":   func(c *cluster) { c.set(orders, true, "10.0.0.3") },
		"deletion":   func(c *cluster) { c.nodes[2].Observe(deletion()) },
		"no queries": func(c *cluster) { c.pass(queryTTL) },
		"deletion while a node is down": func(c *cluster) {
			if err := c.nodes[1].save(); err != nil {
				c.t.Fatal(err)
			}
			c.nodes[1].down = true
			c.nodes[2].Observe(deletion())
			c.pass(2 * spreadTime)
			c.start(c.nodes[1])
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, func(c *cluster) {
				c.kill(orders)
				c.nodes[1].Asked(orders, shop, "")
				c.pass(3 * time.Second)
				c.expect(askedByShop)
				end(c)
				c.pass(3 * time.Second)
				c.expect("none")

				since := c.kill(orders)
				c.nodes[0].Asked(orders, shop, "")
				c.pass(3 * time.Second)
				if o := c.expect(askedByShop); !o.Since.Equal(since) {
					t.Errorf("the next outage began at %v, want %v", o.Since, since)
				}
			})
		})
	}
}

// In 1.x a deletion removes the instances too, and a round can see that before the deletion returns.
func TestDeletionNeedsNoRound(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		n := c.nodes[0]
		n.Asked(orders, shop, "")
		c.kill(orders)
		c.pass(time.Second)
		c.expect(askedByShop)
		n.Deleted(orders)
		c.expect("none")
		if listed := n.Status().Services; len(listed) > 0 {
			t.Errorf("%v are listed", listed)
		}
		c.pass(time.Second)
		c.expect("none")
	})
}

// The Java SDK asks once a minute for an empty service, whose instance here crashes in a loop.
func TestRareQueriesKeepAnOutage(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		for i := range 18 {
			c.kill(orders)
			if i%6 == 0 {
				c.nodes[1].Asked(orders, shop, "")
			}
			c.pass(8 * time.Second)
			c.expect(askedByShop)
			c.set(orders, true, "10.0.0.1")
			c.pass(2 * time.Second)
		}
	})
}

func TestNoOutage(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		c.nodes[0].Asked(orders, shop, "") // it has never existed
		c.pass(2 * time.Second)
		c.expect("none")

		c.nodes[1].subscribers = []naming.Subscriber{subscriber("10.0.0.1", "of 10.0.0.1"), subscriber("10.0.0.1", "")}
		c.kill(orders) // a job that subscribes to itself
		c.nodes[1].Asked(orders, Consumer{IP: "10.9.9.9"}, "of 10.0.0.1")
		c.nodes[1].Asked(orders, Consumer{IP: "10.0.0.1", App: "orders"}, "")
		c.pass(2 * time.Second)
		c.expect("none")
		c.pass(3 * spreadTime)
		c.expect("none")

		c.start(c.nodes[1])
		c.nodes[1].subscribers = nil
		c.pass(2 * time.Second)
		c.nodes[1].Asked(orders, shop, "")
		c.pass(2 * time.Second)
		c.expect(askedByShop)

		c.pass(queryTTL + time.Minute)
		time.Sleep(keepTime)
		c.pass(time.Second)
		if o := c.nodes[0].Facts(orders); o != nil {
			t.Errorf("after a day there is still %+v", o)
		}
	})
}

func TestNodeThatCatchesUpSeesNoLoss(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		n := c.nodes[0]
		n.unready, n.subscribers = true, []naming.Subscriber{subscriber("10.1.0.2", "c")}
		c.set(orders, true, "10.0.0.1")
		c.set(orders, false)
		n.unready = false
		c.pass(time.Second)
		c.expect("none")
		n.unready = true
		c.set(orders, false, "10.0.0.1") // as loaded from the store
		n.unready = false
		c.pass(time.Second)
		c.expect(" [{10.1.0.2 }]")
	})
}

func TestRestartOfAStandaloneServer(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		n := c.nodes[0]
		run := func() {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			n.Run(ctx)
		}
		c.kill(orders)
		n.Asked(orders, shop, "")
		run()
		before := c.expect(askedByShop)
		c.start(n)
		c.pass(time.Second)
		if after := c.expect(askedByShop); !reflect.DeepEqual(before, after) {
			t.Errorf("%+v became %+v", before, after)
		}
		c.set(orders, true, "10.0.0.1")
		run()
		if _, err := os.Stat(n.file); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the file after the recovery: %v", err)
		}
	})
}

func TestConditionsOfAllNodes(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		want := []Condition{{Node: "node1", Kind: "cpu"}}
		c.nodes[1].unready, c.nodes[1].conditions = true, want
		c.pass(time.Second)
		if got := c.nodes[0].Status().Conditions; !slices.Equal(got, want) {
			t.Errorf("got %v", got)
		}
	})
}

func TestMassOutageIsBounded(t *testing.T) {
	tier.CI(t)
	inCluster(t, 2, func(c *cluster) {
		const asked = 3000
		for i := range MaxLosses + 100 {
			key := naming.Key{Namespace: "prod", Group: "G", Name: fmt.Sprint(i)}
			c.set(key, true, "10.0.0.1")
			c.set(key, false)
			if i >= MaxLosses+100-asked {
				c.nodes[0].Asked(key, shop, "")
			}
		}
		c.pass(3 * time.Second)
		for _, n := range c.nodes {
			if got := len(n.Status().Services); got != asked || len(n.losses) > MaxLosses {
				t.Errorf("%d outages among %d losses, want %d", got, len(n.losses), asked)
			}
		}
		c.nodes[0].sent = 0
		if c.pass(time.Second); c.nodes[0].sent > 100 {
			t.Errorf("an unchanged report took %d bytes", c.nodes[0].sent)
		}
	})
}

func TestLargeApplicationHidesNoOther(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		n := c.nodes[0]
		for i := range 200 {
			n.subscribers = append(n.subscribers, subscriber(fmt.Sprint("10.1.1.", i), "c"))
		}
		c.kill(orders)
		n.Asked(orders, shop, "")
		c.pass(time.Second)
		o := n.Status().Outages[orders]
		if len(o.Consumers) != maxConsumers || !o.MoreConsumers || !strings.Contains(fmt.Sprint(o.Consumers), "shop") {
			t.Errorf("got %+v", o)
		}
	})
}
