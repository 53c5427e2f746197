package observer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"nactor/internal/document"
	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// Config is what an observer needs of its node.
type Config struct {
	Logger *slog.Logger
	Self   string          // address of this node, ip:port, as it is listed
	Listed func() []string // the addresses of all nodes, of either make
	Others func() []string // those at which no node of ours is known to be
	Client *distro.Client  // to Java nodes
	HTTP   *http.Client    // to any node

	Store    document.Store
	HasStore func() bool // the store of this node is part of a cluster
	Decides  func() bool // this node leads the store: it decides when the Java nodes have gone
	// New reports whether nobody has ever used this cluster: the Java nodes that it finds lead.
	New func() bool
	// Served reports whether a node of ours is ready, and so has everything that the Java nodes had.
	Served func() bool
	// MayFollow is an error while this cluster cannot follow Java nodes that have come back.
	MayFollow func(context.Context) error
	// Follow is called when this node is to go by another decision. It must return at once.
	Follow func(Lead)

	Registry naming.Registry
	Reader   naming.Reader
	Owns     func(naming.Key) bool // the service lives on this node
}

// Observer is one node's part among Java nodes.
type Observer struct {
	Config
	lead    document.Watched[Lead]
	copies  atomic.Pointer[copying] // of what the Java nodes hold; nil: there are none
	seats   atomic.Pointer[[]Seat]  // nil: nobody has looked yet
	looks   atomic.Uint64           // how often it has looked, and decided
	back    bool                    // a Java node has come while this cluster leads; only Run uses it
	claimed atomic.Bool
	frozen  atomic.Pointer[frozen]
	known   knownConfigs  // only CopyConfigurations uses it
	wake    wake.Signal   // another decision
	turn    chan struct{} // capacity 1: who is reconciling
	editing sync.Mutex    // one at a time changes a list, see Do
	untold  keySet        // lists that the other nodes are to be told
	written keySet        // services to be copied
	removed keySet        // services that may have been removed at a Java node
	seen    uint64        // the version of the decision that [Observer.decide] has seen; only Run uses this and why
	why     string        // the Java nodes that have come back do not lead yet
}

// New returns an observer that goes by what the store of this node says.
func New(cfg Config) (*Observer, error) {
	o := &Observer{Config: cfg, wake: wake.New(), turn: make(chan struct{}, 1), untold: newKeySet(), written: newKeySet(), removed: newKeySet()}
	failed := func(err error) {
		o.Logger.Error("a change in the store is not understood: this node stays as it is", "err", err)
	}
	o.Store.OnDocument(func(name string, value []byte, _ uint64) {
		if name == freezeDocument {
			o.noteFreeze(value)
		}
	})
	return o, document.Follow(o.Store, leadDocument, o.note, failed)
}

// note takes up the newest decision.
func (o *Observer) note(value []byte, version uint64) error {
	next, err := decode(value, version)
	if err != nil || !o.lead.Note(next, version) || !next.Decided() {
		return err
	}
	o.Follow(next)
	o.wake.Send()
	return nil
}

// Lead returns who leads, as far as this node knows.
func (o *Observer) Lead() Lead {
	lead, _ := o.lead.Newest()
	return lead
}

// Seats returns who was found at the listed addresses where no node of ours is. It is nil before
// this node has looked.
func (o *Observer) Seats() []Seat {
	if s := o.seats.Load(); s != nil {
		return *s
	}
	return nil
}

// Java returns the addresses of the Java nodes that answer.
func (o *Observer) Java() []string {
	var out []string
	for _, s := range o.Seats() {
		if s.Kind == Java {
			out = append(out, s.Address)
		}
	}
	return out
}

// Waits tells what this node still lacks before it may own services, "" for nothing. Who leads must
// be known, and where Java nodes do, all that they hold.
func (o *Observer) Waits() string {
	lead := o.Lead()
	switch {
	case !lead.Decided() && o.seats.Load() == nil && o.New():
		return "looking for Java nodes at the listed addresses"
	case !lead.Decided() && len(o.Java()) > 0 && o.New():
		return "waiting for the decision that the Java nodes lead"
	case lead.Java:
		f := o.copied()
		if f == nil {
			return "about to copy what the Java nodes hold"
		}
		if err := f.Mirror.Incomplete(); err != nil {
			return err.Error()
		}
	}
	return ""
}

// How often the listed addresses are looked at, and again when no Java node was found at them.
const (
	lookEvery  = 500 * time.Millisecond
	lookAgain  = 200 * time.Millisecond
	decideTime = 5 * time.Second
)

// Run looks who is there, decides if that is this node's task, and makes the registry what the Java
// nodes hold, until ctx ends.
func (o *Observer) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { o.observe(ctx) })
	gone := 0 // how often in a row no Java node was there
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		seats := o.look(ctx, o.Others())
		if ctx.Err() != nil {
			return
		}
		o.remember(seats)
		if allGone(seats) {
			gone++
		} else {
			gone = 0
		}
		o.decide(ctx, gone)
		o.looks.Add(1)
		pause := lookEvery
		if gone == 1 && o.Lead().Java {
			pause = lookAgain
		}
		timer.Reset(pause)
	}
}

// remember keeps what was found. Of a Java node that does not answer now it keeps what was known.
func (o *Observer) remember(seats []Seat) {
	for i, s := range seats {
		for _, old := range o.Seats() {
			if old.Address != s.Address {
				continue
			}
			o.back = o.back || s.Kind == Java && old.Kind == Refused // one that was silent may have been there all the time
			if s.Kind != old.Kind && (s.Kind == Java || old.Kind == Java) {
				o.Logger.Info("a Java node has come or gone", "address", s.Address, "found", s.Kind, "before", old.Kind)
			}
			if s.Kind == Silent || s.Kind == Refused {
				seats[i].Seen = old.Seen
			}
			if s.Kind == Java && old.Kind == Java {
				seats[i].came = old.came
			}
			if s.Version == "" { // also a Java node that answers forgets its own when its list changes
				seats[i].Version = old.Version
			}
		}
	}
	o.back = o.back && !o.Lead().Java
	before := len(o.Java())
	o.seats.Store(&seats)
	if now := o.Java(); len(now) != before {
		o.wake.Send()
		if lead := o.Lead(); len(now) > 0 && lead.Decided() && !lead.Java {
			o.Logger.Warn("Java nodes are here while this cluster leads: it does not see what their clients write. "+
				"Replace them (nactor upgrade replace), or go back to them (nactor upgrade return)", "nodes", now)
		}
	}
}

// allGone reports whether there is certainly no Java node: a node that does not answer in time may
// still serve clients.
func allGone(seats []Seat) bool {
	for _, s := range seats {
		if s.Kind == Java || s.Kind == Silent {
			return false
		}
	}
	return true
}

// decide decides who leads, on the one node whose task it is.
func (o *Observer) decide(ctx context.Context, gone int) {
	lead := o.Lead()
	var err error
	switch java := o.Java(); {
	case !o.Decides():
		return
	case !lead.Decided() && len(java) > 0 && o.New():
		err = o.put(ctx, lead, Lead{Java: true, Cause: "this cluster begins among the Java nodes " + strings.Join(java, ", ")})
	case len(lead.Awaited) > 0 && !slices.ContainsFunc(o.Seats(), func(s Seat) bool { return slices.Contains(lead.Awaited, s.Address) }):
		err = o.put(ctx, lead, Lead{Cause: "nodes of this cluster have taken the place of the Java nodes"})
	case lead.Java && gone > 1 && o.Served():
		err = o.put(ctx, lead, Lead{Cause: "no Java node is left", Awaited: o.gone()})
	}
	if err != nil {
		o.Logger.Warn("a decision was not written, or may not have been; it is made again if it still has to be", "err", err)
	}
	if o.Lead().version != lead.version {
		return
	}
	if o.seen != lead.version { // what an operator has decided since a Java node has come back counts
		o.seen, o.back = lead.version, o.back && lead.Cause != operator
	}
	java := o.Java()
	back := o.back || slices.ContainsFunc(java, func(address string) bool { return slices.Contains(lead.Awaited, address) })
	if !back || len(java) == 0 || !lead.Decided() || lead.Java {
		o.why = ""
		return
	}
	if err := o.followAgain(ctx, lead, java); err != nil && err.Error() != o.why {
		o.why = err.Error()
		o.Logger.Warn("the Java nodes that have come back do not lead yet; it is tried again", "err", err)
	}
}

// followAgain has Java nodes lead that have come back, such as the last one after a crash: clients use them,
// whatever is decided. An operator who has this cluster lead beside living ones is not overruled.
func (o *Observer) followAgain(ctx context.Context, lead Lead, java []string) error {
	ctx, cancel := context.WithTimeout(ctx, decideTime)
	defer cancel()
	for _, address := range java {
		if err := o.Client.Node(address).Serves(ctx); err != nil {
			return err
		}
	}
	return o.giveLead(ctx, lead, "a Java node has come back")
}

// giveLead has the Java nodes lead, which learn first what this cluster has.
func (o *Observer) giveLead(ctx context.Context, old Lead, cause string) error {
	told, err := o.handOver(ctx)
	if err != nil {
		return err
	}
	if err := o.put(ctx, old, Lead{Java: true, Cause: cause}); err != nil {
		return err
	}
	if err := o.giveLate(ctx, told); err != nil {
		o.Logger.Warn("what clients have changed in the last second may be lost for half a minute", "err", err)
	}
	return nil
}

// giveLate tells the Java nodes what clients have changed here since those were told what there is. What
// clients have changed there meanwhile stays.
func (o *Observer) giveLate(ctx context.Context, told distro.Datums) error {
	now := distro.DatumsOf(o.Reader)
	for key := range told {
		if _, has := now[key]; !has {
			now[key] = nil // its last instance has gone
		}
	}
	maps.DeleteFunc(now, func(key naming.Key, list []distro.Instance) bool {
		return distro.Checksum(list) == distro.Checksum(told[key])
	})
	nodes := o.Java()
	if len(now) == 0 || len(nodes) == 0 {
		return nil
	}
	theirs, err := o.Client.Node(nodes[0]).Datum(ctx, slices.Collect(maps.Keys(now))...)
	if err != nil {
		return err
	}
	for key, list := range now {
		now[key] = distro.Merge(told[key], list, theirs[key])
	}
	return o.give(ctx, now)
}

// give gives the Java nodes lists in place of their own.
func (o *Observer) give(ctx context.Context, lists distro.Datums) error {
	for _, address := range o.Java() {
		if err := o.Client.Node(address).Send(ctx, lists); err != nil {
			return err
		}
	}
	return nil
}

// gone returns where Java nodes were.
func (o *Observer) gone() []string {
	var out []string
	for _, s := range o.Seats() {
		if !s.Seen.IsZero() {
			out = append(out, s.Address)
		}
	}
	return out
}

func (o *Observer) put(ctx context.Context, old, next Lead) error {
	next.DecidedAt = time.Now().UTC().Truncate(time.Millisecond)
	value, err := json.Marshal(next)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, decideTime)
	defer cancel()
	_, err = o.Store.PutDocument(ctx, leadDocument, old.version, value)
	if err != nil {
		return fmt.Errorf("decide who leads: %w", err)
	}
	o.Logger.Info("decided who leads", "java", next.Java, "cause", next.Cause)
	return nil
}

// SetLead has the Java nodes lead, or this cluster, by the word of an operator. Whoever is to lead learns
// first what the others hold. Kind [naming.KindInvalid]: there are no Java nodes.
func (o *Observer) SetLead(ctx context.Context, java bool) error {
	lead := o.Lead()
	if lead.Java == java && len(lead.Awaited) == 0 {
		return nil
	}
	if java {
		return o.giveLead(ctx, lead, operator)
	}
	if err := o.takeOver(ctx); err != nil { // they may be beyond help
		o.Logger.Warn("this cluster leads from now on, and may lack what the Java nodes were told last", "err", err)
	}
	err := o.put(ctx, lead, Lead{Cause: operator})
	if err != nil && o.Lead().version > lead.version { // it was just decided otherwise, such as that no Java node is left
		return o.SetLead(ctx, java)
	}
	return err
}

// takeOver copies once more what the Java nodes hold, for all nodes of this cluster.
func (o *Observer) takeOver(ctx context.Context) error {
	f := o.copied()
	if f == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, takeOverTime)
	defer cancel()
	err := f.Load(ctx)
	if errors.Is(err, syscall.ECONNREFUSED) {
		err = nil // they have just stopped
	}
	return errors.Join(err, o.reconcileSome(ctx, f.Mirror, o.all(f.Mirror)))
}

// takeOverTime leaves time for the decision, while clients wait for it.
const takeOverTime = 3 * time.Second

// operator is a cause.
const operator = "an operator has decided"

// handOver makes sure that the Java nodes have everything: what they lack would be deregistered here. It returns
// the ephemeral instances that they were told.
func (o *Observer) handOver(ctx context.Context) (distro.Datums, error) {
	if err := o.MayFollow(ctx); err != nil {
		return nil, err
	}
	nodes, c := o.Java(), o.copies.Load()
	switch {
	case len(nodes) == 0:
		return nil, naming.Invalid("no Java node answers at the listed addresses: start one first")
	case c == nil:
		return nil, naming.Unavailable("a Java node has just started; try again in a moment")
	}
	if err := c.Mirror.Incomplete(); err != nil {
		return nil, naming.Unavailable("looking what the Java nodes have: %w; try again in a moment", err)
	}
	for key := range o.Reader.Services("") {
		lacks := lacking(c.Mirror.View(key), o.Reader.View(key))
		if lacks != "" && o.refresh(ctx, c.Follower, key) { // it may just have been created there
			lacks = lacking(c.Mirror.View(key), o.Reader.View(key))
		}
		if lacks != "" {
			return nil, naming.Unavailable("the Java nodes lack %s of service %s: create it there (nactor upgrade return does), and try again", lacks, key.Grouped())
		}
	}
	if err := o.freeze(ctx, true); err != nil {
		return nil, err
	}
	all, err := o.handOverRest(ctx, c.Mirror)
	if err != nil {
		return nil, errors.Join(err, o.freeze(context.WithoutCancel(ctx), false))
	}
	return all, nil
}

// handOverRest makes sure that the Java nodes have what clients may just have changed, and tells them the ephemeral
// instances.
func (o *Observer) handOverRest(ctx context.Context, m *distro.Mirror) (distro.Datums, error) {
	if err := o.MayFollow(ctx); err != nil {
		return nil, err
	}
	all := distro.DatumsOf(o.Reader)
	for _, key := range m.Services() {
		if v := m.View(key); v != nil && o.Reader.View(key) != nil && all[key] == nil && len(distro.InstancesOf(v)) > 0 {
			all[key] = nil // the last one has gone here
		}
	}
	if err := o.give(ctx, all); err != nil {
		return nil, naming.Unavailable("the Java nodes were not told which instances there are: %w", err)
	}
	return all, nil
}

// lacking returns what the Java nodes do not have of the persistent part of a service, which they
// cannot be sent as they are sent the rest.
func lacking(java, ours *naming.View) string {
	if ours == nil {
		return ""
	}
	if java == nil {
		java = &naming.View{}
	}
	for _, in := range ours.Instances {
		if !in.Ephemeral && find(java, in) == nil {
			return fmt.Sprintf("the persistent instance %s:%d", in.IP, in.Port)
		}
	}
	if ours.Meta != nil && java.Meta == nil && !ours.Meta.Same(&naming.ServiceMeta{Selector: ours.Meta.Selector}) {
		return "the settings"
	}
	return ""
}

// For returns the addresses of the Java nodes that answer, the one first that is responsible for a
// service: it needs not send on what it is sent. For no service in particular the one comes last that has
// come last: it may not have all configurations and persistent services yet.
func (o *Observer) For(key naming.Key) []string {
	nodes := o.Java()
	if key == (naming.Key{}) {
		came := map[string]time.Time{}
		for _, s := range o.Seats() {
			came[s.Address] = s.came
		}
		slices.SortStableFunc(nodes, func(a, b string) int { return came[a].Compare(came[b]) })
		return nodes
	}
	for _, s := range o.Seats() {
		if s.Kind == Java && len(s.Members) > 0 {
			if i := slices.Index(nodes, distro.RingOf(s.Members).Owner(key)); i > 0 {
				nodes[0], nodes[i] = nodes[i], nodes[0]
			}
			break
		}
	}
	return nodes
}

// Written tells that a Java node has carried out a write about a service, or has removed it: it is copied at once, so
// that whoever wrote it finds it here, and that it is not lost with that node.
func (o *Observer) Written(key naming.Key, removed bool) {
	if removed {
		o.removed.add(key)
	} else {
		o.written.add(key)
	}
}

// copiedAtOnce is how many services are copied at a time.
const copiedAtOnce = 8

// copyRetry is the delay before a failed copy is repeated. Nothing else would report a removal.
const copyRetry = time.Second

// copyWritten copies the services that were written to, until ctx ends. Those that were removed are removed here, too:
// of others the persistent instances stay when the Java nodes do not know them; see [Plan].
func (o *Observer) copyWritten(ctx context.Context, f *distro.Follower, written *keySet, removed bool) {
	for {
		select {
		case <-written.wake:
		case <-ctx.Done():
			return
		}
		var wg sync.WaitGroup
		slots := make(chan struct{}, copiedAtOnce)
		keys := written.all()
		written.remove(keys)
		for key := range keys {
			slots <- struct{}{}
			wg.Go(func() {
				defer func() { <-slots }()
				if !o.refresh(ctx, f, key) {
					time.AfterFunc(copyRetry, func() {
						if ctx.Err() == nil {
							written.add(key)
						}
					})
					return
				}
				if !removed || o.copied() != f || f.Mirror.View(key) != nil || o.Reader.View(key) == nil {
					return
				}
				if _, err := o.Registry.Do(ctx, key, naming.RemoveService{}); err != nil {
					o.Logger.Warn("a service that was removed at a Java node is still here", "service", key.Grouped(), "err", err)
				}
			})
		}
		wg.Wait()
	}
}
