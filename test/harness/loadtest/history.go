package loadtest

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/test/harness/listcheck"
)

// Instant is the time elapsed since the start of a history.
type Instant = listcheck.Instant

// forever is later than anything in a history.
const forever = listcheck.Never

// History records the clients' writes and reads and the faults injected meanwhile. Nodes, services
// and instances are identified by number.
type History struct {
	began   time.Time
	Variety Variety
	stalled func(from, to time.Time) time.Duration // nil to ignore machine stalls
	// Java says that the cluster has Java nodes. They take longer to replicate a write and do not
	// read their own writes. While one comes or goes, expiry is paused and a heartbeat may fail.
	Java      bool
	probePort int // port of persistent instances; if 0, their health checks fail
	starts    atomic.Pointer[[]*javaStart]

	mu            sync.Mutex
	instances     []*Instance
	reads         []read
	notices       []notice
	NetworkFaults []NetworkFault
	Downtimes     []Downtime
	wipes         []Instant // times when all nodes died, losing ephemeral data
	fullRestarts  []span    // from the end of all nodes, which keep ephemeral data, until they are ready
	allowances    []allowance
	sightings     map[[2]int]sighting // by node and instance
	longestWait   Wait                // since the last check
}

// NewHistory returns an empty history that starts now.
func NewHistory() *History {
	MeasureStalls()
	return &History{began: time.Now(), stalled: Stalled}
}

func (h *History) Now() Instant { return time.Since(h.began) }

// Time returns the time of an instant.
func (h *History) Time(at Instant) time.Time { return h.began.Add(at) }

// Wait is the time from a client's first attempt at a write until a node has acknowledged it.
type Wait struct{ From, To Instant }

// Duration returns the length of the wait.
func (w Wait) Duration() time.Duration { return w.To - w.From }

func (h *History) addWait(w Wait) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if w.Duration() > h.longestWait.Duration() {
		h.longestWait = w
	}
}

// Instance is an address in a service. It may be registered and deregistered repeatedly, but only
// by one client, one request at a time. A config is modeled as the only persistent instance of a
// service numbered [firstConfig] or higher; publishing it is a registration or an edit.
type Instance struct {
	ID         int
	Service    int
	Persistent bool
	Disabled   bool
	port       int
	// managed is true if an official client or a health check keeps the instance healthy, without
	// heartbeats from the load.
	managed bool
	twin    bool // its address is registered in a second cluster too

	mu     sync.Mutex
	writes []write
	edits  int // number of edits requested
}

// Operation is the kind of a write.
type Operation int

const (
	Register Operation = iota
	beat
	Deregister
	edit
)

func (o Operation) String() string { return [...]string{"register", "beat", "deregister", "edit"}[o] }

// Outcome is the result of a write, as far as its client knows.
type Outcome int

const (
	// maybe means an error or no response. The write may have been applied, or may be applied
	// later.
	maybe Outcome = iota
	Acked
	// notFound means that the server did not know a heartbeat's instance and changed nothing.
	notFound
)

func (o Outcome) String() string { return [...]string{"maybe", "acked", "not found"}[o] }

// write is one attempt at one node.
type write struct {
	op        Operation
	node      int
	call, ret Instant
	outcome   Outcome
	edit      int // edit number of the content that it carries
}

// read is one list request to one node.
type read struct {
	node, service int
	source        Source
	call, ret     Instant
	err           string // empty on status 200
	listed        []ListedInstance
}

type ListedInstance struct {
	ID      int // -1 if never registered
	healthy bool
	edit    int  // the edit that its content matches
	torn    bool // its content matches no edit
}

// notice is a violation that a client sees in the response to a write.
type notice struct {
	kind     Kind
	instance int
	at       Instant
	text     string
}

func (h *History) addNotice(kind Kind, in *Instance, text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.notices = append(h.notices, notice{kind, in.ID, h.Now(), text})
}

// NetworkFault is a period in which some nodes cannot reach others.
type NetworkFault struct {
	From, To  Instant
	effective Instant // when it took effect; cutting links takes time
	// Side maps nodes to sides of the partition; the default is side 0.
	Side map[int]int
	// Settle is how long the nodes may take to converge after the fault ends.
	Settle time.Duration
	Paused bool // one side is paused rather than disconnected
}

func (fault *NetworkFault) separates(a, b int) bool { return fault.Side[a] != fault.Side[b] }

type span struct{ from, to Instant }

// Downtime is a period in which a node may be unavailable.
type Downtime struct {
	Node     int
	From, To Instant
	// sudden is true if the node was killed without a handoff.
	sudden bool
}

// NewInstance adds an instance that is not registered yet.
func (h *History) NewInstance(service int, persistent bool) *Instance {
	h.mu.Lock()
	defer h.mu.Unlock()
	id := len(h.instances)
	in := &Instance{ID: id, Service: service, Persistent: persistent, Disabled: h.Variety.disabled(id), port: 8080}
	if persistent && h.probePort != 0 {
		in.port, in.managed = h.probePort, true
	}
	h.instances = append(h.instances, in)
	return in
}

func (h *History) All() []*Instance {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.instances)
}

func (in *Instance) addWrite(w write) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.writes = append(in.writes, w)
}

// lastOutcome returns the recorded outcome of the instance's last write.
func (in *Instance) lastOutcome() Outcome {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.writes[len(in.writes)-1].outcome
}

// record sends a write. It is in the history while in flight, so that a check may run at any time.
func (h *History) record(in *Instance, op Operation, node int, send func() (Outcome, error)) (Outcome, error) {
	in.addWrite(write{op: op, node: node, call: h.Now(), ret: forever, edit: in.edits})
	out, err := send()
	if err != nil {
		out = maybe
	}
	recorded := out
	if out == Acked && h.mayBeOverwritten(in, op) {
		recorded = maybe
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	last := len(in.writes) - 1
	in.writes[last].ret, in.writes[last].outcome = h.Now(), recorded
	if op != beat && Unsent(err) {
		in.writes = in.writes[:last]
	}
	return out, err
}

func (h *History) addRead(r read) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reads = append(h.reads, r)
}

// Begin records the start of a fault and returns a function that records its end.
func (h *History) Begin(fault NetworkFault) (end func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := len(h.NetworkFaults)
	fault.From, fault.To = h.Now(), forever
	fault.effective = fault.From
	h.NetworkFaults = append(h.NetworkFaults, fault)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.NetworkFaults[i].To = h.Now()
	}
}

// Effective records that the latest fault has taken effect.
func (h *History) Effective() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.NetworkFaults[len(h.NetworkFaults)-1].effective = h.Now()
}

// NodeDown records that a node may be unavailable from now on.
func (h *History) NodeDown(node int, sudden bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Downtimes = append(h.Downtimes, Downtime{node, h.Now(), forever, sudden})
}

// NodeUp records that a node is available again.
func (h *History) NodeUp(node int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.Downtimes {
		if a := &h.Downtimes[i]; a.Node == node && a.To == forever {
			a.To = h.Now()
		}
	}
}

// WasDown reports whether a node was down at any time in an interval.
func (h *History) WasDown(node int, from, to Instant) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.excused(read{node: node, call: from, ret: to})
}

// Partitioned reports whether two nodes were partitioned at any time in an interval.
func (h *History) Partitioned(a, b int, from, to Instant) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.NetworkFaults, func(fault NetworkFault) bool { return fault.separates(a, b) && fault.From <= to && fault.To >= from })
}

// AllNodesDown records that no node is running.
func (h *History) AllNodesDown() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.wipes = append(h.wipes, h.Now())
}

// BeginFullRestart records that all nodes are about to end, and will restore their ephemeral instances.
// Call ready once they have.
func (h *History) BeginFullRestart() (ready func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := len(h.fullRestarts)
	h.fullRestarts = append(h.fullRestarts, span{h.Now(), forever})
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.fullRestarts[i].to = h.Now()
	}
}

// acknowledged returns the number of writes that were acknowledged.
func (h *History) acknowledged() (writes int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, in := range h.instances {
		in.mu.Lock()
		for _, w := range in.writes {
			if w.outcome == Acked {
				writes++
			}
		}
		in.mu.Unlock()
	}
	return writes
}

// Edited returns the range of edits that may be visible: from the last acknowledged to the last
// requested.
func (in *Instance) Edited() (least, most int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, w := range in.writes {
		if w.op == edit && w.outcome == Acked {
			least = w.edit
		}
	}
	return least, in.edits
}

// change advances the instance to its next edit.
func (in *Instance) change() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.edits++
}
