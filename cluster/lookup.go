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
	pids map[activation]*actor.PID
}

// activation names a grain.
type activation struct{ kind, identity string }

// Get implements pacluster.IdentityLookup.
func (l *lookup) Get(ci *pacluster.ClusterIdentity) *actor.PID {
	if h := l.hosts[ci.Kind]; h != nil {
		return h.Lookup(ci.Identity)
	}
	return l.activate(activation{ci.Kind, ci.Identity})
}

// activate returns the activation of an identity, made now if there is none. An activation that
// is there counts also after its identity has been given to another node: it has to finish.
func (l *lookup) activate(key activation) *actor.PID {
	l.mu.Lock()
	defer l.mu.Unlock()
	if props := l.kinds[key.kind]; props != nil && l.pids[key] == nil && l.owned(key.identity) {
		l.pids[key] = l.spawn.SpawnPrefix(props, key.kind+":"+key.identity) // it starts on a goroutine of its own
	}
	return l.pids[key]
}

// RemovePid forgets an activation that turned out to be dead.
func (l *lookup) RemovePid(ci *pacluster.ClusterIdentity, pid *actor.PID) {
	l.forget(activation{ci.Kind, ci.Identity}, pid)
}

// Setup and Shutdown have nothing to do: the lookup is made ready before the start, and
// the actor system stops its actors.
func (l *lookup) Setup(*pacluster.Cluster, []string, bool) {}

// Shutdown is part of the IdentityLookup contract; see Setup.
func (l *lookup) Shutdown() {}

func (l *lookup) forget(key activation, pid *actor.PID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if held := l.pids[key]; held != nil && held.Equal(pid) {
		delete(l.pids, key)
	}
}
