package sim

import (
	"log/slog"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pacluster "github.com/asynkron/protoactor-go/cluster"
)

// placement hosts one node's grains, like the cluster's identity lookup, in an actor system without
// networking.
type placement struct {
	system *actor.ActorSystem
	spawn  *actor.RootContext
	kinds  map[string]*actor.Props
	owned  func(identity string) bool

	mu     sync.Mutex
	pids   map[string]*actor.PID // by kind and identity
	closed bool
}

func newPlacement(kinds []*pacluster.Kind, owned func(string) bool, log *slog.Logger) *placement {
	p := &placement{owned: owned, kinds: map[string]*actor.Props{}, pids: map[string]*actor.PID{}}
	p.system = actor.NewActorSystemWithConfig(actor.Configure(
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return log }),
	))
	restart := actor.NewOneForOneStrategy(10, 10*time.Second, func(any) actor.Directive { return actor.RestartDirective })
	p.spawn = p.system.Root.Copy().WithGuardian(restart)
	for _, k := range kinds {
		p.kinds[k.Kind] = k.Props
	}
	return p
}

// System implements upgrade.Placement.
func (p *placement) System() *actor.ActorSystem { return p.system }

// Activate implements upgrade.Placement.
func (p *placement) Activate(kind, identity string) *actor.PID {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := kind + "/" + identity
	if pid := p.pids[key]; pid != nil {
		return pid
	}
	if p.closed || !p.owned(identity) {
		return nil
	}
	pid := p.spawn.SpawnPrefix(p.kinds[kind], kind+":"+identity)
	p.pids[key] = pid
	return pid
}

// Retire implements upgrade.Placement.
func (p *placement) Retire(kind, identity string, pid *actor.PID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if key := kind + "/" + identity; pid.Equal(p.pids[key]) {
		delete(p.pids, key)
	}
}

// has reports whether an identity is active on this node.
func (p *placement) has(kind, identity string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pids[kind+"/"+identity] != nil
}

// stop stops all grains.
func (p *placement) stop() {
	p.mu.Lock()
	p.closed = true
	pids := p.pids
	p.pids = map[string]*actor.PID{}
	p.mu.Unlock()
	for _, pid := range pids {
		p.system.Root.Stop(pid)
	}
	p.system.Shutdown()
}
