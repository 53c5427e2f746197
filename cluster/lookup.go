package cluster

import (
	"sync"

	"github.com/asynkron/protoactor-go/actor"
	pacluster "github.com/asynkron/protoactor-go/cluster"
)

// lookup is the IdentityLookup. It activates and finds the grains that this node owns. Commands
// for another node's grains are forwarded to that node, which looks them up itself.
type lookup struct {
	spawn *actor.RootContext
	kinds map[string]*actor.Props
	hosts map[string]Host            // by kind
	owned func(identity string) bool // by this node

	mu   sync.Mutex
	pids map[grainID]*actor.PID
}

// grainID identifies a grain.
type grainID struct{ kind, identity string }

// Get implements pacluster.IdentityLookup.
func (l *lookup) Get(ci *pacluster.ClusterIdentity) *actor.PID {
	if h := l.hosts[ci.Kind]; h != nil {
		return h.Lookup(ci.Identity)
	}
	return l.activate(grainID{ci.Kind, ci.Identity})
}

// activate returns the PID of a grain, spawning it if necessary. An existing activation is returned
// even after its identity has moved to another node, because it has to finish its work.
func (l *lookup) activate(key grainID) *actor.PID {
	l.mu.Lock()
	defer l.mu.Unlock()
	if props := l.kinds[key.kind]; props != nil && l.pids[key] == nil && l.owned(key.identity) {
		l.pids[key] = l.spawn.SpawnPrefix(props, key.kind+":"+key.identity) // the actor starts on its own goroutine
	}
	return l.pids[key]
}

// RemovePid forgets an activation that turned out to be dead.
func (l *lookup) RemovePid(ci *pacluster.ClusterIdentity, pid *actor.PID) {
	l.forget(grainID{ci.Kind, ci.Identity}, pid)
}

// Setup does nothing: the lookup is initialized before the cluster starts.
func (l *lookup) Setup(*pacluster.Cluster, []string, bool) {}

// Shutdown does nothing: the actor system stops the actors.
func (l *lookup) Shutdown() {}

func (l *lookup) forget(key grainID, pid *actor.PID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if current := l.pids[key]; current != nil && current.Equal(pid) {
		delete(l.pids, key)
	}
}
