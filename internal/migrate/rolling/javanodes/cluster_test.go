package javanodes_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/auth/access"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/internal/sys/wake"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// cluster returns three simulated Java nodes.
func cluster(t *distrosim.T) ([]*distrotest.Node, *javanodes.Cluster) {
	return clusterOf(t, distrotest.Fast)
}

func clusterOf(t *distrosim.T, timing distrotest.Timing) ([]*distrotest.Node, *javanodes.Cluster) {
	nodes := t.Cluster(3, distrotest.Options{Timing: timing})
	c := &javanodes.Cluster{Client: t.Client()}
	for _, n := range nodes {
		c.Nodes = append(c.Nodes, n.Address)
	}
	proctest.Eventually(t, time.Minute, "the nodes know each other", func() bool {
		for _, n := range nodes {
			if !n.PersistentReady() || slices.ContainsFunc(n.Members(), func(m distro.Member) bool { return m.State != nodestate.Up }) {
				return false
			}
		}
		return true
	})
	return nodes, c
}

func register(t *distrosim.T, address, service, more string) {
	t.Helper()
	err := proctest.OK(t.Send(address, http.MethodPost, "/nacos/v1/ns/instance?ip=10.0.0.1&port=80&serviceName="+service+more))
	if err != nil {
		t.Fatal(err)
	}
}

// RepairAll rewrites exactly the services that are incomplete on some node, and undoes no write.
func TestRepair(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		c := &javanodes.Cluster{Client: t.Client(), Nodes: t.Addresses(2)}
		var nodes []*distrotest.Node
		for _, a := range c.Nodes {
			nodes = append(nodes, t.Start(a, c.Nodes, distrotest.Options{})) // separate raft groups
		}
		proctest.Eventually(t, time.Minute, "the nodes accept persistent services", func() bool { return nodes[0].PersistentReady() && nodes[1].PersistentReady() })
		create := func(address, service string) {
			t.Helper()
			if err := proctest.OK(t.Send(address, http.MethodPost, "/nacos/v1/ns/service?serviceName="+service)); err != nil {
				t.Fatal(err)
			}
		}
		for _, n := range nodes {
			create(n.Address, "same")
			create(n.Address, "empty-at-one")
		}
		create(nodes[1].Address, "gone-at-one&protectThreshold=0.5")
		create(nodes[1].Address, "left-by-its-clients")
		register(t, nodes[0].Address, "empty-at-one", "&ephemeral=false")
		register(t, nodes[0].Address, "beating", "")
		register(t, nodes[0].Address, "busy-and-gone-at-one", "&ephemeral=false")
		ctx, cancel := context.WithCancel(t.Context())
		var client sync.WaitGroup
		defer client.Wait()
		defer cancel()
		client.Go(func() {
			port := 0
			wake.Every(ctx, 100*time.Millisecond, func() {
				port++
				target := fmt.Sprint("/nacos/v1/ns/instance?serviceName=busy-and-gone-at-one&ephemeral=false&ip=127.0.0.2&port=", port)
				if err := proctest.OK(t.Send(nodes[0].Address, http.MethodPost, target)); err != nil {
					t.Error(err)
				}
			})
		})
		edit := func() error {
			return proctest.OK(t.Send(nodes[1].Address, http.MethodPut, "/nacos/v1/ns/service?serviceName=gone-at-one&protectThreshold=0.7"))
		}
		c.Client.HTTP = t.Intercept(func(r *http.Request) error {
			if r.Method == http.MethodPut && strings.Contains(r.URL.RawQuery, "%40gone-at-one") && edit() == nil {
				t.Error("a client has changed settings that are about to be overwritten")
			}
			return nil
		})
		if n, err := c.RepairAll(t.Context()); n != 3 || err != nil {
			t.Errorf("%d services were rewritten, want 3: %v", n, err)
		}
		if s, err := c.Client.Node(nodes[1].Address).Switches(t.Context()); err != nil || distro.Paused(s) || edit() != nil {
			t.Errorf("the node is still paused: %v", err)
		}
	})
}

// The next owner of a service gets a fresh heartbeat time.
func TestRefreshMoving(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes, c := clusterOf(t, distrotest.NoExpiry)
		const services = 12
		for i := range services {
			register(t, nodes[i%3].Address, fmt.Sprint("s", i), "")
		}
		proctest.Eventually(t, time.Minute, "all nodes have all services", func() bool {
			return !slices.ContainsFunc(nodes, func(n *distrotest.Node) bool { return len(n.Datums()) < services })
		})
		now := distro.NewRing(c.Nodes...)
		next := now.Without(nodes[2].Address)
		start := time.Now().UnixMilli()
		n, err := c.RefreshMoving(t.Context(), now, next)
		if err != nil {
			t.Fatal(err)
		}
		want := 0
		for i := range services {
			k := naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: fmt.Sprint("s", i)}
			owner := next.Owner(k)
			if now.Owner(k) == owner {
				continue
			}
			want++
			at := slices.IndexFunc(nodes, func(n *distrotest.Node) bool { return n.Address == owner })
			if list := nodes[at].Datums()[k]; len(list) != 1 || list[0].LastBeat < start {
				t.Errorf("%s, the next owner of %v, has %+v", owner, k, list)
			}
		}
		if n != want {
			t.Errorf("%d services were refreshed, want %d", n, want)
		}
	})
}

// Java would push the list as empty, which delays its 1.4 subscribers.
func TestOfflineListIsResentOnlyIfItCouldExpire(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		params         string
		paused, resent bool
	}{
		"offline":         {"&enabled=false", true, false},
		"online":          {"", true, true},
		"long timeout":    {"&enabled=false&metadata=preserved.ip.delete.timeout%3D120000", true, true},
		"not paused":      {"&enabled=false", false, true},
		"rare heartbeats": {"&enabled=false&metadata=preserved.heart.beat.interval%3D10000", true, true},
	} {
		distrosim.Run(t, func(t *distrosim.T) {
			nodes, c := clusterOf(t, distrotest.NoExpiry)
			register(t, nodes[0].Address, "s", tt.params)
			proctest.Eventually(t, time.Minute, "all nodes have the service", func() bool {
				return !slices.ContainsFunc(nodes, func(n *distrotest.Node) bool { return len(n.Datums()) == 0 })
			})
			k, now := naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"}, distro.NewRing(c.Nodes...)
			if tt.paused {
				proctest.Require(t, c.PauseOthers(t.Context(), now.Owner(k)))
			}
			resent := false
			c.Client.HTTP = t.Intercept(func(r *http.Request) error {
				if r.Method == http.MethodPut {
					resent = true
				}
				return nil
			})
			if _, err := c.RefreshMoving(t.Context(), now, now.Without(now.Owner(k))); err != nil || resent != tt.resent {
				t.Errorf("%s: resent: %t, %v", name, resent, err)
			}
		})
	}
}

// Changes that a node has not pushed yet are not lost when it is stopped.
func TestSendChanged(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		noPush := distrotest.NoExpiry
		noPush.Push, noPush.Verify = time.Hour, time.Hour
		nodes, c := clusterOf(t, noPush)
		k := naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"}
		owner := distro.NewRing(c.Nodes...).Owner(k)
		register(t, owner, "s", "")
		var others []string
		for _, a := range c.Nodes {
			if a != owner {
				others = append(others, a)
			}
		}
		failed := errors.New("it cannot be stopped")
		if d, err := c.Stop(t.Context(), owner, func() error { return failed }); len(d) > 0 || !errors.Is(err, failed) {
			t.Errorf("Stop of a node that keeps running returned %v, %v", d, err)
		}
		stopped := false
		last, err := c.Stop(t.Context(), owner, func() error { stopped = true; return nil })
		if err != nil || !stopped {
			t.Fatal(stopped, err)
		}
		if err := c.SendChanged(t.Context(), last, c.Snapshots(t.Context(), others)); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes {
			if len(n.Datums()[k]) != 1 {
				t.Errorf("%s does not know the instance", n.Address)
			}
		}
	})
}

// serviceOf returns a service that owner owns.
func serviceOf(c *javanodes.Cluster, owner, prefix string) naming.Key {
	ring := distro.NewRing(c.Nodes...)
	for i := 0; ; i++ {
		if k := (naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: fmt.Sprint(prefix, i)}); ring.Owner(k) == owner {
			return k
		}
	}
}

// beforeJoin returns three nodes, of which the first two do not know the last yet. They exchange only what a test sends.
func beforeJoin(t *distrosim.T) (nodes []*distrotest.Node, c *javanodes.Cluster) {
	isolated := distrotest.Fast
	isolated.Report, isolated.Push, isolated.Verify, isolated.Expire = time.Hour, time.Hour, time.Hour, time.Hour
	c = &javanodes.Cluster{Client: t.Client(), Nodes: t.Addresses(3)}
	raft := distrotest.NewRaft()
	for _, a := range c.Nodes {
		nodes = append(nodes, t.Start(a, c.Nodes, distrotest.Options{Timing: isolated, Raft: raft, WarmUp: true}))
	}
	for _, n := range nodes {
		proctest.Eventually(t, time.Minute, "the node has loaded the others' data", func() error { return c.Client.Node(n.Address).CheckServing(t.Context()) })
	}
	for i := range 2 {
		if err := c.Introduce(t.Context(), nodes[i].Address, c.Nodes[:2]); err != nil {
			t.Fatal(err)
		}
	}
	return nodes, c
}

// A rejoining node gets the changes that clients make while it is being synced.
func TestJoin(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes, c := beforeJoin(t)
		k, registered := serviceOf(c, nodes[2].Address, "s"), 0
		registering := make(chan struct{}, 1) // waiting for a mutex would stop virtual time
		more := func() {
			registering <- struct{}{}
			defer func() { <-registering }()
			register(t, nodes[0].Address, k.Name, fmt.Sprint("&clusterName=c", registered))
			registered++
		}
		more()
		others := serviceOf(c, nodes[0].Address, "others")
		register(t, nodes[0].Address, others.Name, "")
		c.Client.HTTP = &http.Client{Transport: distrosim.RoundTripFunc(func(r *http.Request) (*http.Response, error) {
			res, err := t.Transport.RoundTrip(r)
			if strings.HasSuffix(r.URL.Path, "/datums") {
				more() // after every read of all lists
			}
			return res, err
		})}
		if _, err := c.Join(t.Context(), nodes[2].Address); err != nil {
			t.Fatal(err)
		}
		if list := nodes[2].Datums()[k]; len(list) != registered {
			t.Errorf("of %d instances the new owner has %d: %+v", registered, len(list), list)
		}
		if len(nodes[2].Datums()[others]) != 1 {
			t.Error("the joined node lacks a service that another node owns")
		}
	})
}

// A joining node keeps its own write and a slow one of the former owner, whose retried push has neither.
func TestJoinOutlastsLatePushes(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes, c := beforeJoin(t)
		joining := nodes[2].Address
		k := serviceOf(c, joining, "s")
		register(t, nodes[0].Address, k.Name, "")
		former := c.Client.Node(distro.NewRing(c.Nodes[:2]...).Owner(k))
		old, err := former.Datum(t.Context(), k)
		if err != nil {
			t.Fatal(err)
		}
		push := func() { // as Java does
			body, _ := json.Marshal(old)
			r, _ := http.NewRequest(http.MethodPut, "http://"+joining+"/nacos/v1/ns/distro/datum", bytes.NewReader(body))
			res, err := t.HTTP().Do(r)
			if err != nil || res.StatusCode != http.StatusOK {
				t.Fatal("Java would retry the push:", res, err)
			}
			res.Body.Close()
		}
		var join errgroup.Group
		join.Go(func() error { _, err := c.Join(t.Context(), joining); return err })
		time.Sleep(300 * time.Millisecond) // virtual; the others have learned of it
		register(t, joining, k.Name, "&clusterName=own")
		slow := old[k][0]
		slow.Cluster = "slow"
		if err := former.Send(t.Context(), distro.Datums{k: {old[k][0], slow}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		push()
		if err := join.Wait(); err != nil {
			t.Fatal(err)
		}
		if list := nodes[2].Datums()[k]; len(list) != 3 {
			t.Errorf("the new owner has %+v, want three instances", list)
		}
		if push(); len(nodes[2].Datums()[k]) != 1 {
			t.Error("the node still ignores pushes")
		}
	})
}

// On a slow former owner, the new one's pushed writes must not count as late writes of its own.
func TestJoinUndoesNoDeregistration(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes, c := beforeJoin(t)
		joining := c.Client.Node(nodes[2].Address)
		k := serviceOf(c, joining.Address, "s")
		register(t, nodes[0].Address, k.Name, "")
		former := t.Client().Node(distro.NewRing(c.Nodes[:2]...).Owner(k))
		reads := 0
		c.Client.HTTP = t.Intercept(func(r *http.Request) error {
			if r.URL.Host != former.Address || !strings.HasSuffix(r.URL.Path, "/datums") {
				return nil
			}
			if reads++; reads != 3 {
				return nil
			}
			time.Sleep(3 * time.Second) // virtual
			gone := nodes[2].Datums()[k][0]
			gone.Cluster = "gone"
			return former.Send(t.Context(), distro.Datums{k: {nodes[2].Datums()[k][0], gone}})
		})
		if _, err := c.Join(t.Context(), joining.Address); err != nil || len(nodes[2].Datums()[k]) != 1 {
			t.Errorf("the new owner has %+v: %v", nodes[2].Datums()[k], err)
		}
	})
}

// A client may soon register again in a service that only the joining node still has.
func TestJoinSpreadsDeletedServicesFirst(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes, c := cluster(t)
		k := serviceOf(c, nodes[2].Address, "deleted")
		if err := c.Client.Node(nodes[2].Address).Send(t.Context(), distro.Datums{k: nil}); err != nil {
			t.Fatal(err)
		}
		var join errgroup.Group
		join.Go(func() error { _, err := c.Join(t.Context(), nodes[2].Address); return err })
		time.Sleep(time.Second) // virtual
		if s, err := c.Client.Node(nodes[1].Address).Settings(t.Context(), k); s == nil {
			t.Error("another node lacks the service:", err)
		}
		if err := join.Wait(); err != nil {
			t.Error(err)
		}
	})
}

// The owner's write of the service has failed, as it can for 10 s after a change of the raft leader.
func TestShareNewServices(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes, c := cluster(t)
		owned, foreign := serviceOf(c, nodes[1].Address, "owned"), serviceOf(c, nodes[2].Address, "foreign")
		var sharing sync.WaitGroup
		sharing.Go(func() { c.ShareNewServices(t.Context(), c.Nodes...) })
		time.Sleep(10 * time.Second) // virtual
		if err := c.Client.Node(nodes[1].Address).Send(t.Context(), distro.Datums{owned: nil, foreign: nil}); err != nil {
			t.Fatal(err)
		}
		sharing.Wait()
		if s, err := c.Client.Node(nodes[1].Address).Switches(t.Context()); err != nil || distro.Paused(s) {
			t.Error("the owner is left paused:", err)
		}
		register(t, nodes[1].Address, owned.Name, "&ephemeral=false")
		checkCounts(t, c.Client.Node(nodes[0].Address), map[naming.Key]int{owned: 1})
	})
}

// The raft groups keep their quorum when a node leaves.
func TestLeaveRaft(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes, c := cluster(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for i, want := range []int{2, 1, 1} { // the last one stays
			if err := c.LeaveRaft(ctx, nodes[i].Address); err != nil {
				t.Fatal(err)
			}
			if peers := nodes[0].Raft.Peers(); len(peers) != want {
				t.Errorf("%d nodes have left, and the members are %v", i+1, peers)
			}
			c.Nodes = c.Nodes[min(1, len(c.Nodes)-1):]
		}
	})
}

// A paused node rejects the given requests and expires no instances.
func TestPause(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		nodes, c := cluster(t)
		list := func(i int) int {
			t.Helper()
			a, err := t.Send(nodes[i].Address, http.MethodGet, "/nacos/v1/ns/instance/list?serviceName=s")
			if err != nil {
				t.Fatal(err)
			}
			return a.Code
		}
		node := c.Client.Node(nodes[0].Address)
		if err := node.Pause(t.Context(), distro.RejectQueries); err != nil {
			t.Fatal(err)
		}
		kept, expired := serviceOf(c, nodes[0].Address, "s"), serviceOf(c, nodes[1].Address, "s")
		register(t, nodes[0].Address, kept.Name, "")
		register(t, nodes[0].Address, expired.Name, "")
		proctest.Eventually(t, time.Minute, "another node expires its instance", func() bool { return len(nodes[1].Datums()[expired]) == 0 })
		if d := nodes[0].Datums()[kept]; len(d) != 1 || !d[0].Healthy {
			t.Errorf("the paused node has %+v", d)
		}
		for _, path := range []string{"/distro/checksum?source=any", "/service/status"} {
			if a, err := t.Send(nodes[0].Address, http.MethodPut, "/nacos/v1/ns"+path); err != nil || a.Code != http.StatusNotFound {
				t.Errorf("the paused node runs anti-entropy: %s returned %v, %v", path, a, err)
			}
		}
		if a, b := list(0), list(1); a != 503 || b != 200 {
			t.Errorf("the paused node returns %d, another one %d", a, b)
		}
		if err := c.Resume(t.Context()); err != nil || list(0) != 200 {
			t.Errorf("after Resume the node returns %d, %v", list(0), err)
		}
		proctest.Eventually(t, time.Minute, "the node expires its instance", func() bool { return len(nodes[0].Datums()[kept]) == 0 })
	})
}

// A resumed node broadcasts its switches, with retries. A node that is still paused does not.
func TestResume(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		resumes    bool
		broadcasts int
	}{"paused": {false, 0}, "resumed": {true, 2}} {
		t.Run(name, func(t *testing.T) {
			distrosim.Run(t, func(t *distrosim.T) {
				c, broadcasts := &javanodes.Cluster{Client: t.Client()}, 0
				s := t.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.Method == http.MethodGet {
						w.Write(c.Client.PausedSwitches())
						return
					}
					if r.FormValue("debug") == "false" {
						broadcasts++
					}
					if !tt.resumes || broadcasts == 1 {
						http.Error(w, "there is no leader", http.StatusInternalServerError)
					}
				}))
				c.Nodes = []string{s}
				if err := c.Resume(t.Context()); (err == nil) != tt.resumes || broadcasts != tt.broadcasts {
					t.Errorf("%v; its switches were broadcast %d times, want %d", err, broadcasts, tt.broadcasts)
				}
			})
		})
	}
}

func TestCountMissedHeartbeats(t *testing.T) {
	t.Parallel()
	lists := func(beats ...int64) distro.Datums {
		var list []distro.Instance
		for i, at := range beats {
			list = append(list, distro.Instance{IP: fmt.Sprint("10.0.0.", i), Healthy: i != 0, LastBeat: at})
		}
		return distro.Datums{naming.Key{Name: "s"}: list}
	}
	if n := javanodes.CountMissedHeartbeats(lists(1, 1, 1, 1), lists(1, 1, 2, 1, 1)); n != 2 {
		t.Errorf("%d instances missed heartbeats, want 2: one is not healthy, one has sent a heartbeat, and one is new", n)
	}
	if fresh := lists(time.Now().Add(time.Hour).UnixMilli()); javanodes.CountMissedHeartbeats(fresh, fresh) != 0 {
		t.Error("an instance that expires in an hour is waited for")
	}
}

// After a rollback the Java node has Nactor's users, and no administrator with the default
// password.
func TestRestoreAccounts(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		const admin = `{"user":{"username":"nacos","password":"$2a$10$changed","roles":["ROLE_ADMIN"]}}`
		const others = `{"user":{"username":"orders","password":"$2a$10$orders","roles":["reader"]}},{"user":{"username":"root","password":"$2a$10$root","roles":["ROLE_ADMIN"]}}`
		for _, c := range []struct {
			users          string
			want           []string // users on the Java node
			randomPassword bool     // nacos gets a random password
		}{
			{admin + "," + others, []string{"nacos", "orders", "root"}, false},
			{others, []string{"orders", "root", "nacos"}, true},
			{"", []string{"nacos"}, true},
		} {
			nactor := t.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				list := ""
				if q := r.URL.Query(); q.Get("after") == "" {
					list = map[string]string{"users": c.users, "permissions": `{"permission":{"role":"reader","resource":":*:*","action":"r"}}`}[q.Get("kind")]
				}
				fmt.Fprintf(w, `{"code":200,"data":[%s]}`, list)
			}))
			from := nacosclient.New(nactor, nacosclient.Options{})
			defer from.Close()
			java := t.Cluster(1, distrotest.Options{})[0]
			password := ""
			proctest.Eventually(t, time.Minute, "the Java node accepts the users", func() (err error) {
				password, err = (&javanodes.AccountCopier{From: from, Java: t.Client().Node(java.Address).API()}).Copy(t.Context())
				return err
			})
			var got []string
			hash := ""
			for _, s := range java.Statements() {
				if _, values, ok := strings.Cut(s, "into users (enabled, username, password) values (true, "); ok {
					parts := strings.Split(values, "'")
					got, hash = append(got, parts[1]), parts[3]
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("users %s: the Java node has %v, want %v", c.users, got, c.want)
			}
			if c.randomPassword != (password != "") || c.randomPassword && !access.MatchesHash(hash, password) {
				t.Errorf("users %s: the new password of nacos is %q, its hash %s", c.users, password, hash)
			}
		}
	})
}
