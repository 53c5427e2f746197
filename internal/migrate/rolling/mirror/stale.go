package mirror

import (
	"context"
	"slices"
	"sync"
	"time"

	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/sys/wake"
)

// A Java node acknowledges a write before it lists it. So a service stays suspect until it shows the
// writes that this node has forwarded.

const (
	// writeTimeout is how long a write may take to show. It never does if another has overwritten it.
	writeTimeout = time.Minute
	// writeWait is how long after a write a read of the service waits for it to show.
	writeWait = time.Second
	// maxWrites is the number of writes that are remembered per service.
	maxWrites = 64
)

// Written notifies the reconciler that a Java node has acknowledged a write to a service. cmd is nil if
// this node could not parse it.
func (r *Reconciler) Written(key naming.Key, cmd naming.Command) {
	if syncer := r.ActiveSyncer(); syncer != nil {
		r.writes.add(key, cmd)
		syncer.Suspect(key)
	}
}

// FresherNodes returns the Java nodes that should serve a read of a service, or of all services if
// key is zero. There are none unless this node knows its own copy to be stale. It may wait a moment for
// a write that this node has forwarded.
func (r *Reconciler) FresherNodes(key naming.Key) []string {
	syncer := r.ActiveSyncer()
	if !r.Lead().Java || syncer != nil && !r.stale(syncer, key) {
		return nil
	}
	nodes := r.NodesFor(key)
	if syncer != nil && syncer.Listing() { // otherwise a node that fails the probe may hang
		nodes = r.sources(key)
	}
	if syncer != nil && len(nodes) > 0 && r.settledNode(nodes[0]) != nodes[0] && len(distro.InstancesOf(r.Reader.View(key))) > 0 {
		return nil // another node than the owner lacks the latest ephemeral instances
	}
	unshared := slices.ContainsFunc(nodes, func(address string) bool { return r.standInLacks(address, key) })
	for i, address := range nodes {
		nodes[i] = r.settledNode(address)
	}
	return slices.DeleteFunc(slices.Compact(nodes), func(address string) bool {
		lacksService := unshared && !r.listings.has(address, key)
		return address == "" || lacksService
	})
}

// standInLacks reports whether a node that has just joined has a service, and the node that is read
// in its place has not got it.
func (r *Reconciler) standInLacks(address string, key naming.Key) bool {
	return r.listings.has(address, key) && !r.listings.has(r.settledNode(address), key) && !removes(r.writes.of(key))
}

func (r *Reconciler) stale(syncer *Syncer, key naming.Key) bool {
	r.writes.await(key)
	if stale := syncer.Stale(key); stale || key == (naming.Key{}) {
		return stale
	}
	_, presence := syncer.Mirror.Lookup(key)
	return presence == Unread || r.outdated(syncer.Mirror, key) // its owner may be another node
}

// write is a write that a Java node has acknowledged.
type write struct {
	cmd naming.Command
	at  time.Time
}

// removes reports whether the last of the writes removes the service.
func removes(writes []*write) bool {
	if len(writes) == 0 {
		return false
	}
	_, ok := writes[len(writes)-1].cmd.(naming.RemoveService)
	return ok
}

// shows reports whether the mirror has the writes, that is, whether repeating them would change nothing.
func shows(m *Mirror, key naming.Key, writes []*write) bool {
	v, presence := m.Lookup(key)
	if removes(writes) {
		return presence != Present
	}
	rules := naming.DefaultRules()
	env := naming.Env{Now: naming.Instant(time.Now().UnixNano()), Rules: &rules}
	s := fsm.New(naming.V1, key)
	s.Sync(env.Now, v)
	for _, w := range writes {
		switch cmd := w.cmd.(type) {
		case nil:
			return false
		case naming.Register:
			s.Step(env, naming.Register{Instance: new(*cmd.Instance)}) // it takes ownership
		case naming.CreateService:
			if presence != Present {
				return false
			}
		default:
			s.Step(env, cmd)
		}
	}
	return reconcile.Diff(s.View(), v, 0) == 0
}

// pendingWrites are the forwarded writes that the registry does not show yet. The zero value is ready.
type pendingWrites struct {
	mu      sync.Mutex
	byKey   map[naming.Key][]*write // oldest first; the slices are immutable
	removed wake.Broadcast
}

func (p *pendingWrites) add(key naming.Key, cmd naming.Command) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byKey == nil {
		p.byKey = map[naming.Key][]*write{}
	}
	old := p.byKey[key]
	p.byKey[key] = append(slices.Clone(old[max(0, len(old)+1-maxWrites):]), &write{cmd, time.Now()})
}

// of returns the pending writes of a service, and forgets those that have timed out.
func (p *pendingWrites) of(key naming.Key) []*write {
	return p.filter(key, func(w *write) bool { return time.Since(w.at) > writeTimeout })
}

// creates reports whether the pending writes of a service create it, unless it exists.
func (p *pendingWrites) creates(key naming.Key) bool {
	for _, w := range slices.Backward(p.of(key)) {
		switch w.cmd.(type) {
		case naming.Register, naming.CreateService:
			return true
		case naming.RemoveService:
			return false
		}
	}
	return false
}

func (p *pendingWrites) remove(key naming.Key, shown []*write) {
	p.filter(key, func(w *write) bool { return slices.Contains(shown, w) })
	p.removed.Notify()
}

func (p *pendingWrites) filter(key naming.Key, drop func(*write) bool) []*write {
	p.mu.Lock()
	defer p.mu.Unlock()
	writes := slices.DeleteFunc(slices.Clone(p.byKey[key]), drop)
	if len(writes) == 0 {
		delete(p.byKey, key)
	} else {
		p.byKey[key] = writes
	}
	return writes
}

func (p *pendingWrites) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.byKey = nil
}

// await waits until the latest write to a service shows, or is [writeWait] old.
func (p *pendingWrites) await(key naming.Key) {
	writes := p.of(key)
	if len(writes) == 0 {
		return
	}
	last := writes[len(writes)-1]
	ctx, cancel := context.WithDeadline(context.Background(), last.at.Add(writeWait))
	defer cancel()
	_ = p.removed.WaitUntil(ctx, func() bool { return !slices.Contains(p.of(key), last) }) // if not, the service is still suspect
}
