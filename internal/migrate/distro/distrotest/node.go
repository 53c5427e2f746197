package distrotest

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
	"nactor/test/proctest"
)

// Timing is how often a node does what, and how long it waits.
type Timing struct {
	Report    time.Duration // to one member after the other
	Push      time.Duration // from a change until the other nodes are told
	Verify    time.Duration // checksums and health, to all members
	Expire    time.Duration // how often silent instances are looked for
	Unhealthy time.Duration // after the last heartbeat
	Delete    time.Duration
	Load      time.Duration // how long a start waits until it asks others for their data
}

// Fast is the timing of Nacos 1.4.2, twenty times as fast.
var Fast = Timing{
	Report: 100 * time.Millisecond, Push: 100 * time.Millisecond, Verify: 250 * time.Millisecond,
	Expire: 250 * time.Millisecond, Unhealthy: 750 * time.Millisecond, Delete: 1500 * time.Millisecond,
	Load: 20 * time.Millisecond,
}

// Patient is [Fast], but lets nobody expire while a test runs.
var Patient = func() Timing {
	t := Fast
	t.Unhealthy, t.Delete = time.Hour, time.Hour
	return t
}()

// Options of a node.
type Options struct {
	Timing Timing // zero: Fast
	Raft   *Raft  // nil: a group of its own, with this node only
	WarmUp bool   // answer clients with 503 until the data of the others is loaded
	// Empty: it has no data of its own. It listens when it is a member of the group, and does not list the persistent
	// services that this has already.
	Empty  bool
	Ended  <-chan struct{} // it is given up before it listens; nil: never
	Own    json.RawMessage // the switches that its home has for it; nil: those of the group
	SignIn *SignIn         // nil: nobody has to
	HTTP   http.RoundTripper
}

// Node is a simulated Java node.
type Node struct {
	Address string
	Raft    *Raft

	timing Timing
	signIn *SignIn
	client *distro.Client
	server *http.Server
	grpc   *grpc.Server
	ctx    context.Context
	stop   context.CancelFunc
	work   sync.WaitGroup

	mu       sync.Mutex
	members  []distro.Member // sorted by address
	services map[naming.Key][]distro.Instance
	dirty    map[naming.Key]struct{} // to be pushed
	loaded   bool
	led      bool // there was a leader of the raft group once; that it is gone is not noticed
	missed   int  // services that were created until then are not listed
	judged   bool // all members are known to be of 1.4 or later: persistent services work
	reread   []string
	own      ownSwitches

	clusterMetadata map[string]map[string]string // what this node was told

	statements []string
	lost       bool // it has lost some once
}

// Addresses returns n free addresses on loopback, sorted. The ports for raft are free too.
func Addresses(t testing.TB, n int) []string {
	t.Helper()
	list := make([]string, n)
	for i := range list {
		list[i] = net.JoinHostPort(proctest.Host(), proctest.Port)
	}
	slices.Sort(list)
	return list
}

// Cluster starts n nodes that know each other and share a raft group.
func Cluster(t testing.TB, n int, o Options) []*Node {
	t.Helper()
	if o.Raft == nil {
		o.Raft = NewRaft()
	}
	addresses := Addresses(t, n)
	nodes := make([]*Node, n)
	for i, a := range addresses {
		nodes[i] = Start(t, a, addresses, o)
	}
	return nodes
}

// Start starts a node at an address; members is its cluster.conf. It ends with the test.
func Start(t testing.TB, address string, members []string, o Options) *Node {
	t.Helper()
	if o.Timing == (Timing{}) {
		o.Timing = Fast
	}
	if o.Raft == nil {
		o.Raft = NewRaft()
	}
	ctx, cancel := context.WithCancel(context.Background())
	transport := &http.Transport{MaxIdleConnsPerHost: 8}
	n := &Node{
		Address: address, Raft: o.Raft, timing: o.Timing, signIn: o.SignIn, ctx: ctx, stop: cancel,
		client:   &distro.Client{HTTP: &http.Client{Transport: transport, Timeout: 2 * time.Second}},
		services: map[naming.Key][]distro.Instance{}, dirty: map[naming.Key]struct{}{}, clusterMetadata: map[string]map[string]string{}, loaded: !o.WarmUp,
	}
	if s := o.SignIn; s != nil {
		n.client.IdentityKey, n.client.IdentityValue = s.IdentityKey, s.IdentityValue
	}
	raftLn, err := net.Listen("tcp", distro.MemberAt(address).RaftAddress())
	if err != nil {
		t.Fatalf("start raft of a simulated Java node: %v", err)
	}
	if o.Own != nil {
		if err := json.Unmarshal(o.Own, &n.own); err != nil {
			t.Fatalf("read the switches of a simulated Java node: %v", err)
		}
	}
	n.SetMembers(members)
	if o.Empty {
		n.missed = n.Raft.age()
	}
	n.Raft.join(address, o.Empty)
	n.server = &http.Server{Handler: n.routes(), ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)}
	n.grpc = grpc.NewServer(grpc.UnknownServiceHandler(n.serveRaft))
	n.work.Go(func() { n.grpc.Serve(raftLn) })
	for !slices.Contains(n.Raft.Peers(), address) {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-o.Ended:
			n.Stop()
			return n
		}
	}
	ln, err := net.Listen("tcp", address)
	if err != nil {
		n.Stop()
		t.Fatalf("start a simulated Java node: %v", err)
	}
	n.work.Go(func() { n.server.Serve(ln) })
	n.work.Go(n.load)
	n.every(n.timing.Report, n.report())
	n.every(n.timing.Push, n.push)
	n.every(n.timing.Verify, n.verify)
	n.every(n.timing.Expire, n.expire)
	t.Cleanup(func() {
		n.Stop()
		transport.CloseIdleConnections()
	})
	return n
}

// Stop ends the node at once. Its address is free then. It stays a member of the raft group.
func (n *Node) Stop() {
	n.stop()
	n.server.Close()
	n.grpc.Stop()
	n.work.Wait()
	n.Raft.leave(n.Address)
}

// SetMembers has the node read its cluster.conf, with which it forgets what was said of all members.
func (n *Node) SetMembers(addresses []string) {
	n.Raft.forget(n.Address)
	n.mu.Lock()
	defer n.mu.Unlock()
	var list []distro.Member
	for _, a := range slices.Sorted(slices.Values(addresses)) {
		m := distro.MemberAt(a)
		m.State = distro.StateDown
		if i := slices.IndexFunc(n.members, func(old distro.Member) bool { return old.Address == a }); i >= 0 {
			m.State = n.members[i].State // what the member has said of itself is forgotten
		}
		if a == n.Address {
			m.State, m.Extend.Version = distro.StateUp, distro.Version
		} else {
			m.Extend.Version = ""
		}
		list = append(list, m)
	}
	n.members = list
}

// SetSwitch sets a switch of the whole cluster, by its name in GET /operator/switches.
func (n *Node) SetSwitch(name string, value any) {
	n.Raft.mu.Lock()
	defer n.Raft.mu.Unlock()
	n.Raft.switches[name] = value
}

// Members returns the members as the node sees them.
func (n *Node) Members() []distro.Member {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.members)
}

// every repeats a task until the node stops.
func (n *Node) every(d time.Duration, task func()) {
	n.work.Go(func() {
		tick := time.NewTicker(d)
		defer tick.Stop()
		for {
			select {
			case <-n.ctx.Done():
				return
			case <-tick.C:
				task()
			}
		}
	})
}

// others returns the addresses of the other members, whatever their state.
func (n *Node) others() []string {
	var list []string
	for _, m := range n.Members() {
		if m.Address != n.Address {
			list = append(list, m.Address)
		}
	}
	return list
}

func (n *Node) routes() http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, h http.HandlerFunc) {
		method, path, _ := strings.Cut(pattern, " ")
		mux.HandleFunc(method+" /nacos/v1"+path, h)
	}
	handle("POST /core/cluster/report", n.takeReport)
	handle("GET /core/cluster/nodes", func(w http.ResponseWriter, _ *http.Request) { answer(w, wrapped(n.withRaft())) })
	handle("GET /console/server/state", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, map[string]any{"version": distro.Version, "standalone_mode": "cluster", "function_mode": nil})
	})

	n.signIn.routes(handle)

	handle("GET /cs/communication/dataChange", n.rereadConfig)
	handle("POST /cs/ops/data/removal", n.takeStatements)
	handle("GET /cs/ops/derby", n.Raft.query)
	handle("GET /console/namespaces", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, wrapped([]any{map[string]any{"namespace": "", "type": 0}}))
	})

	handle("PUT /ns/distro/datum", n.takeDatums)
	handle("GET /ns/distro/datum", n.showDatum)
	handle("GET /ns/distro/datums", func(w http.ResponseWriter, _ *http.Request) { answer(w, n.Datums()) })
	handle("PUT /ns/distro/checksum", n.takeChecksums)
	handle("POST /ns/service/status", n.takeStatus)
	handle("GET /ns/instance/statuses", n.showStatuses)

	for _, method := range []string{"POST", "PUT", "DELETE"} {
		handle(method+" /ns/instance", n.routed(n.writeInstance))
		handle(method+" /ns/service", n.writeService)
	}
	handle("PUT /ns/cluster", n.writeCluster)
	handle("PUT /ns/instance/beat", n.routed(n.beat))
	handle("GET /ns/instance/list", n.list)
	handle("GET /ns/service/names", n.names)
	handle("GET /ns/catalog/services", n.catalogServices)
	handle("GET /ns/catalog/service", n.catalogService)
	handle("GET /ns/catalog/instances", n.catalogInstances)
	handle("GET /ns/operator/switches", func(w http.ResponseWriter, _ *http.Request) { answer(w, n.switches()) })
	handle("PUT /ns/operator/switches", n.setSwitches)
	handle("GET /ns/operator/metrics", func(w http.ResponseWriter, _ *http.Request) { answer(w, map[string]any{"status": n.status()}) })
	mux.HandleFunc("/nacos/v1/ns/", func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "no such api:"+r.Method+":"+r.URL.Path, http.StatusNotImplemented)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status := n.refuses(r.RequestURI); status != 0 {
			w.WriteHeader(status)
			return
		}
		if strings.HasPrefix(r.URL.Path, "/nacos/v1/ns/") && n.status() != distro.StateUp && !fromServer(r) {
			http.Error(w, "server is DOWNnow, please try again later!", http.StatusServiceUnavailable)
			return
		}
		if !n.signIn.admits(w, r) {
			return
		}
		if r.Method == http.MethodPost && (r.URL.Path == "/nacos/v1/ns/instance" || r.URL.Path == "/nacos/v1/ns/service") {
			r.Body = http.NoBody
		}
		mux.ServeHTTP(w, r)
	})
}

// ownSwitches are those that can be set at a single node.
type ownSwitches struct {
	Check   *bool          `json:"healthCheckEnabled,omitempty"`
	Limited map[string]int `json:"limitedUrlMap,omitempty"`
}

// setSwitches sets all switches, of this node only or of the whole group.
func (n *Node) setSwitches(w http.ResponseWriter, r *http.Request) {
	all, own := map[string]any{}, ownSwitches{}
	value := []byte(r.FormValue("value"))
	if r.FormValue("entry") != "batch" || json.Unmarshal(value, &all) != nil || json.Unmarshal(value, &own) != nil {
		http.Error(w, "this switch is not simulated", http.StatusNotImplemented)
		return
	}
	if r.FormValue("debug") != "true" {
		for name, value := range all {
			n.SetSwitch(name, value)
		}
		own = ownSwitches{}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.own = own
	io.WriteString(w, "ok")
}

// switches returns those of the group, and those of this node in their place.
func (n *Node) switches() map[string]any {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := n.Raft.allSwitches()
	if n.own.Check != nil {
		all["healthCheckEnabled"] = *n.own.Check
	}
	if n.own.Limited != nil {
		all["limitedUrlMap"] = n.own.Limited
	}
	return all
}

// refuses returns the status with which an operator has the node answer a request, 0 for none.
func (n *Node) refuses(uri string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	for path, status := range n.own.Limited {
		if strings.HasPrefix(uri, path) {
			return status
		}
	}
	return 0
}

func (n *Node) status() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.led = n.led || n.judged && n.Raft.led()
	if !n.loaded || n.judged && !n.led {
		return distro.StateDown
	}
	return distro.StateUp
}

func fromServer(r *http.Request) bool { return strings.Contains(r.UserAgent(), "Nacos-Server") }

func answer(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json;charset=UTF-8")
	json.NewEncoder(w).Encode(v)
}

func wrapped(data any) any { return map[string]any{"code": 200, "message": nil, "data": data} }

func bodyOf(r *http.Request) []byte {
	b, _ := io.ReadAll(r.Body) // what is cut off does not parse
	return b
}
