package distrotest

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// Timing holds a node's intervals and timeouts.
type Timing struct {
	Report    time.Duration // between member reports
	Push      time.Duration // from a change until it is pushed
	Verify    time.Duration // between rounds of checksums
	Expire    time.Duration // between heartbeat checks
	Unhealthy time.Duration // after the last heartbeat
	Delete    time.Duration
	Load      time.Duration // from startup until the node loads the others' data
	Clean     time.Duration // from when a service is empty until it is deleted; zero for never
}

// Real is the timing of Nacos 1.4.2, for virtual time.
var Real = Timing{
	Report: 2 * time.Second, Push: time.Second, Verify: 5 * time.Second, Expire: 5 * time.Second,
	Unhealthy: 15 * time.Second, Delete: 30 * time.Second, Load: 3 * time.Second, Clean: time.Minute,
}

// Fast is the timing of Nacos 1.4.2, twenty times as fast.
var Fast = Timing{
	Report: 100 * time.Millisecond, Push: 100 * time.Millisecond, Verify: 250 * time.Millisecond,
	Expire: 250 * time.Millisecond, Unhealthy: 750 * time.Millisecond, Delete: 1500 * time.Millisecond,
	Load: 20 * time.Millisecond,
}

// NoExpiry is like [Fast], but no instance expires during a test.
var NoExpiry = func() Timing {
	t := Fast
	t.Unhealthy, t.Delete = time.Hour, time.Hour
	return t
}()

// Options configure a node.
type Options struct {
	Timing Timing // defaults to Fast
	Raft   *Raft  // defaults to a new group with only this node
	WarmUp bool   // respond to clients with 503 until the others' data is loaded
	// Empty starts the node without data. It listens only once it is a member of the raft group,
	// and does not list the persistent services that the group already has.
	Empty         bool
	SelfJoin      bool                   // an Empty node adds itself to the raft group, as since Nacos 1.4.4
	RaftFirst     bool                   // as after distro.PrepareJoin: it lists the group's services, and not Files
	Files         map[naming.Key]Service // the services in its home; see ReadFiles
	Home          string                 // if set, it writes each persistent write to the files there before it acknowledges it
	Quirks        Quirks                 // see also SetQuirks
	Witnesses     bool                   // it asks the other members of the raft group to count toward the quorum
	Abort         <-chan struct{}        // if closed, aborts a start that is still waiting to listen
	Gated         func() bool            // if set, the node listens only once it returns false; see distro.CloseGate
	LocalSwitches json.RawMessage        // node-local switches in its home; defaults to the group's
	Auth          *Auth                  // nil disables authentication
	HTTP          http.RoundTripper
	Network       network.Network
}

// Node is a simulated Java node.
type Node struct {
	Address string
	Raft    *Raft

	t       testing.TB
	network network.Network
	home    string
	started time.Time
	timing  Timing
	auth    *Auth
	cores   chan struct{} // an element for each request that is being worked on
	client  *distro.Client
	server  *http.Server
	grpc    *grpc.Server
	ctx     context.Context
	stop    context.CancelFunc
	wg      sync.WaitGroup

	replaying atomic.Bool

	mu                   sync.Mutex
	quirks               Quirks
	notified             int             // see listedUpTo
	members              []distro.Member // sorted by address
	services             map[naming.Key][]distro.Instance
	dirty                map[naming.Key]struct{} // to be pushed
	loaded               bool
	hadLeader            bool // the raft group has had a leader; a later loss is not detected
	missedUpTo           int  // services created up to this sequence number are not listed
	missesLog, raftFirst bool
	files                map[naming.Key]Service
	ownSettings          map[naming.Key]int // the sequence number of the last that were written through this node
	emptySince           map[naming.Key]time.Time
	persistentReady      bool // all members are known to run 1.4 or later
	dataChanges          []string
	local                localSwitches
	onPause              func()

	clusterMetadata map[string]map[string]string // only what was set through this node
	health          map[string]bool              // likewise

	statements    []string
	droppedUpload bool // the first SQL upload has been dropped
}

// Addresses returns n free loopback addresses, sorted. Their raft ports are free too.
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
	tier.CI(t) // real time, and loopback addresses that only Linux has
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

// Start starts a node at address, with members as its cluster.conf. It stops when the test ends.
func Start(t testing.TB, address string, members []string, o Options) *Node {
	t.Helper()
	if o.Timing == (Timing{}) {
		o.Timing = Fast
	}
	if o.Raft == nil {
		o.Raft = NewRaft()
	}
	ctx, cancel := context.WithCancel(context.Background())
	transport := &http.Transport{DialContext: o.Network.DialFunc(), MaxIdleConnsPerHost: 8}
	n := &Node{
		Address: address, Raft: o.Raft, timing: o.Timing, auth: o.Auth, ctx: ctx, stop: cancel,
		t: t, network: o.Network, home: o.Home, started: time.Now(), quirks: o.Quirks,
		client:   &distro.Client{HTTP: &http.Client{Transport: transport, Timeout: 2 * time.Second}},
		services: map[naming.Key][]distro.Instance{}, dirty: map[naming.Key]struct{}{}, clusterMetadata: map[string]map[string]string{}, loaded: !o.WarmUp,
		health: map[string]bool{}, ownSettings: map[naming.Key]int{}, cores: make(chan struct{}, cores),
	}
	if s := o.Auth; s != nil {
		n.client.IdentityKey, n.client.IdentityValue = s.IdentityKey, s.IdentityValue
	}
	raftLn, err := o.Network.Listen(distro.MemberAt(address).RaftAddress())
	if err != nil {
		t.Fatalf("start raft of a simulated Java node: %v", err)
	}
	if o.LocalSwitches != nil {
		if err := json.Unmarshal(o.LocalSwitches, &n.local); err != nil {
			t.Fatalf("read the switches of a simulated Java node: %v", err)
		}
	}
	n.SetMembers(members)
	n.missesLog, n.raftFirst, n.emptySince = o.Empty && !o.RaftFirst, o.RaftFirst, map[naming.Key]time.Time{}
	if !o.RaftFirst {
		n.files = o.Files
	}
	if o.RaftFirst && o.Quirks.ReadBeforeJoining && !slices.Contains(n.Raft.Peers(), address) {
		n.missedUpTo = n.Raft.currentSeq()
	}
	n.Raft.join(address, o.Empty && !o.SelfJoin)
	n.server = &http.Server{Handler: n.routes(), ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)}
	n.grpc = grpc.NewServer(grpc.UnknownServiceHandler(n.serveRaft))
	n.wg.Go(func() { n.grpc.Serve(raftLn) })
	abortedWhile := func(waits func() bool) bool {
		for waits != nil && waits() {
			select {
			case <-time.After(10 * time.Millisecond):
			case <-o.Abort:
				n.Stop()
				return true
			}
		}
		return false
	}
	if abortedWhile(func() bool { return !slices.Contains(n.Raft.Peers(), address) }) {
		return n
	}
	n.Raft.follow(n)
	if o.Empty && o.RaftFirst && o.Quirks.ReplayTime > 0 {
		n.replaying.Store(true)
		n.wg.Go(func() { n.replay(snapshotSeq(o.Home), o.Quirks.ReplayTime) })
	}
	loaded := o.Empty && wake.Sleep(ctx, n.timing.Load) == nil && n.load() // before it listens, like a real node
	if abortedWhile(o.Gated) {
		return n
	}
	ln, err := o.Network.Listen(address)
	if err != nil {
		n.Stop()
		t.Fatalf("start a simulated Java node: %v", err)
	}
	n.wg.Go(func() { n.server.Serve(ln) })
	n.wg.Go(func() {
		for !loaded && wake.Sleep(ctx, n.timing.Load) == nil {
			loaded = n.load()
		}
	})
	n.every(n.timing.Report, n.report())
	n.every(n.timing.Push, n.push)
	n.every(n.timing.Verify, n.verify)
	n.every(n.timing.Expire, n.expire)
	if n.timing.Clean > 0 {
		n.every(n.timing.Expire, n.clean)
	}
	if o.Witnesses {
		n.every(min(n.timing.Verify, ackLease/5), n.sendHeartbeats)
	}
	t.Cleanup(func() {
		n.Stop()
		transport.CloseIdleConnections()
	})
	return n
}

// Stop stops the node immediately and frees its address. It remains a member of the raft group.
func (n *Node) Stop() {
	n.stop()
	n.server.Close()
	n.grpc.Stop()
	n.wg.Wait()
	n.Raft.leave(n)
}

// SetMembers simulates a reload of cluster.conf, which discards what the members have reported
// about themselves.
func (n *Node) SetMembers(addresses []string) {
	n.Raft.dropMetadata(n.Address)
	n.mu.Lock()
	defer n.mu.Unlock()
	var list []distro.Member
	for _, a := range slices.Sorted(slices.Values(addresses)) {
		m := distro.MemberAt(a)
		m.State = nodestate.Down
		if i := slices.IndexFunc(n.members, func(old distro.Member) bool { return old.Address == a }); i >= 0 {
			m.State = n.members[i].State // only the state survives
		}
		if a == n.Address {
			m.State, m.ExtendInfo.Version = nodestate.Up, distro.Version
		} else {
			m.ExtendInfo.Version = ""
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
	n.wg.Go(func() {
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
	handle("POST /core/cluster/report", n.handleReport)
	handle("GET /core/cluster/nodes", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, envelope(n.withRaft())) })
	handle("GET /console/server/state", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, map[string]any{"version": distro.Version, "standalone_mode": "cluster", "function_mode": nil})
	})

	n.auth.routes(handle, n.Raft.derby.accountTables)

	handle("GET /cs/communication/dataChange", n.handleDataChange)
	handle("POST /cs/ops/data/removal", n.handleStatements)
	n.Raft.derby.routes(handle)

	handle("PUT /ns/distro/datum", n.handlePutDatums)
	handle("GET /ns/distro/datum", n.handleGetDatum)
	handle("GET /ns/distro/datums", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, n.Datums()) })
	handle("PUT /ns/distro/checksum", n.handleChecksums)
	handle("POST /ns/service/status", n.handleStatus)
	handle("GET /ns/instance/statuses", n.handleGetStatuses)

	for _, method := range []string{"POST", "PUT", "DELETE"} {
		handle(method+" /ns/instance", n.routed(n.writeInstance))
		handle(method+" /ns/service", n.writeService)
	}
	handle("GET /ns/raft/state", func(w http.ResponseWriter, _ *http.Request) {
		if n.PersistentReady() {
			http.Error(w, "caused: old raft protocol already stop;", http.StatusInternalServerError)
		}
	})
	handle("PUT /ns/health/instance", n.routed(n.writeHealth))
	handle("PUT /ns/cluster", n.writeCluster)
	handle("PUT /ns/instance/beat", n.routed(n.beat))
	handle("GET /ns/instance/list", n.list)
	handle("GET /ns/service/names", n.names)
	handle("GET /ns/catalog/services", n.catalogServices)
	handle("GET /ns/catalog/service", n.catalogService)
	handle("GET /ns/catalog/instances", n.catalogInstances)
	handle("GET /ns/operator/switches", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, n.switches()) })
	handle("PUT /ns/operator/switches", n.setSwitches)
	handle("GET /ns/operator/metrics", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, map[string]any{"status": n.status()}) })
	mux.HandleFunc("/nacos/v1/ns/", func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "no such api:"+r.Method+":"+r.URL.Path, http.StatusNotImplemented)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.work(r.Context())
		if status := n.limitedStatus(r.URL.EscapedPath() + "?" + cmp.Or(r.URL.RawQuery, "null")); status != 0 {
			w.WriteHeader(status)
			return
		}
		if strings.HasPrefix(r.URL.Path, "/nacos/v1/ns/") && n.status() != nodestate.Up && !fromServer(r) {
			http.Error(w, "server is DOWNnow, please try again later!", http.StatusServiceUnavailable)
			return
		}
		if !n.auth.authenticate(w, r) {
			return
		}
		if r.Method == http.MethodPost && (r.URL.Path == "/nacos/v1/ns/instance" || r.URL.Path == "/nacos/v1/ns/service") {
			r.Body = http.NoBody
		}
		n.serveSlowly(mux, w, r)
	})
}

// localSwitches are the switches that can be set on a single node.
type localSwitches struct {
	Check   *bool          `json:"healthCheckEnabled,omitempty"`
	Limited map[string]int `json:"limitedUrlMap,omitempty"`
}

// setSwitches sets all switches, either on this node only or for the whole group.
func (n *Node) setSwitches(w http.ResponseWriter, r *http.Request) {
	all, local := map[string]any{}, localSwitches{}
	value := []byte(r.FormValue("value"))
	if r.FormValue("entry") != "batch" || json.Unmarshal(value, &all) != nil || json.Unmarshal(value, &local) != nil {
		http.Error(w, "this switch is not simulated", http.StatusNotImplemented)
		return
	}
	if r.FormValue("debug") != "true" {
		for name, value := range all {
			n.SetSwitch(name, value)
		}
		local = localSwitches{}
	}
	n.mu.Lock()
	n.local = local
	onPause := n.onPause
	n.mu.Unlock()
	if onPause != nil && n.paused() {
		onPause()
	}
	io.WriteString(w, "ok")
}

// OnPause sets a function that runs on each update of the switches that leaves the node paused, before its response.
func (n *Node) OnPause(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.onPause = f
}

func (n *Node) paused() bool { return n.limitedStatus("/nacos/v1/ns/instance?") != 0 }

// switches returns the group's switches with this node's overrides.
func (n *Node) switches() map[string]any {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := n.Raft.allSwitches()
	if n.local.Check != nil {
		all["healthCheckEnabled"] = *n.local.Check
	}
	if n.local.Limited != nil {
		all["limitedUrlMap"] = n.local.Limited
	}
	return all
}

// limitedStatus returns the status that limitedUrlMap sets for a request, or 0 if there is none.
func (n *Node) limitedStatus(uri string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	for path, status := range n.local.Limited {
		if strings.HasPrefix(uri, path) {
			return status
		}
	}
	return 0
}

func (n *Node) status() nodestate.State {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hadLeader = n.hadLeader || n.persistentReady && n.Raft.hasLeader()
	if !n.loaded || n.persistentReady && !n.hadLeader {
		return nodestate.Down
	}
	return nodestate.Up
}

func fromServer(r *http.Request) bool { return strings.Contains(r.UserAgent(), "Nacos-Server") }

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json;charset=UTF-8")
	json.NewEncoder(w).Encode(v)
}

func envelope(data any) any { return map[string]any{"code": 200, "message": nil, "data": data} }

func bodyOf(r *http.Request) []byte {
	b, _ := io.ReadAll(r.Body) // a truncated body fails to parse later
	return b
}
