package cluster

import (
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/cluster/gossipport"
	"nactor/test/harness/simnet"
)

// gossipTest runs a test in virtual time.
func gossipTest(t *testing.T, test func(*testing.T, *simnet.Network)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // serf leaves goroutines that end on a timer
		test(t, simnet.New(1))
	})
}

// joinAs starts a node whose id and host name are name. edit may be nil.
func joinAs(t *testing.T, network *simnet.Network, name string, edit func(*Gossip)) (*Membership, *simnet.Host) {
	t.Helper()
	host := network.Boot(name)
	logger := slog.New(slog.DiscardHandler)
	port := gossipport.New(gossipport.Config{Logger: logger, Network: host.Network(), Tunneled: func(string) bool { return false }})
	if err := port.Listen("", 9850, false); err != nil {
		t.Fatal(err)
	}
	cfg := Gossip{
		Self:   Member{ID: name, Host: name, HTTPPort: 8848, ActorPort: 9849, RaftPort: 7848, SerfPort: 9850},
		Logger: logger, Bind: host.IP(), Advertise: host.IP(), Transport: port,
		Seeds: func() []Seed { return []Seed{{network.IP("a").String() + ":9850"}} },
	}
	if edit != nil {
		edit(&cfg)
	}
	m, err := Join(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		host.Kill()
		m.Stop()
	})
	time.Sleep(5 * time.Second)
	return m, host
}

func TestLeaveIsInterrupted(t *testing.T) {
	gossipTest(t, func(t *testing.T, network *simnet.Network) {
		joinAs(t, network, "a", nil)
		b, _ := joinAs(t, network, "b", nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := b.Leave(ctx); err == nil {
			t.Error("an interrupted Leave reports success")
		}
	})
}

func TestSerfErrorsAreWarnings(t *testing.T) {
	var log strings.Builder
	w := &logWriter{log: slog.New(slog.NewTextHandler(&log, nil))}
	w.Write([]byte("[ERR] memberlist: Push/Pull with b failed: connection refused\n"))
	for range 2 {
		w.Write([]byte("[ERR] serf: Failed to update snapshot: no space left on device\n"))
		w.Write([]byte("[ERR] memberlist: Error accepting TCP connection: too many open files\n"))
	}
	if got := log.String(); strings.Count(got, "\n") != 2 || !strings.Contains(got, "open files") || !strings.Contains(got, "no space left") {
		t.Errorf("want one warning of each kind, got:\n%s", got)
	}
}

func TestNodeThatLeftStaysGoneDespiteAnEarlierCrash(t *testing.T) {
	gossipTest(t, func(t *testing.T, network *simnet.Network) {
		a, _ := joinAs(t, network, "a", nil)
		for _, name := range []string{"b", "dead"} {
			m, host := joinAs(t, network, name, nil)
			host.Kill()
			m.Stop()
		}
		b, _ := joinAs(t, network, "b", nil)
		b.Announce(func(m *Member) { m.State = Leaving })
		if err := b.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(11 * time.Minute)
		if m := a.Members().Find("b"); m != nil {
			t.Errorf("the node that left is listed as %s", m.Status)
		}
		if m := a.Members().Find("dead"); m == nil || m.Status != Failed {
			t.Errorf("the node that never came back is listed as %+v", m)
		}
	})
}

// Serf's announcement of a leave can be lost. The node's state has told the others before.
func TestNodeThatWasLeavingHasLeft(t *testing.T) {
	gossipTest(t, func(t *testing.T, network *simnet.Network) {
		a, _ := joinAs(t, network, "a", nil)
		b, host := joinAs(t, network, "b", nil)
		b.Announce(func(m *Member) { m.State = Leaving })
		host.Kill()
		b.Stop()
		time.Sleep(time.Minute)
		if m := a.Members().Find("b"); m == nil || m.Status != Left {
			t.Errorf("it is listed as %+v", m)
		}
		time.Sleep(tombstoneTimeout)
		if m := a.Members().Find("b"); m != nil {
			t.Errorf("it is still listed as %s", m.Status)
		}
	})
}

// A name may stand for several nodes, as that of a headless service does.
func TestSeedsAreResolvedByLookup(t *testing.T) {
	gossipTest(t, func(t *testing.T, network *simnet.Network) {
		joinAs(t, network, "a", nil)
		joinAs(t, network, "b", func(g *Gossip) { g.Seeds = func() []Seed { return nil } })
		c, _ := joinAs(t, network, "c", func(g *Gossip) {
			g.Seeds = func() []Seed { return []Seed{{"nodes:9850"}} }
			g.Lookup = func(context.Context, string) ([]netip.Addr, error) {
				return []netip.Addr{network.IP("c"), network.IP("a"), network.IP("b")}, nil
			}
		})
		if n := len(c.Members().All()); n != 3 {
			t.Errorf("%d members, want 3", n)
		}
	})
}
