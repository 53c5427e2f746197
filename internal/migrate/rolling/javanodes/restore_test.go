package javanodes_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

func key(name string) naming.Key {
	return naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: name}
}

// onPorts returns a service with a persistent instance on each port.
func onPorts(ports ...int) (s distrotest.Service) {
	for _, port := range ports {
		s.Instances = append(s.Instances, distro.Instance{IP: "127.0.0.9", Port: port, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true})
	}
	return s
}

func wanted(ports ...int) *naming.View {
	v := &naming.View{}
	for _, in := range onPorts(ports...).Instances {
		v.Instances = append(v.Instances, in.ToNaming())
		v.Instances[len(v.Instances)-1].Ephemeral = false
	}
	return v
}

// startFromFiles starts a single node that has loaded its services from files.
func startFromFiles(t *distrosim.T, files map[naming.Key]distrotest.Service) (*distrotest.Node, *javanodes.Cluster) {
	java := t.Cluster(1, distrotest.Options{Timing: distrotest.NoExpiry, Files: files})[0]
	proctest.Eventually(t, time.Minute, "the node accepts persistent services", java.PersistentReady)
	return java, &javanodes.Cluster{Client: t.Client(), Nodes: []string{java.Address}}
}

// joinEmpty adds a node without data to the cluster.
func joinEmpty(t *distrosim.T, c *javanodes.Cluster, group *distrotest.Raft) *distro.Node {
	address := t.Addresses(1)[0]
	o := distrotest.Options{Timing: distrotest.NoExpiry, Raft: group, Empty: true, SelfJoin: true}
	proctest.Eventually(t, time.Minute, "the node has joined", t.Start(address, []string{address}, o).PersistentReady)
	c.Nodes = append(c.Nodes, address)
	return c.Client.Node(address)
}

func checkCounts(t *distrosim.T, n *distro.Node, want map[naming.Key]int) {
	t.Helper()
	if counts, err := n.Counts(t.Context()); err != nil || !maps.Equal(counts, want) {
		t.Errorf("the node lists %v, %v; want %v", counts, err, want)
	}
}

// A paused node ends with exactly the wanted services, and passes them on to a node that joins.
func TestRestore(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		java, c := startFromFiles(t, map[naming.Key]distrotest.Service{
			key("same"): onPorts(1), key("shrunk"): onPorts(1, 2), key("deleted"): onPorts(1), key("now-ephemeral"): onPorts(1),
		})
		node := c.Client.Node(java.Address)
		if err := node.Pause(t.Context(), distro.RejectInstances); err != nil {
			t.Fatal(err)
		}
		restorer, err := c.NewRestorer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		want := javanodes.Services{key("same"): wanted(1), key("shrunk"): wanted(2), key("new"): wanted(1, 2, 3), key("now-ephemeral"): wanted()}
		if err := restorer.Restore(t.Context(), want); err != nil {
			t.Fatal(err)
		}
		checkCounts(t, node, map[naming.Key]int{key("same"): 1, key("shrunk"): 1, key("new"): 3, key("now-ephemeral"): 0})
		if proctest.OK(t.Send(java.Address, http.MethodDelete, "/nacos/v1/ns/service?serviceName=same")) == nil {
			t.Error("a client has deleted a service on the paused node")
		}

		if err := restorer.Replicate(t.Context()); err != nil {
			t.Fatal(err)
		}
		address := t.Addresses(1)[0]
		t.Start(address, []string{address}, distrotest.Options{Raft: java.Raft, Empty: true, SelfJoin: true, RaftFirst: true})
		checkCounts(t, c.Client.Node(address), map[naming.Key]int{key("same"): 1, key("shrunk"): 1, key("new"): 3})
	})
}

// A node that joins empty gets the instances from the others' files only if they were replicated.
func TestReplicateInstances(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		for replicate, want := range map[bool]int{false: 0, true: 2} {
			java, c := startFromFiles(t, map[naming.Key]distrotest.Service{key("s"): onPorts(1, 2)})
			if replicate {
				if err := c.ReplicateInstances(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			joined := joinEmpty(t, c, java.Raft)
			if _, err := c.RepairAll(t.Context()); err != nil {
				t.Fatal(err)
			}
			checkCounts(t, joined, map[naming.Key]int{key("s"): want})
		}
	})
}

// A node that restarts with its own data keeps the writes that Nactor has missed, and gets those that
// Nactor has made since. A name that it would reject is skipped.
func TestRestoreFromBase(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		java, c := startFromFiles(t, map[naming.Key]distrotest.Service{
			key("grown-there"): onPorts(1, 2), key("created-there"): onPorts(1), key("shrunk-here"): onPorts(1, 2), key("deleted-here"): onPorts(1),
		})
		restorer, err := c.NewRestorer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		restorer.Base = javanodes.Services{key("grown-there"): wanted(1), key("shrunk-here"): wanted(1, 2), key("deleted-here"): wanted(1)}
		want := javanodes.Services{key("grown-there"): wanted(1), key("shrunk-here"): wanted(1), key("名字"): wanted(1)}
		if err := restorer.Restore(t.Context(), want); err != nil {
			t.Fatal(err)
		}
		checkCounts(t, c.Client.Node(java.Address), map[naming.Key]int{key("grown-there"): 2, key("created-there"): 1, key("shrunk-here"): 1})
	})
}

// A service that only a leaving node knows gets to the others, with the instances in the raft log.
func TestRescue(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		java, c := startFromFiles(t, map[naming.Key]distrotest.Service{key("s"): {}})
		register(t, java.Address, "s", "&ephemeral=false")
		register(t, java.Address, "beating", "")
		other := joinEmpty(t, c, java.Raft)
		if err := c.CopyUnsharedServices(t.Context(), java.Address); err != nil {
			t.Fatal(err)
		}
		checkCounts(t, other, map[naming.Key]int{key("s"): 1})
	})
}

// A write that is acknowledged but not listed yet is sent once. One that is never listed is sent again.
func TestRestoreWaitsForTheListing(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		const services = 40
		java, c := startFromFiles(t, nil)
		distrotest.Seed([]*distrotest.Node{java}, manyServices(services))
		restorer, err := c.NewRestorer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var deletions, creations, running, most atomic.Int64
		c.Client.HTTP = &http.Client{Transport: distrosim.RoundTripFunc(func(r *http.Request) (*http.Response, error) {
			if n := running.Add(1); n > most.Load() {
				most.Store(n)
			}
			defer running.Add(-1)
			if r.Method == http.MethodDelete && strings.HasSuffix(r.URL.Path, "/service") {
				deletions.Add(1)
			}
			if r.Method == http.MethodPost && creations.Add(1) == 1 {
				return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
			}
			return t.Transport.RoundTrip(r)
		})}
		java.SetQuirks(distrotest.Quirks{ListLag: 500 * time.Millisecond})
		if err := restorer.Restore(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		if deletions.Load() != services || most.Load() > 8 {
			t.Errorf("%d deletions for %d services, up to %d requests at a time", deletions.Load(), services, most.Load())
		}

		java.SetQuirks(distrotest.Quirks{})
		restorer.ResendAfter = 0
		if err := restorer.Update(t.Context(), javanodes.Services{key("lost"): wanted(1)}); err != nil {
			t.Fatal(err)
		}
		checkCounts(t, c.Client.Node(java.Address), map[naming.Key]int{key("lost"): 1})
	})
}

func manyServices(n int) map[naming.Key]distrotest.Service {
	all := map[naming.Key]distrotest.Service{}
	for i := range n {
		all[key(fmt.Sprint("s", i))] = onPorts(1)
	}
	return all
}

// A joining node knows its persistent services before it accepts writes, and the number of requests
// does not depend on how many there are.
func TestJoinTakesNoRequestPerService(t *testing.T) {
	t.Parallel()
	if few, many := requestsOfJoin(t, 20), requestsOfJoin(t, 200); many > few+5 { // lists go in batches
		t.Errorf("%d requests for 20 services, and %d for 200", few, many)
	}
}

func requestsOfJoin(t *testing.T, services int) int64 {
	var requests atomic.Int64
	distrosim.Run(t, func(t *distrosim.T) {
		java, c := startFromFiles(t, nil)
		distrotest.Seed([]*distrotest.Node{java}, manyServices(services))
		joined := joinEmpty(t, c, java.Raft)
		all, own := map[naming.Key]int{}, map[naming.Key]int{}
		for k := range manyServices(services) {
			all[k] = 0
			if distro.NewRing(c.Nodes...).Owner(k) == joined.Address {
				own[k] = 0
			}
		}
		c.Client.HTTP = &http.Client{Transport: distrosim.RoundTripFunc(func(r *http.Request) (*http.Response, error) {
			if strings.HasSuffix(r.URL.Path, "/report") { // it enters the ring
				checkCounts(t, joined, own)
			}
			return t.Transport.RoundTrip(r)
		})}
		ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GetConn: func(string) { requests.Add(1) }})
		if _, err := c.Join(ctx, joined.Address); err != nil {
			t.Error(err)
		}
		checkCounts(t, joined, all)
	})
	return requests.Load()
}
