package loadtest

import (
	"slices"
	"sync"
	"time"
)

// Instant is a time since a history began.
type Instant = time.Duration

// forever is later than anything in a history.
const forever = Instant(1<<62 - 1)

// History is what clients asked and were told, what readers saw, and what was done to the
// nodes meanwhile. Nodes, services and instances are numbers.
type History struct {
	began   time.Time
	Variety Variety
	stalled func(from, to time.Time) time.Duration // nil: the machine never stalls
	// Java says that the cluster has Java nodes. They take longer to replicate a write and do not
	// read their own writes. While one comes or goes, expiry is paused and a heartbeat may fail.
	Java      bool
	probePort int // of persistent instances; 0: nothing listens, and they become unhealthy

	mu        sync.Mutex
	instances []*Instance
	reads     []read
	notices   []notice
	Troubles  []Trouble
	Absences  []Absence
	wipes     []Instant // all nodes died at once: what is not persistent is gone
}

// NewHistory begins a history now.
func NewHistory() *History {
	measureStalls()
	return &History{began: time.Now(), stalled: Stalled}
}

func (h *History) Now() Instant { return time.Since(h.began) }

// Instance is an address in a service. It may be registered and withdrawn repeatedly, but
// by one client, which does one thing at a time. A config is modeled as the only persistent
// instance of a service from [firstConfig] on: to publish it is to register or edit it.
type Instance struct {
	ID         int
	Service    int
	Persistent bool
	Disabled   bool
	port       int
	// managed: it stays healthy without heartbeats of the load, because an official client or a
	// health check sees to that.
	managed bool

	mu     sync.Mutex
	writes []write
	edits  int // that were asked for
}

// Operation is what a write asks for.
type Operation int

const (
	Register Operation = iota
	beat
	Deregister
	edit
)

func (o Operation) String() string { return [...]string{"register", "beat", "deregister", "edit"}[o] }

// Outcome is what became of a write as far as its client knows.
type Outcome int

const (
	// maybe: no response, or an error; the write may have been applied, or be applied later.
	maybe Outcome = iota
	Acked
	// stranger: a beat's instance is not known to the server; nothing was changed.
	stranger
)

func (o Outcome) String() string { return [...]string{"maybe", "acked", "stranger"}[o] }

// write is one attempt at one node.
type write struct {
	op        Operation
	node      int
	call, ret Instant
	outcome   Outcome
	edit      int // number of edits that its content comes from
}

// read is a list of a service that one node was asked for.
type read struct {
	node, service int
	call, ret     Instant
	err           string // empty: it was answered with 200
	shown         []Shown
}

type Shown struct {
	ID      int // -1: nobody has registered it
	healthy bool
	edit    int  // its content is that of an edit
	torn    bool // it is that of no edit
}

// notice is a violation that a client sees in the response to a write.
type notice struct {
	kind     Kind
	instance int
	at       Instant
	text     string
}

func (h *History) noticed(kind Kind, in *Instance, text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.notices = append(h.notices, notice{kind, in.ID, h.Now(), text})
}

// Trouble is a time in which some nodes do not hear others.
type Trouble struct {
	From, To Instant
	set      Instant // when it had taken effect: cutting takes a while
	// Side tells the side of each node; missing ones are on side 0. Nodes of different sides do
	// not hear each other.
	Side map[int]int
	// Settle is how long after the end a node may need to know what the others know.
	Settle time.Duration
	Asleep bool // a side does not hear because it does not run
}

func (tr *Trouble) parts(a, b int) bool { return tr.Side[a] != tr.Side[b] }

// Absence is a time in which a node need not answer.
type Absence struct {
	Node     int
	From, To Instant
	// sudden: it was killed, and had no time to hand anything over.
	sudden bool
}

// NewInstance makes an instance that has not been registered.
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

func (in *Instance) wrote(w write) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.writes = append(in.writes, w)
}

// record sends a write. It is in the history while in flight, so that a check may run at any time.
func (h *History) record(in *Instance, op Operation, node int, send func() (Outcome, error)) (Outcome, error) {
	in.wrote(write{op: op, node: node, call: h.Now(), ret: forever, edit: in.edits})
	out, err := send()
	if err != nil {
		out = maybe
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	last := len(in.writes) - 1
	in.writes[last].ret, in.writes[last].outcome = h.Now(), out
	if op != beat && Unsent(err) {
		in.writes = in.writes[:last]
	}
	return out, err
}

func (h *History) saw(r read) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reads = append(h.reads, r)
}

// Begin notes that a trouble begins; the function that is returned, that it is over.
func (h *History) Begin(tr Trouble) (over func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := len(h.Troubles)
	tr.From, tr.To = h.Now(), forever
	tr.set = tr.From
	h.Troubles = append(h.Troubles, tr)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.Troubles[i].To = h.Now()
	}
}

// Effective notes that the trouble that began last has taken effect.
func (h *History) Effective() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Troubles[len(h.Troubles)-1].set = h.Now()
}

// Leaves notes that a node need not answer from now on.
func (h *History) Leaves(node int, sudden bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Absences = append(h.Absences, Absence{node, h.Now(), forever, sudden})
}

// Returns notes that a node answers again.
func (h *History) Returns(node int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.Absences {
		if a := &h.Absences[i]; a.Node == node && a.To == forever {
			a.To = h.Now()
		}
	}
}

// Away reports whether a node was absent at some time in an interval.
func (h *History) Away(node int, from, to Instant) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.excused(read{node: node, call: from, ret: to})
}

// Parted reports whether two nodes did not hear each other at some time in an interval.
func (h *History) Parted(a, b int, from, to Instant) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.Troubles, func(tr Trouble) bool { return tr.parts(a, b) && tr.From <= to && tr.To >= from })
}

// Wiped notes that no node lives.
func (h *History) Wiped() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.wipes = append(h.wipes, h.Now())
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

// Edited returns between which edits an instance may be: the last that was acknowledged and
// the last that was asked for.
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

// change gives the instance its next content.
func (in *Instance) change() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.edits++
}
