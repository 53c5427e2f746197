package sim

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/listcheck"
)

// The checker passes every push, and every list of a ready node, to package listcheck.
// checkbeat_test.go has the limits for 1.x clients, and checkgrpc_test.go those for 2.x clients. R1 and
// R2 are suspended during random message loss and an overlap, which can look like any partition.

const pollInterval = 500 * time.Millisecond

// checker compares what nodes list with what clients asked for. The world's model lock guards it.
type checker struct {
	w           *world
	keys        []naming.Key
	clients     map[naming.Key][]*client
	grpcClients map[naming.Key][]*grpcClient
	grpcCount   int
	memories    map[*node]*memory
	rules       *regexp.Regexp
	violators   map[string]map[string]bool // by rule, then client
	checks      atomic.Int64
}

// memory is what a node has listed since it last became ready.
type memory struct {
	beating map[*client]*beatMemory
	grpc    map[*grpcClient]*listcheck.Memory
}

// sighting is one list or push.
type sighting struct {
	node   *node
	key    naming.Key
	view   *naming.View // nil if the node does not know the service
	how    string
	now    time.Time
	faults disturbances
	lossy  bool
}

func newChecker(w *world, clients []*client) *checker {
	k := &checker{
		w: w, clients: map[naming.Key][]*client{}, grpcClients: map[naming.Key][]*grpcClient{}, memories: map[*node]*memory{},
		rules: regexp.MustCompile(*simRules), violators: map[string]map[string]bool{},
	}
	for _, c := range clients {
		k.addClient(c)
	}
	w.check = k
	return k
}

func (k *checker) addClient(c *client) {
	k.addKey(c.key)
	k.clients[c.key] = append(k.clients[c.key], c)
}

func (k *checker) addKey(key naming.Key) {
	if len(k.clients[key])+len(k.grpcClients[key]) == 0 {
		k.keys = append(k.keys, key)
	}
}

// addGRPCClient starts a 2.x client that runs until stop is closed.
func (k *checker) addGRPCClient(key naming.Key, stop <-chan struct{}) *grpcClient {
	k.w.model.Lock()
	defer k.w.model.Unlock()
	k.grpcCount++
	i := k.grpcCount
	c := &grpcClient{
		w: k.w, number: i, name: fmt.Sprintf("grpc%d", i), ip: fmt.Sprintf("10.3.0.%d", i), key: key, patience: defaultPatience,
		rand: rand.New(rand.NewPCG(k.w.seed, uint64(2000+i))),
	}
	k.addKey(key)
	k.grpcClients[key] = append(k.grpcClients[key], c)
	k.w.wg.Go(func() { c.run(stop) })
	return c
}

// run checks periodically until stop is closed.
func (k *checker) run(stop <-chan struct{}) {
	t := time.NewTicker(pollInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			k.checkAll()
		case <-stop:
			k.summarize()
			return
		}
	}
}

func (k *checker) checkAll() {
	k.w.model.Lock()
	defer k.w.model.Unlock()
	for _, n := range k.w.all() {
		if k.memory(n) == nil {
			continue
		}
		for _, key := range k.keys {
			k.checkList(n, key, n.Views.View(key), "lists")
		}
		for _, c := range n.conns {
			k.checkSubscriber(c)
		}
	}
}

// memory returns nil for a node that is not judged, because it is unready, paused or about to resync.
func (k *checker) memory(n *node) *memory {
	if !n.serving() || k.w.net.Paused(n.name) || n.Services.Paused() {
		delete(k.memories, n)
		return nil
	}
	if k.memories[n] == nil {
		k.memories[n] = &memory{map[*client]*beatMemory{}, map[*grpcClient]*listcheck.Memory{}}
	}
	return k.memories[n]
}

// checkList checks a list or a push. The view must have been read under the model lock, so that a
// node's lists are checked in order.
func (k *checker) checkList(n *node, key naming.Key, v *naming.View, how string) {
	m := k.memory(n)
	if m == nil {
		return
	}
	s := &sighting{node: n, key: key, view: v, how: how, now: time.Now(), faults: k.w.disturbances()}
	s.lossy = s.faults.merging(s.now, lossy, starved, overlapping)
	for _, c := range k.clients[key] {
		if m.beating[c] == nil {
			m.beating[c] = &beatMemory{}
		}
		k.checkBeating(s, c, m.beating[c])
	}
	for _, c := range k.grpcClients[key] {
		if m.grpc[c] == nil {
			m.grpc[c] = &listcheck.Memory{}
		}
		k.checkGRPC(s, c, m.grpc[c])
	}
	k.checks.Add(int64(len(k.clients[key]) + len(k.grpcClients[key])))
}

// instant converts a time for package listcheck.
func instant(t time.Time) listcheck.Instant { return t.Sub(never) + listcheck.Never }

// suspect is a client of either kind, for a report.
type suspect interface {
	describe() (name string, history []string)
}

const (
	reportsPerRule = 2 // further violations are only counted
	reportedEvents = 16
	reportedFaults = 5
)

// fail reports a violation, at most once per rule and client.
func (k *checker) fail(s *sighting, c suspect, rule, format string, args ...any) {
	name, history := c.describe()
	if !k.rules.MatchString(rule) || k.violators[rule][name] {
		return
	}
	if k.violators[rule] == nil {
		k.violators[rule] = map[string]bool{}
	}
	k.violators[rule][name] = true
	text := fmt.Sprintf("%s: %s in %s, as %s %s: %s", rule, name, s.key.Name, s.node.name, s.how, fmt.Sprintf(format, args...))
	k.w.trace("VIOLATION %s", text)
	if len(k.violators[rule]) > reportsPerRule {
		return
	}
	lines := []string{text, "client:"}
	lines = append(lines, history[max(0, len(history)-reportedEvents):]...)
	lines = append(lines, "faults:")
	for _, d := range s.faults[max(0, len(s.faults)-reportedFaults):] {
		lines = append(lines, fmt.Sprintf("%10.3f %s %s for %v", k.w.seconds(d.from), d.kind, d.node, earliest(d.to, s.now).Sub(d.from)))
	}
	lines = append(lines, "nodes:")
	for _, n := range k.w.all() {
		lines = append(lines, fmt.Sprintf("  %s (ready: %v, owner: %s) %s", n.name, n.serving(), n.Services.Owner(s.key), render(n.Views.View(s.key))))
	}
	k.w.t.Errorf("%.3f s: %s", k.w.seconds(s.now), strings.Join(lines, "\n"))
}

func (k *checker) summarize() {
	k.w.model.Lock()
	defer k.w.model.Unlock()
	counts := map[string]int{}
	for rule, clients := range k.violators {
		counts[rule] = len(clients)
	}
	if len(counts) > 0 {
		k.w.t.Logf("clients with violations, by rule: %v", counts)
	}
}

// listed returns the instances that consumers get.
func listed(v *naming.View) []*naming.Instance {
	if v == nil {
		return nil
	}
	return v.Select(nil, false).Instances
}

// render returns what consumers see of a service.
func render(v *naming.View) string {
	var out []string
	for _, in := range listed(v) {
		text := in.IP
		if generation, ok := in.Metadata.Get(generationKey); ok {
			text += fmt.Sprintf(":%v=g%s", endpointOf(in), generation)
		}
		if !in.Healthy {
			text += "(unhealthy)"
		}
		out = append(out, text)
	}
	return fmt.Sprint(out)
}
