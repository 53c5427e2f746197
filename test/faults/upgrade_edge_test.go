package faults

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/loadtest"
	"nactor/test/proctest"
)

// edgeInstance is an instance of a service that is hard to upgrade.
type edgeInstance struct {
	ip         string
	port       int
	cluster    string
	persistent bool
}

func (o edgeInstance) String() string {
	return fmt.Sprintf("%s:%d@%s%s", o.ip, o.port, o.cluster, map[bool]string{true: " persistent"}[o.persistent])
}

func (o edgeInstance) params(k naming.Key) string {
	return fmt.Sprintf("serviceName=%s&namespaceId=%s&clusterName=%s&ip=%s&port=%d&ephemeral=%v", url.QueryEscape(k.Grouped()), k.Namespace, o.cluster, o.ip, o.port, !o.persistent)
}

// edgeServices lists services that block a Nacos cluster's switch forever.
var edgeServices = []struct {
	name        string
	key         naming.Key
	instances   []edgeInstance
	conflicting bool // 2.0 lists only one of them
	churning    bool // an instance is added or removed ten times a second
}{
	{"two ports of one ip", naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "ports"},
		[]edgeInstance{{ip: "10.240.0.1", port: 1}, {ip: "10.240.0.1", port: 2}}, false, false},
	{"one ip:port in two clusters", naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "clusters"},
		[]edgeInstance{{ip: "10.240.0.2", port: 1, cluster: "east"}, {ip: "10.240.0.2", port: 1, cluster: "west"}}, true, false},
	{"one persistent ip:port in two clusters", naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "ledger"},
		[]edgeInstance{{"127.240.0.2", 1, "east", true}, {"127.240.0.2", 1, "west", true}}, true, false},
	{"persistent and ephemeral", naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "both"},
		[]edgeInstance{{ip: "10.240.0.3", port: 1}, {ip: "127.240.0.3", port: 1, persistent: true}}, false, false},
	{"one ip:port, persistent and ephemeral", naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "kinds"},
		[]edgeInstance{{ip: "127.240.0.4", port: 1}, {ip: "127.240.0.4", port: 1, persistent: true}}, false, false},
	{"another group and namespace", naming.Key{Namespace: "odd", Group: "a:b", Name: "group"},
		[]edgeInstance{{ip: "10.240.0.5", port: 1}}, false, false},
	{"empty", naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "empty"}, nil, false, false},
	{"restless", naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "restless"},
		[]edgeInstance{{ip: "10.240.0.7", port: 1}}, false, true},
}

// Services whose two data models are hard to compare, or that change constantly, are not damaged by
// the switch. It waits only for those that would lose an instance, until an operator accepts that.
func TestUpgradeEdgeServices(t *testing.T) {
	long(t)
	u := beginUpgrade(t, "edge services", loopback{}, 3, true, mixedPlan)
	quit := make(chan struct{})
	var clients sync.WaitGroup
	t.Cleanup(func() { close(quit); clients.Wait() })
	for i, a := range edgeServices {
		meta := fmt.Sprintf("/v1/ns/service?serviceName=%s&groupName=%s&namespaceId=%s&protectThreshold=0&metadata=%s",
			a.key.Name, url.QueryEscape(a.key.Group), a.key.Namespace, url.QueryEscape(`{"odd":"yes"}`))
		if len(a.instances) == 0 {
			if err := u.nodes[i%3].api.Do(http.MethodPost, meta, nil, loadtest.WriteTimeout, nil); err != nil {
				t.Fatalf("%s: %v", a.name, err)
			}
		}
		for j, o := range a.instances {
			if err := u.nodes[(i+j)%3].api.Do(http.MethodPost, "/v1/ns/instance?"+o.params(a.key), nil, loadtest.WriteTimeout, nil); err != nil {
				t.Fatalf("%s: %v", a.name, err)
			}
			if !o.persistent {
				clients.Go(func() { u.beatEdgeInstance(a.key, o, quit) })
			}
		}
		if a.churning {
			clients.Go(func() { u.churnService(a.key, quit) })
		}
	}
	u.stage("1.4.2", func() { u.expectEdgeServices(false) })
	u.stage("upgrade", func() {
		// Do not compare the data models between replacements: one service changes constantly.
		for _, n := range u.nodes {
			u.replace(n, false)
		}
		u.acceptLoss()
		u.expectEdgeServices(true)
		u.expectEvent("instance.hidden", "an operator accepted that")
	})
	u.stage("restart", func() {
		for _, n := range u.nodes {
			u.replace(n, false)
			u.awaitMode("v2", true)
		}
		u.expectEdgeServices(true)
	})
	u.stage("downgrade, upgrade again", func() {
		u.replace(u.nodes[1], true)
		u.awaitDowngrade()
		u.expectEdgeServices(false)
		u.expectEvent("instance.shown", "downgraded")
		u.replace(u.nodes[1], false)
		u.acceptLoss()
		u.expectEdgeServices(true)
	})
	u.finish()
}

// acceptLoss checks that the switch waits for the conflicting services and names them, and lets it
// proceed.
func (u *upgrade) acceptLoss() {
	u.t.Helper()
	for _, n := range u.nodes {
		n.awaitLine("the switch to 2.0 waits", time.Time{})
	}
	u.expectNoDecision("v1", 12*time.Second) // more than two rounds of votes
	u.expectEdgeServices(false)
	run := func(command string, n *node) string {
		out, err := exec.Command(proctest.Binary(u.t), "upgrade", command, "--server", n.addr).CombinedOutput()
		if err != nil {
			u.t.Fatalf("upgrade %s: %v\n%s", command, err, out)
		}
		return string(out)
	}
	for _, out := range []string{run("status", u.nodes[0]), run("accept-loss", u.nodes[1])} {
		for _, a := range edgeServices {
			if strings.Contains(out, a.key.Grouped()+" ") != a.conflicting {
				u.t.Fatalf("%s: named, or not, in:\n%s", a.name, out)
			}
		}
	}
	u.awaitUpgrade()
	u.expectEvent("upgrade.loss-accepted", "")
}

// expectEvent waits for an event of a kind. One about instances must be there once for each
// conflicting service, with a reason.
func (u *upgrade) expectEvent(kind, reason string) {
	u.t.Helper()
	proctest.Eventually(u.t, proctest.Timeout, "the timeline has "+kind, func() error {
		var page struct {
			Events []struct{ Service, Reason string }
		}
		err := u.nodes[0].api.Get("/v1/console/events?kind="+kind, &page)
		var services []string
		for _, e := range page.Events {
			if strings.Contains(e.Reason, reason) {
				services = append(services, e.Service)
			}
		}
		if slices.Sort(services); len(services) == 0 || reason != "" && !slices.Equal(services, []string{"clusters", "ledger"}) {
			return fmt.Errorf("%+v, %v", page.Events, err)
		}
		return nil
	})
}

// expectEdgeServices checks that all nodes list the edge services correctly. After an upgrade,
// where 2.0 lists only one of several instances, all nodes must list the same one.
func (u *upgrade) expectEdgeServices(afterUpgrade bool) {
	u.t.Helper()
	for _, a := range edgeServices {
		var want []string
		for _, o := range a.instances {
			other := o
			if other.persistent = false; o.persistent && slices.Contains(a.instances, other) {
				continue // listed once
			}
			o.cluster = cmp.Or(o.cluster, naming.DefaultCluster)
			want = append(want, fmt.Sprintf("%v", o))
		}
		slices.Sort(want)
		proctest.Eventually(u.t, proctest.Timeout, a.name+": listed by all", func() error {
			first := ""
			for i, n := range u.alive() {
				got, err := n.api.listEdgeInstances(a.key)
				if a.churning {
					got = slices.DeleteFunc(got, func(s string) bool { return strings.HasPrefix(s, churnIP+":") })
				}
				text := strings.Join(got, ", ")
				if i == 0 {
					first = text
				}
				resolved := a.conflicting && afterUpgrade && len(got) == 1 && slices.Contains(want, text) && text == first
				if err != nil || !resolved && (a.conflicting && afterUpgrade || !slices.Equal(got, want)) {
					return fmt.Errorf("%v lists %v, want %v; %v lists %s; %v", n, got, want, u.alive()[0], first, err)
				}
			}
			return nil
		})
	}
	for _, n := range u.alive() {
		proctest.Eventually(u.t, proctest.Timeout, fmt.Sprintf("%v shows the empty service", n), func() error {
			return n.api.Do(http.MethodGet, "/v1/ns/service?serviceName=empty", nil, loadtest.ReadTimeout, func(body []byte) error {
				if !strings.Contains(string(body), `"odd":"yes"`) {
					return fmt.Errorf("%s", body)
				}
				return nil
			})
		})
	}
}

// listEdgeInstances returns the sorted instances that a node lists for a service.
func (e api) listEdgeInstances(k naming.Key) ([]string, error) {
	var list struct {
		Hosts []struct {
			IP          string
			Port        int
			ClusterName string
			Ephemeral   bool
		}
	}
	err := e.Get("/v1/ns/instance/list?serviceName="+url.QueryEscape(k.Grouped())+"&namespaceId="+k.Namespace, &list)
	var out []string
	for _, h := range list.Hosts {
		out = append(out, edgeInstance{h.IP, h.Port, h.ClusterName, !h.Ephemeral}.String())
	}
	slices.Sort(out)
	return out, err
}

// beatEdgeInstance sends heartbeats through any available node until quit is closed.
func (u *upgrade) beatEdgeInstance(k naming.Key, o edgeInstance, quit chan struct{}) {
	for i := 0; loadtest.Pause(2*time.Second, quit); i++ {
		for j := range u.nodes {
			if u.nodes[(i+j)%3].api.Do(http.MethodPut, "/v1/ns/instance/beat?"+o.params(k), []byte{}, loadtest.WriteTimeout, nil) == nil {
				break
			}
		}
	}
}

const churnIP = "10.241.0.1"

// churnService changes a service ten times a second.
func (u *upgrade) churnService(k naming.Key, quit chan struct{}) {
	for i := 0; loadtest.Pause(100*time.Millisecond, quit); i++ {
		o := edgeInstance{ip: churnIP, port: 1 + i/2%50}
		method := map[bool]string{true: http.MethodPost, false: http.MethodDelete}[i%2 == 0]
		u.nodes[i%3].api.Do(method, "/v1/ns/instance?"+o.params(k), nil, loadtest.WriteTimeout, nil) // failures are ignored: the next request changes the service anyway
	}
}
