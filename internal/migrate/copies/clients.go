package copies

import (
	"context"

	"nactor/internal/naming"
)

// HTTP wraps the registry of the HTTP API. It leaves persistent registrations alone: no SDK repeats
// them over HTTP, so their values are deliberate.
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

func (r registry) Do(ctx context.Context, key naming.Key, cmd naming.Command) (result naming.Result, err error) {
	switch c := cmd.(type) {
	case naming.Register:
		if c.Instance.Ephemeral == r.ephemeral {
			err = r.adopter.adopt(ctx, key, []*naming.Instance{c.Instance}, r.ephemeral, func() (err error) {
				result, err = r.next.Do(ctx, key, cmd)
				return err
			})
			return result, err
		}
	case naming.Beat:
		if listed, _ := r.adopter.find(target{key, c.Addr}, true); len(listed) > 0 && listed[0].Published() {
			// From now on heartbeats keep the copy. This one is reported as unknown, so that an SDK registers.
			_, err = r.next.Do(ctx, key, naming.Register{Instance: withHeartbeats(listed[0].Base())})
			return naming.Result{}, err
		}
	}
	return r.next.Do(ctx, key, cmd)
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
	return connection{c.next.Connect(info), c.adopter}
}

type connection struct {
	naming.Connection
	adopter *Adopter
}

func (c connection) Publish(ctx context.Context, key naming.Key, instances []*naming.Instance) error {
	return c.adopter.adopt(ctx, key, instances, true, func() error { return c.Connection.Publish(ctx, key, instances) })
}
