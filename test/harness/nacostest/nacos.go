// Package nacostest provides a fake Nacos with the APIs that the bridge uses and the quirks that
// matter to it. Tests simulate applications by calling its methods.
//   - Changes appear in lists after a delay ([Lag]).
//   - Identical registrations of an address are listed as one instance, different ones as two.
//   - A connection has one entry per service; in 2.0 it holds only one instance.
//   - A push does not name the namespace.
//   - 1.x has one record per address; see records.go.
//   - A restart keeps only persistent instances (see persistent.go); others must register again.
//   - Its clock is behind by [ClockSkew].
//   - Lists for clients omit disabled instances. An operator's override outlives a registration.
//   - Configs have quirks of their own; see configs.go.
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
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"nactor/test/harness/proctest"
)

// Lag is the delay before lists show a change.
const Lag = 500 * time.Millisecond

// ClockSkew is how far the server's clock is behind.
const ClockSkew = time.Minute

func clock() time.Time { return time.Now().Add(-ClockSkew) }

// Instance is an instance as Nacos returns it.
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

// Service identifies a service.
type Service struct{ Namespace, Group, Name string }

// Nacos is a running fake server. It is safe for concurrent use.
type Nacos struct {
	t       testing.TB
	Version string
	Addr    string // HTTP address; the gRPC port is 1000 higher

	mu          sync.Mutex
	publishes   map[string]map[Service][]Instance // by client
	listed      map[Service][]Instance
	dirty       map[Service]bool // services whose list is about to be updated
	frozen      bool             // see FreezeLists
	clients     map[string]*client
	modified    map[string]time.Time           // by the client ID of a persistent instance
	records     map[Service]map[string]*record // 1.x only, by IP
	owners      map[string]string              // 1.x only: the IP that each client has registered
	overrides   map[overrideKey]Instance
	expiring    []overrideKey // see OverrideExpires
	configs     configStore
	intercept   atomic.Pointer[Interceptor]
	requests    int
	http        *http.Server
	grpc        *grpc.Server
	grpcOptions []grpc.ServerOption
	stopped     bool
}

// Start starts a fake Nacos of the given version, which stops when the test ends.
func Start(t testing.TB, version string, grpcOptions ...grpc.ServerOption) *Nacos {
	t.Helper()
	n := &Nacos{t: t, Version: version, grpcOptions: grpcOptions, modified: map[string]time.Time{}, overrides: map[overrideKey]Instance{},
		configs: configStore{version: version, all: map[configKey]Config{}, history: map[configKey][]historyEntry{}, namespaces: map[string]Namespace{}}}
	t.Cleanup(n.Stop)
	if err := n.serve(fmt.Sprint("127.0.0.1:", proctest.FreePort(t))); err != nil {
		t.Fatal(err)
	}
	return n
}

// serve starts the listeners and drops all ephemeral instances.
func (n *Nacos) serve(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	portNum := 0
	fmt.Sscan(port, &portNum)
	web, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	rpc, err := net.Listen("tcp", net.JoinHostPort(host, fmt.Sprint(portNum+1000)))
	if err != nil {
		web.Close()
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.Addr, n.stopped = addr, false
	n.listed, n.dirty, n.clients, n.owners = map[Service][]Instance{}, map[Service]bool{}, map[string]*client{}, map[string]string{}
	routes := n.routes()
	n.http, n.grpc = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", clock().UTC().Format(http.TimeFormat))
		if f := n.intercept.Load(); f == nil || *f == nil || !(*f)(w, r) {
			routes.ServeHTTP(w, r)
		}
	})}, n.newGRPC()
	n.dropEphemeral()
	n.configs.reload()
	go n.http.Serve(web)
	if n.is1() {
		rpc.Close()
	} else {
		go n.grpc.Serve(rpc)
	}
	return nil
}

// Stop stops the server abruptly, as if it were killed.
func (n *Nacos) Stop() {
	n.mu.Lock()
	web, rpc := n.http, n.grpc
	n.stopped = true
	n.mu.Unlock()
	if web != nil {
		web.Close()
		rpc.Stop()
	}
}

// Restart restarts the server at the same address after a pause. Ephemeral instances are lost.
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

// Interceptor sees an HTTP request first, like a proxy. It returns true if it has responded.
type Interceptor func(http.ResponseWriter, *http.Request) bool

// Intercept sets the interceptor, or removes it if f is nil.
func (n *Nacos) Intercept(f Interceptor) { n.intercept.Store(&f) }

// Stall blocks the server for d.
func (n *Nacos) Stall(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	time.Sleep(d)
}

// FreezeLists extends the [Lag] of lists until thaw is called.
func (n *Nacos) FreezeLists() (thaw func()) {
	set := func(frozen bool) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.frozen = frozen
	}
	set(true)
	return func() { set(false) }
}

// Register replaces a client's instances in a service. Without instances it deregisters.
func (n *Nacos) Register(client string, s Service, all ...Instance) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.is1() {
		n.registerRecord(client, s, all)
		return
	}
	n.put(client, s, all)
}

// put implements Register for 2.x and later. mu must be held.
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
		if n.modified[client] = clock(); len(n.publishes[client]) == 0 {
			delete(n.modified, client)
		}
	}
	n.scheduleList(s)
}

// scheduleList updates and pushes a service's list after [Lag]. mu must be held.
func (n *Nacos) scheduleList(s Service) {
	if n.dirty[s] {
		return
	}
	n.dirty[s] = true
	server := n.http
	time.AfterFunc(Lag, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.stopped || n.http != server {
			return
		}
		if delete(n.dirty, s); n.frozen {
			n.scheduleList(s)
			return
		}
		n.listed[s] = n.registered(s)
		for _, c := range n.clients {
			if c.subscribed[s] {
				c.push(s, n.listed[s])
			}
		}
	})
}

// registered returns the current instances of a service. mu must be held.
func (n *Nacos) registered(s Service) (all []Instance) {
	if n.is1() {
		return n.recordInstances(s)
	}
	for _, client := range slices.Sorted(maps.Keys(n.publishes)) {
		for _, in := range n.publishes[client][s] {
			if o, ok := n.overrides[overrideKey{s, in.IP}]; ok {
				metadata := map[string]string{}
				maps.Copy(metadata, in.Metadata)
				maps.Copy(metadata, o.Metadata)
				in.Weight, in.Enabled, in.Metadata = o.Weight, o.Enabled, metadata
			}
			if !slices.ContainsFunc(all, func(other Instance) bool { return reflect.DeepEqual(in, other) }) {
				all = append(all, in)
			}
		}
	}
	return all
}

// Registered reports whether an address is currently registered, regardless of the [Lag] of lists.
func (n *Nacos) Registered(s Service, ip string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(n.registered(s), func(in Instance) bool { return in.IP == ip })
}

// OverrideExpires reports whether a Nacos before 2.1.1 would delete an address's override after a deregistration over gRPC.
func (n *Nacos) OverrideExpires(s Service, ip string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Contains(n.expiring, overrideKey{s, ip})
}

// Listed returns the instances that clients see as sorted "ip:port", with "-" after unhealthy ones.
func (n *Nacos) Listed(s Service) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var out []string
	for _, in := range enabled(n.listed[s]) {
		entry := fmt.Sprint(in.IP, ":", in.Port)
		if !in.Healthy {
			entry += "-"
		}
		out = append(out, entry)
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

func enabled(all []Instance) []Instance {
	return slices.DeleteFunc(append([]Instance{}, all...), func(in Instance) bool { return !in.Enabled })
}

func (n *Nacos) routes() http.Handler {
	mux := http.NewServeMux()
	if n.is3() {
		n.route3(mux)
	} else {
		n.routeV1(mux)
	}
	if n.is1() {
		n.routeRecords(mux)
		return mux
	}
	path := "/nacos/v1/ns/instance"
	if n.is3() {
		path = "/nacos/v3/admin/ns/instance"
	}
	mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		s, in := instanceOf(r)
		if r.Method == http.MethodPut {
			n.UpdateInstance(s, in)
			return
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		all := []Instance{in}
		if r.Method == http.MethodDelete {
			all = nil
		} else if !n.accepts(s, in) {
			http.Error(w, "the service has instances of the other kind", http.StatusBadRequest)
			return
		} else if n.Version < "2.3" {
			all[0].ID = fmt.Sprintf("%s#%d#%s#%s@@%s", in.IP, in.Port, in.Cluster, s.Group, s.Name)
		}
		n.put(clientOf(in), s, all)
		n.scheduleHealthCheck(clientOf(in))
		w.Write([]byte("ok"))
	})
	n.routePersistent(mux)
	return mux
}

// routeV1 serves the endpoints that 1.x and 2.x have in common.
func (n *Nacos) routeV1(mux *http.ServeMux) {
	handle := func(path string, f func(*http.Request) any) {
		mux.HandleFunc("/nacos"+path, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(f(r))
		})
	}
	handle("/v1/console/server/state", func(*http.Request) any {
		return map[string]string{"version": n.Version, "standalone_mode": "standalone"}
	})
	handle("/v1/ns/service/names", func(*http.Request) any {
		n.mu.Lock()
		defer n.mu.Unlock()
		names := map[string][]string{}
		for s := range n.records {
			names[s.Namespace] = append(names[s.Namespace], s.Name)
		}
		for s, all := range n.listed {
			if len(all) > 0 && !n.is1() {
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
	mux.HandleFunc("/nacos/v1/ns/catalog/service", n.catalogService)
	n.routeConfigs(mux)
}
