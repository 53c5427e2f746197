package bench

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/sys/network"
)

// fakeCluster is two nodes with the 1.x API and UDP pushes. It has no clock: a probe times out
// when the next one is registered.
type fakeCluster struct {
	addrs []string
	udp   network.UDPConn
	// intercept, if set, may respond to a request itself, and then returns true. mu is held.
	intercept func(node int, w http.ResponseWriter, r *http.Request) bool

	mu          sync.Mutex
	services    map[string]map[string]bool // the health of each IP
	subscribers [2]map[string]string       // by node and service
	namespaces  map[string]bool
	requests    map[string]int // by method and path, and "full" for heartbeats with an instance
	ref         int
	mute        bool // it does not push
	immortal    bool // probes do not time out
}

// newFakeCluster starts the nodes on the machine with that network and IP address.
func newFakeCluster(t *testing.T, on network.Network, ip string) *fakeCluster {
	udp, err := on.ListenUDP(ip + ":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { udp.Close() })
	c := &fakeCluster{
		udp: udp, services: map[string]map[string]bool{}, subscribers: [2]map[string]string{{}, {}},
		namespaces: map[string]bool{}, requests: map[string]int{},
	}
	for node := range c.subscribers {
		ln, err := on.Listen(ip + ":0")
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.handle(node, w, r) })}
		go server.Serve(ln)
		t.Cleanup(func() { server.Close() })
		c.addrs = append(c.addrs, ln.Addr().String())
	}
	return c
}

func (c *fakeCluster) handle(node int, w http.ResponseWriter, r *http.Request) {
	service, ip := r.FormValue("serviceName"), r.FormValue("ip")
	route := r.Method + " " + strings.TrimPrefix(r.URL.Path, "/nacos/v1")
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.intercept != nil && c.intercept(node, w, r) {
		return
	}
	c.requests[route]++
	switch route {
	case "POST /console/namespaces":
		c.namespaces[r.FormValue("customNamespaceId")] = true
	case "DELETE /console/namespaces":
		delete(c.namespaces, r.FormValue("namespaceId"))
	case "POST /ns/instance":
		if c.services[service] == nil || strings.Contains(service, "probes") && !c.immortal {
			c.services[service] = map[string]bool{}
		}
		if !c.services[service][ip] {
			c.services[service][ip] = true
			c.push(0, service, c.services[service])
			c.push(1, service, c.services[service])
		}
	case "DELETE /ns/instance":
		delete(c.services[service], ip)
	case "DELETE /ns/service":
		if len(c.services[service]) > 0 {
			http.Error(w, "not empty", http.StatusBadRequest)
			return
		}
		delete(c.services, service)
	case "PUT /ns/instance/beat":
		if r.FormValue("beat") != "" {
			c.requests["full"]++
		}
		fmt.Fprint(w, `{"clientBeatInterval":5000,"code":10200,"lightBeatEnabled":true}`)
		return
	case "GET /ns/instance/list":
		c.subscribers[node][service] = r.FormValue("clientIP") + ":" + r.FormValue("udpPort")
		w.Write(listOf(service, c.services[service]))
		return
	default:
		http.NotFound(w, r)
		return
	}
	fmt.Fprint(w, "ok")
}

func listOf(service string, health map[string]bool) []byte {
	hosts := []any{}
	for _, ip := range slices.Sorted(maps.Keys(health)) {
		hosts = append(hosts, map[string]any{"ip": ip, "healthy": health[ip]})
	}
	list, _ := json.Marshal(map[string]any{"name": service, "hosts": hosts})
	return list
}

func (c *fakeCluster) push(node int, service string, health map[string]bool) {
	if to, err := netip.ParseAddrPort(c.subscribers[node][service]); err == nil && !c.mute {
		c.ref++
		packet, _ := json.Marshal(map[string]any{"type": "dom", "lastRefTime": c.ref, "data": string(listOf(service, health))})
		// The simulated network may reorder packets that are sent at the same instant.
		time.AfterFunc(time.Duration(c.ref), func() { c.udp.WriteToUDPAddrPort(packet, to) })
	}
}

// left returns the names of the services and namespaces.
func (c *fakeCluster) left() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Concat(slices.Sorted(maps.Keys(c.services)), slices.Sorted(maps.Keys(c.namespaces)))
}
