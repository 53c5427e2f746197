package outage

import (
	"path"
	"regexp"
	"strings"
	"sync"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
	"nactor/internal/sys/wake"
)

// The methods in this file are called on the paths of requests. They do not block, and leave the
// work to the next round.

// maxQueued limits the changes, and the distinct queries, between two rounds.
const maxQueued = 50_000

// inbox holds what has happened since the last round.
type inbox struct {
	batch int // the changes from which a round should not wait: their losses would outgrow the limit
	due   wake.Signal

	mu      sync.Mutex
	changes []func(now time.Time)
	causes  []func(now time.Time) // applied last, because an event can precede the change of the replica
	queries map[query]struct{}
	marked  []naming.Key // changed in the replica; may have duplicates
}

type query struct {
	service uint64 // a hash, because clients can ask for any name
	client
}

type client struct {
	Consumer
	connection string // "" over HTTP
}

func (in *inbox) add(queue *[]func(time.Time), f func(now time.Time)) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(*queue) < maxQueued {
		*queue = append(*queue, f)
	}
	if len(*queue) == in.batch {
		in.due.Send()
	}
}

func (in *inbox) mark(key naming.Key) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.marked) < maxQueued {
		in.marked = append(in.marked, key)
	}
}

func (in *inbox) takeMarked() []naming.Key {
	in.mu.Lock()
	defer in.mu.Unlock()
	marked := in.marked
	in.marked = nil
	return marked
}

// take removes the changes and the queries. It returns the queries by the hash of their service.
func (in *inbox) take() (changes []func(time.Time), queries map[uint64][]client) {
	in.mu.Lock()
	changes, causes, set := in.changes, in.causes, in.queries
	in.changes, in.causes, in.queries = nil, nil, nil
	in.mu.Unlock()
	queries = map[uint64][]client{}
	for q := range set {
		queries[q.service] = append(queries[q.service], q.client)
	}
	return append(changes, causes...), queries
}

// Asked notes a query for a service that is unknown or [naming.View.Unavailable]. connection is ""
// over HTTP. t may be nil.
func (t *Tracker) Asked(key naming.Key, c Consumer, connection string) {
	if t == nil {
		return
	}
	c.IP, c.App = ipaddr.Canonical(c.IP), appName(c.App)
	in := &t.inbox
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.queries == nil {
		in.queries = map[query]struct{}{}
	}
	if len(in.queries) < maxQueued {
		in.queries[query{key.Hash(), client{c, connection}}] = struct{}{}
	}
}

// Unavailable takes a change of a service, or of its subscribers, before or after which it has no
// available instance. Either view may be nil.
func (t *Tracker) Unavailable(key naming.Key, before, after *naming.View) {
	t.inbox.mark(key)
	t.notify(key)
	if after != nil && !after.Unavailable {
		return
	}
	at := time.Now().UTC()
	wasAvailable, wasEmpty := before != nil && !before.Unavailable, before == nil || len(before.Instances) == 0
	switch {
	case wasAvailable && t.cfg.Ready(): // a node that catches up sees old losses
		t.inbox.add(&t.inbox.changes, func(now time.Time) { t.begin(key, at, now).addInstances(before) })
	case (wasAvailable || wasEmpty) && after != nil && len(after.Instances) > 0: // such as unhealthy ones that a node loads
		t.inbox.add(&t.inbox.changes, func(now time.Time) {
			if t.losses[key] == nil {
				t.begin(key, at, now)
			}
			t.losses[key].addInstances(after)
			t.dirty.add(key)
		})
	}
}

// Observe takes an event of this node.
func (t *Tracker) Observe(e events.Event) {
	switch e.Kind {
	case events.InstanceRemoved, events.InstanceUnhealthy, events.InstanceOffline, events.InstanceChanged, events.AdminChange:
		t.observe(new(e)) // a copy, so that no other event goes to the heap
	}
}

func (t *Tracker) observe(e *events.Event) {
	key := naming.Key{Namespace: e.Namespace, Group: e.Group, Name: e.Service}
	weightless := e.Weight != nil && *e.Weight == 0
	switch {
	case e.Op == "service.remove":
		t.queueDeletion(key, e.Time)
		return
	case e.Kind == events.AdminChange, e.Kind == events.InstanceChanged && !weightless:
		return
	}
	t.gone.add(key.Hash(), e.IP, maxHosts)
	if e.Availability != events.Lost && !weightless {
		return
	}
	t.inbox.add(&t.inbox.causes, func(now time.Time) {
		l := t.losses[key]
		if l == nil { // the round drops it if another instance has a weight
			l = t.begin(key, e.Time, now)
		}
		l.explain(e, t.gone.appendTo(nil, key.Hash()), now)
		t.dirty.add(key)
	})
}

func (t *Tracker) queueDeletion(key naming.Key, at time.Time) {
	t.inbox.add(&t.inbox.changes, func(now time.Time) {
		if l := t.losses[key]; l != nil {
			l.end(at, now)
			t.dirty.add(key)
		}
	})
}

// ConfigChanged takes a change of a config, and this node's listeners that get it. They have to be
// noted now: a process that the change kills is no listener by the time of the loss.
func (t *Tracker) ConfigChanged(c events.Change, listeners []events.Subscriber) {
	change := &ConfigChange{
		Resource: c.Resource, Time: time.Now().UTC().Truncate(time.Microsecond), MD5: c.MD5, PreviousMD5: c.PreviousMD5, Gray: c.Gray,
	}
	for _, l := range listeners {
		t.heard.add(l.String(), change, maxHeard)
	}
	// Spring Cloud names a config after its application, which may read it only at startup.
	name := strings.TrimSuffix(c.DataID, path.Ext(c.DataID))
	for _, name := range []string{c.DataID, name, profile.ReplaceAllString(name, "")} {
		t.named.add(nameHash(c.Namespace, name), change, maxConfigs)
	}
}

// maxHeard limits the changes that are kept for one host, which can run several applications.
const maxHeard = 50

// profile matches the usual Spring profiles. Any other suffix may be that of another service.
var profile = regexp.MustCompile(`-(prod|production|prd|pro|pre|staging|stage|uat|sit|qa|test|dev|local)$`)

func nameHash(namespace, name string) uint64 { return naming.Hash(namespace, "@@", name) }

// changesBefore returns the config changes that this node relates to a loss.
func (t *Tracker) changesBefore(l *loss) (list []ConfigChange) {
	found := t.named.appendTo(nil, nameHash(l.Service.Namespace, l.Service.Name))
	for _, host := range l.Hosts {
		found = t.heard.appendTo(found, host)
	}
	listed := map[*ConfigChange]bool{}
	for _, c := range found {
		if age := l.seen.Sub(c.Time); age >= 0 && age <= changeWindow && !listed[c] {
			list, listed[c] = append(list, *c), true
		}
	}
	return list
}
