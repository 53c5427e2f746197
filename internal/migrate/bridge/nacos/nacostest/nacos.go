// Package nacostest has a small Nacos for tests: as much of one as a bridge speaks to, with the habits of the real ones that matter to
// it. Applications are played by calling its methods.
//
//   - What has changed is listed after a while ([Lag]).
//   - Equal registrations of an address are listed as one instance, different ones as two.
//   - A connection has one entry for each service; 2.0 takes only one instance in it.
//   - A push does not name the namespace.
//   - 1.x has one record of an address, see records.go.
//   - After a restart only those are listed who have come back, and persistent instances, see persistent.go.
//   - Its clock is [Slow].
package nacostest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"nactor/test/proctest"
)

// Lag is the time from a change to the lists that show it.
const Lag = 500 * time.Millisecond

// Slow is by how much its clock is behind.
const Slow = time.Minute

// dateLate is by how much the date of an answer is late. The header has whole seconds, so a bridge never knows
// a clock exactly. With this much, a test fails when clocks decide something that is no conflict.
const dateLate = 3 * time.Second

func clock() time.Time { return time.Now().Add(-Slow) }

// Instance is one as Nacos tells it.
type Instance struct {
	ID        string            `json:"instanceId"`
	IP        string            `json:"ip"`
	Port      int               `json:"port"`
	Weight    float64           `json:"weight"`
	Healthy   bool              `json:"healthy"`
	Enabled   bool              `json:"enabled"`
	Ephemeral bool              `json:"ephemeral"`
	Cluster   string            `json:"clusterName"`
	Metadata  map[string]string `json:"metadata"`
}

// Service names a service.
type Service struct{ Namespace, Group, Name string }

// Nacos is a running server. Its methods may be called at the same time.
type Nacos struct {
	t       testing.TB
	Version string
	Addr    string // of HTTP; gRPC is 1000 ports above

	mu        sync.Mutex
	publishes map[string]map[Service][]Instance // by client
	listed    map[Service][]Instance
	due       map[Service]bool // that are to be listed anew
	clients   map[string]*client
	changes   map[string]time.Time           // of the clients that persistent instances count as
	records   map[Service]map[string]*record // of 1.x, by ip
	owners    map[string]string              // which ip a client has registered there
	configs   configurations
	requests  int
	http      *http.Server
	grpc      *grpc.Server
	security  []grpc.ServerOption
	ended     bool
}

// Start starts a Nacos of a version, which ends with the test. security is that of its gRPC port.
func Start(t testing.TB, version string, security ...grpc.ServerOption) *Nacos {
	t.Helper()
	n := &Nacos{t: t, Version: version, security: security, configs: configurations{all: map[configKey]*Config{}, encrypts: version >= "3"}, changes: map[string]time.Time{}}
	t.Cleanup(n.Stop)
	if err := n.serve(fmt.Sprint("127.0.0.1:", proctest.FreePort(t))); err != nil {
		t.Fatal(err)
	}
	return n
}

// serve begins to serve, with nothing registered.
func (n *Nacos) serve(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	number := 0
	fmt.Sscan(port, &number)
	web, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	rpc, err := net.Listen("tcp", net.JoinHostPort(host, fmt.Sprint(number+1000)))
	if err != nil {
		web.Close()
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.Addr, n.ended = addr, false
	n.listed, n.due, n.clients, n.owners = map[Service][]Instance{}, map[Service]bool{}, map[string]*client{}, map[string]string{}
	routes := n.routes()
	n.http, n.grpc = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", clock().Add(-dateLate).UTC().Format(http.TimeFormat))
		routes.ServeHTTP(w, r)
	})}, n.newGRPC()
	n.forget()
	go n.http.Serve(web)
	if n.beats() {
		rpc.Close()
	} else {
		go n.grpc.Serve(rpc)
	}
	return nil
}

// Stop ends the server as a kill does.
func (n *Nacos) Stop() {
	n.mu.Lock()
	web, rpc := n.http, n.grpc
	n.ended = true
	n.mu.Unlock()
	if web != nil {
		web.Close()
		rpc.Stop()
	}
}

// Restart starts it again at the same address, after a moment. Nobody is registered then.
func (n *Nacos) Restart() {
	n.t.Helper()
	n.Stop()
	time.Sleep(2 * time.Second)
	var err error
	for range 100 {
		if err = n.serve(n.Addr); err == nil {
			return
		}
		time.Sleep(20 * time.Millisecond) // the port is still in use
	}
	n.t.Fatal(err)
}

// StandStill has it answer nothing for a while.
func (n *Nacos) StandStill(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	time.Sleep(d)
}

// Register makes instances all that a client has in a service; none: it leaves.
func (n *Nacos) Register(client string, s Service, all ...Instance) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.beats() {
		n.registerRecord(client, s, all)
		return
	}
	n.put(client, s, all)
}

// put is Register. mu is held.
func (n *Nacos) put(client string, s Service, all []Instance) {
	if n.publishes[client] == nil {
		n.publishes[client] = map[Service][]Instance{}
	}
	if len(all) == 0 {
		delete(n.publishes[client], s)
	} else {
		n.publishes[client][s] = all
	}
	if strings.HasSuffix(client, "#false") {
		if n.changes[client] = clock(); len(n.publishes[client]) == 0 {
			delete(n.changes, client)
		}
	}
	n.change(s)
}

// change has a service be listed anew. mu is held.
func (n *Nacos) change(s Service) {
	if n.due[s] {
		return
	}
	n.due[s] = true
	of := n.http
	time.AfterFunc(Lag, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.ended || n.http != of {
			return
		}
		delete(n.due, s)
		n.listed[s] = n.now(s)
		for _, c := range n.clients {
			if c.subscribed[s] {
				c.push(s, n.listed[s])
			}
		}
	})
}

// now returns what is registered in a service. mu is held.
func (n *Nacos) now(s Service) (all []Instance) {
	if n.beats() {
		return n.held(s)
	}
	for _, client := range slices.Sorted(maps.Keys(n.publishes)) {
		for _, in := range n.publishes[client][s] {
			if in.Enabled && !slices.ContainsFunc(all, func(other Instance) bool { return reflect.DeepEqual(in, other) }) {
				all = append(all, in)
			}
		}
	}
	return all
}

// Registered reports whether somebody registers an address now. Lists show that later.
func (n *Nacos) Registered(s Service, ip string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(n.now(s), func(in Instance) bool { return in.IP == ip })
}

// Listed returns what clients are shown of a service, as "ip:port" with "-" for an unhealthy one, sorted.
func (n *Nacos) Listed(s Service) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var out []string
	for _, in := range n.listed[s] {
		one := fmt.Sprint(in.IP, ":", in.Port)
		if !in.Healthy {
			one += "-"
		}
		out = append(out, one)
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

func (n *Nacos) routes() http.Handler {
	mux := http.NewServeMux()
	if n.is3() {
		n.route3(mux)
	} else {
		n.routeOlder(mux)
	}
	if n.beats() {
		n.routeRecords(mux)
		return mux
	}
	mux.HandleFunc("/nacos/v1/ns/instance", func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		s, in := instanceOf(r)
		all := []Instance{in}
		if r.Method == http.MethodDelete {
			all = nil
		} else if !n.takes(s, in) {
			http.Error(w, "the service has instances of the other kind", http.StatusBadRequest)
			return
		} else if n.Version < "2.3" {
			all[0].ID = fmt.Sprintf("%s#%d#%s#%s@@%s", in.IP, in.Port, in.Cluster, s.Group, s.Name)
		}
		n.put(clientOf(in), s, all)
		n.check(clientOf(in))
		w.Write([]byte("ok"))
	})
	n.routePersistent(mux)
	return mux
}

// routeOlder serves what 1.x and 2.x tell in the same way.
func (n *Nacos) routeOlder(mux *http.ServeMux) {
	answer := func(path string, f func(*http.Request) any) {
		mux.HandleFunc("/nacos"+path, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(f(r))
		})
	}
	answer("/v1/console/server/state", func(*http.Request) any {
		return map[string]string{"version": n.Version, "standalone_mode": "standalone"}
	})
	answer("/v1/ns/service/names", func(*http.Request) any {
		n.mu.Lock()
		defer n.mu.Unlock()
		names := map[string][]string{}
		for s := range n.records {
			names[s.Namespace] = append(names[s.Namespace], s.Name)
		}
		for s, all := range n.listed {
			if len(all) > 0 && !n.beats() {
				names[s.Namespace] = append(names[s.Namespace], s.Group+"@@"+s.Name)
			}
		}
		key := "services"
		if n.Version >= "2.2" {
			key = "META-INF/services"
		}
		return map[string]any{key: names, "count": len(names)}
	})
	mux.HandleFunc("/nacos/v1/ns/catalog/services", n.catalog)
	n.routeConfigs(mux)
}
