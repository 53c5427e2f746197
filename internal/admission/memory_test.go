package admission

import (
	"net/netip"
	"testing"
	"time"
)

const testLimit = 256 << 20

// node is a controller whose heap a test sets.
type node struct {
	*Controller
	heap   float64 // share of the limit
	peers  []Report
	sent   Report
	lost   map[string]netip.Addr
	cycles uint64
}

func newNode() *node {
	n := &node{}
	n.Controller = New(Options{
		Memory: testLimit, Exchange: func(own Report) []Report { n.sent = own; return n.peers },
		Lost: func() map[string]netip.Addr { return n.lost },
	})
	n.memory.measure = func(bool) (int64, uint64) { return int64(n.heap * testLimit), n.cycles }
	return n
}

// collect simulates a garbage collection, and the ticks after it.
func (n *node) collect(heap float64) {
	n.heap, n.cycles = heap, n.cycles+1
	n.measureMemory(time.Now())
	n.measureMemory(time.Now())
}

func nthAddr(i int) netip.Addr { return netip.AddrFrom4([4]byte{127, 1, byte(i >> 8), byte(i)}) }

// Admissions count at once: the next garbage collection would come too late.
func TestHeaviestIsRejectedFirst(t *testing.T) {
	n := newNode()
	var held []*Holding
	for h, err := n.ConnectClient(heavy, false); err == nil; h, err = n.ConnectClient(heavy, false) {
		held = append(held, h)
	}
	if u := n.Usage(); u < RejectFrom || u > RejectFrom+0.01 {
		t.Errorf("one address is rejected at a usage of %.2f, want %.2f", u, RejectFrom)
	}
	if err := held[0].Subscribe(SubscriptionCost); err != nil {
		t.Errorf("its admitted clients cannot finish their start: %v", err)
	}
	others := 0
	for ; ; others++ {
		if _, err := n.ConnectClient(nthAddr(others), false); err != nil {
			break
		}
	}
	if u := n.Usage(); u < newClients.to || u > newClients.to+0.01 {
		t.Errorf("%d other addresses were admitted, up to a usage of %.2f, want %.2f", others, u, newClients.to)
	}
	if got := n.memory.heaviest(); got[0].Addr != heavy || got[0].Percent < 75 {
		t.Errorf("the heaviest are %v", got)
	}
	for _, h := range held {
		h.Close()
		h.Close()
	}
	n.memory.age(time.Now().Add(2 * creditTime))
	if a := n.memory.accounts[heavy]; a != nil {
		t.Errorf("after closing all, it holds %+v", *a)
	}
	if _, err := n.ConnectClient(heavy, false); err != nil {
		t.Error(err)
	}
}

func TestFullNode(t *testing.T) {
	n := newNode()
	n.lost = map[string]netip.Addr{"1": light}
	n.collect(0.7)
	if _, err := n.ConnectClient(heavy, false); err == nil {
		t.Error("a newcomer is admitted")
	}
	if _, err := n.ConnectClient(heavy, true); err != nil {
		t.Errorf("an operator's limit does not win: %v", err)
	}
	returned, err := n.ConnectClient(light, false)
	if err != nil || returned.Subscribe(SubscriptionCost) != nil {
		t.Errorf("a client cannot return for its listed instances, or subscribe again: %v", err)
	}
	if returned.Publish(1<<20, func() bool { return true }) != nil || returned.Publish(1<<20, func() bool { return false }) == nil {
		t.Error("it must be able to publish what is listed, and only that")
	}
	if returned.Subscribe(smallHolding) == nil {
		t.Error("it may take more than an ordinary client has")
	}
	h, err := n.ConnectHTTP(heavy, false)
	if err != nil || !h.Transient() || h.Subscribe(SubscriptionCost) == nil || n.Register(heavy, 1) == nil || n.Register(heavy, 0) != nil {
		t.Errorf("an HTTP connection must be admitted for one request, which may add nothing: %v", err)
	}
	n.collect(0.9)
	admitted := 1
	for ; admitted < 10*minTransient; admitted++ {
		if _, err := n.ConnectHTTP(light, false); err != nil {
			break
		}
	}
	if _, err := n.ConnectClient(light, false); err == nil || admitted != minTransient {
		t.Errorf("at the limit: %v, and %d HTTP connections; want a rejection and %d", err, admitted, minTransient)
	}
	if !n.TryAcquire(1) || n.TryAcquire(testLimit/5) {
		t.Error("large requests must share only what is left")
	}
}

// Behind a proxy, each long poll may have a new connection.
func TestListenersSurviveTheirConnection(t *testing.T) {
	n := newNode()
	poll := func() error {
		h, err := n.ConnectHTTP(light, false)
		if err != nil {
			return err
		}
		defer h.Close()
		return h.Subscribe(100 * SubscriptionCost)
	}
	for _, heap := range []float64{0.4, 0.7, 0.7} {
		if n.collect(heap); poll() != nil {
			t.Errorf("the poll is rejected at a usage of %.1f", heap)
		}
	}
	if n.memory.age(time.Now().Add(2 * creditTime)); poll() == nil {
		t.Error("it is admitted long after the last one")
	}
}

func TestFullPeerStopsOnlyTheRegistry(t *testing.T) {
	n := newNode()
	if n.collect(0.1); n.Tracking() {
		t.Error("an empty node tracks registrations")
	}
	n.peers = []Report{{Usage: 0.7}}
	n.collect(0.1)
	h, err := n.ConnectClient(light, false)
	if err != nil || h.Subscribe(SubscriptionCost) != nil {
		t.Errorf("a client or its subscription is rejected: %v", err)
	}
	if !n.Tracking() || n.Register(light, 1) == nil {
		t.Error("an instance is admitted")
	}
}

// An idle node would go on rejecting for minutes after its clients have left.
func TestRejectionsForceAMeasurement(t *testing.T) {
	n := newNode()
	n.collect(0.7)
	n.memory.measure = func(collect bool) (int64, uint64) {
		if collect {
			return 0, n.cycles + 1
		}
		return testLimit, n.cycles
	}
	if n.measureMemory(time.Now()); n.Usage() < 0.6 {
		t.Error("it collects at every tick")
	}
	if n.measureMemory(time.Now().Add(time.Minute)); n.Usage() > 0 {
		t.Errorf("the usage is still %.2f", n.Usage())
	}
}

func TestRegistrationsAreForgotten(t *testing.T) {
	n := newNode()
	if err := n.Register(heavy, 1<<20); err != nil {
		t.Fatal(err)
	}
	for now, end := time.Now(), time.Now().Add(12*halfLife); now.Before(end); now = now.Add(ageInterval) {
		n.measureMemory(now)
	}
	if len(n.memory.accounts) > 0 {
		t.Errorf("it still has %v", n.memory.heaviest())
	}
}
