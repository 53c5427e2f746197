package copies

import (
	"context"
	"errors"

	"nactor/internal/naming"
)

// HTTP wraps the registry of the HTTP API. No SDK repeats a persistent registration over HTTP, so the
// values of such a registration are deliberate, and it is left alone.
func (a *Adopter) HTTP(next naming.Registry) naming.Registry { return a.wrap(next, true) }

// GRPC wraps the registry of the gRPC API, which has the persistent registrations.
func (a *Adopter) GRPC(next naming.Registry) naming.Registry { return a.wrap(next, false) }

func (a *Adopter) wrap(next naming.Registry, ephemeral bool) naming.Registry {
	if a == nil {
		return next
	}
	return registry{a, next, ephemeral}
}

type registry struct {
	adopter   *Adopter
	next      naming.Registry
	ephemeral bool // the kind of instance that it adopts
}

func (r registry) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	source := r.adopter.source
	if source.migration(key) == "" {
		return r.next.Do(ctx, key, cmd)
	}
	switch c := cmd.(type) {
	case naming.Register:
		return r.register(ctx, key, cmd, c.Instance)
	case naming.Beat:
		return source.beat(ctx, r, key, c)
	case naming.Deregister:
		if c.Ephemeral {
			defer source.deregistered(ctx, target{key, c.Addr})
		}
	}
	return r.next.Do(ctx, key, cmd)
}

// register executes a command that registers an instance, which may be nil.
func (r registry) register(ctx context.Context, key naming.Key, cmd naming.Command, in *naming.Instance) (result naming.Result, err error) {
	if in == nil || in.Ephemeral != r.ephemeral {
		return r.next.Do(ctx, key, cmd)
	}
	err = r.adopter.adopt(ctx, key, []*naming.Instance{in}, r.ephemeral, func() (err error) {
		result, err = r.next.Do(ctx, key, cmd)
		return err
	})
	return result, err
}

func withHeartbeats(in *naming.Instance) *naming.Instance {
	return &naming.Instance{
		ID: in.ID, IP: in.IP, Port: in.Port, Cluster: in.Cluster, Weight: in.Weight, Enabled: in.Enabled, Metadata: in.Metadata,
		Healthy: true, Ephemeral: true, Precedence: naming.ByHeartbeat,
	}
}

// Connections wraps the connections of 2.x clients.
func (a *Adopter) Connections(next naming.Connections) naming.Connections {
	if a == nil {
		return next
	}
	return connections{a, next}
}

type connections struct {
	adopter *Adopter
	next    naming.Connections
}

func (c connections) Connect(info naming.ConnectionInfo) naming.Connection {
	conn := connection{Connection: c.next.Connect(info), adopter: c.adopter}
	if info.StaleRedo {
		conn.redo = newRedoGuard(info.Reset)
	}
	return conn
}

type connection struct {
	naming.Connection
	adopter *Adopter
	redo    *redoGuard // may be nil
}

var errStaleRedo = errors.New("stale redo")

func (c connection) Publish(ctx context.Context, key naming.Key, instances []*naming.Instance) error {
	err := c.adopter.adopt(ctx, key, instances, true, func() error {
		// A change can overtake a redo that waits for its overrides, so the guard decides only after that wait.
		if !c.redo.admit(key, instances, func() []*naming.Instance { return c.adopter.source.earlier(key, instances) }) {
			return errStaleRedo
		}
		return c.Connection.Publish(ctx, key, instances)
	})
	if errors.Is(err, errStaleRedo) {
		return nil
	}
	if err != nil {
		c.redo.forget(key)
	}
	return err
}

func (c connection) Subscribe(key naming.Key, clusters string) {
	c.redo.postpone()
	c.Connection.Subscribe(key, clusters)
}

func (c connection) Withdraw(ctx context.Context, key naming.Key, named *naming.Addr) error {
	c.redo.forget(key)
	if named != nil && c.adopter.source.migration(key) != "" {
		defer c.adopter.source.deregistered(ctx, target{key, *named})
	}
	return c.Connection.Withdraw(ctx, key, named)
}
