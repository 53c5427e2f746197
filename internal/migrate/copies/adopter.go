package copies

import (
	"context"
	"log/slog"
	"sync"

	"nactor/internal/events"
	"nactor/internal/naming"
)

// Adopter gives copies to their clients, as those arrive at a Nactor node. Nacos does not show which values an
// operator has set, so those in which a copy differs from its client's first registration become a
// [naming.Guess]. A nil Adopter does nothing.
type Adopter struct {
	source  source
	arrived sync.Map // of target; the value is the ID of the migration in which its client has arrived
}

// Config configures an [Adopter]. Only a cutover uses Origin, FirstStart and Registered.
type Config struct {
	Logger     *slog.Logger
	Record     func(events.Event)
	Registry   naming.Registry
	Reader     naming.Reader
	Origin     Origin
	FirstStart bool // otherwise nothing is guessed; see [FirstStart]
	Registered Registered
	// AwaitPeers waits, for a limited time, until the other nodes serve this node's durable writes.
	AwaitPeers func(context.Context)
}

type target struct {
	naming.Key
	naming.Addr
}

// source is where an [Adopter]'s copies come from: a cutover (source_cutover.go), or a bridge with
// --take-over (source_bridge.go).
type source interface {
	// migration returns the ID of the migration that may have copies in a service, or "". It does not block.
	migration(naming.Key) string
	// arrive keeps the operator's edits of the copies at an address. If it fails, so does the registration.
	// endCopies is to follow the registration; it is nil if the registration does not count as an arrival.
	arrive(context.Context, arrival) (endCopies func(), err error)
	// beat executes a heartbeat, which may be the first sign of a 1.x client.
	beat(context.Context, registry, naming.Key, naming.Beat) (naming.Result, error)
	// deregistered follows a client's deregistration of an ephemeral instance.
	deregistered(context.Context, target)
	// earlier returns what a redo may still send for the addresses of some instances; see [redoGuard].
	earlier(naming.Key, []*naming.Instance) []*naming.Instance
	// awaitEnd returns once no client can arrive any more.
	awaitEnd(context.Context)
}

// arrival is a registration at one address.
type arrival struct {
	target
	registered []*naming.Instance
	ephemeral  bool
	first      bool // no client has arrived at this address and node during this migration
}

// Run returns when the adoption has ended.
func (a *Adopter) Run(ctx context.Context) {
	if a != nil {
		a.source.awaitEnd(ctx)
		a.arrived.Clear()
	}
}

func (a *Adopter) hasArrived(t target, migration string) bool {
	during, _ := a.arrived.Load(t)
	return during == migration
}

// adopt calls register so that the listed values do not change in between.
func (a *Adopter) adopt(ctx context.Context, key naming.Key, instances []*naming.Instance, ephemeral bool, register func() error) error {
	migration := a.source.migration(key)
	if migration == "" {
		return register()
	}
	ends := map[target]func(){}
	for addr, registered := range byAddr(instances) {
		t := target{key, addr}
		endCopies, err := a.source.arrive(ctx, arrival{t, registered, ephemeral, !a.hasArrived(t, migration)})
		if err != nil {
			return err
		}
		if endCopies != nil {
			ends[t] = endCopies
		}
	}
	if err := register(); err != nil {
		return err
	}
	for t, endCopies := range ends {
		a.arrived.Store(t, migration)
		endCopies()
	}
	return nil
}
