package copies

import (
	"context"
	"slices"
	"sync"

	"nactor/internal/naming"
)

// Takeover is the [Adopter] of a bridge that takes over running applications. Its copies are the
// bridge's mirrored and merged instances, which are current when their clients arrive.
type Takeover struct {
	cfg     Config
	bridge  func(naming.Key) string
	arrived sync.Map // of target; the value is the ID of the bridge
}

// NewTakeover returns a Takeover. bridge returns the ID of the bridge that takes a service over, or "".
func NewTakeover(cfg Config, bridge func(naming.Key) string) *Takeover {
	return &Takeover{cfg: cfg, bridge: bridge}
}

// adopt calls register so that the listed values do not change in between.
func (o *Takeover) adopt(ctx context.Context, key naming.Key, instances []*naming.Instance, register func() error) error {
	bridge := o.bridge(key)
	if bridge == "" {
		return register()
	}
	addrs := byAddr(instances)
	for addr, registered := range addrs {
		if t := (target{key, addr}); !o.hasArrived(t, bridge) {
			o.keepEdits(ctx, t, registered)
		}
	}
	if err := register(); err != nil {
		return err
	}
	for addr := range addrs {
		o.arrived.Store(target{key, addr}, bridge)
		o.unmirror(ctx, target{key, addr})
	}
	return nil
}

func (o *Takeover) hasArrived(t target, bridge string) bool {
	by, _ := o.arrived.Load(t)
	return by == bridge
}

// keepEdits stores the values of the copies that a first registration lacks.
func (o *Takeover) keepEdits(ctx context.Context, t target, registered []*naming.Instance) {
	v := o.cfg.Reader.View(t.Key)
	if v == nil {
		return
	}
	copied := slices.DeleteFunc(slices.Clone(naming.AtHost(v.Instances, t.IP, t.Port)), func(in *naming.Instance) bool {
		return in.Cluster != t.Cluster || in.Ephemeral != registered[0].Ephemeral || in.Ephemeral && !in.Client.IsMirror()
	})
	if len(copied) == 0 {
		return
	}
	drained := offline(copied) && !offline(registered) && !v.Overrides[t.Addr].SetsEnabled()
	if drained && o.cfg.write(ctx, t, naming.Patch{Addr: t.Addr, Enabled: new(false)}) {
		o.cfg.AwaitPeers(ctx)
	}
	o.cfg.guess(ctx, t, copied, registered)
}

// unmirror removes the mirrored instances at an address, which the bridge cannot do once the remote is off.
func (o *Takeover) unmirror(ctx context.Context, t target) {
	if v := o.cfg.Reader.View(t.Key); v != nil && o.bridge(t.Key) != "" {
		for _, in := range naming.AtHost(v.All(), t.IP, t.Port) {
			if in.Client.IsMirror() && in.Ordinal <= 1 {
				_, _ = o.cfg.Registry.Do(ctx, t.Key, naming.Unmirror(in)) // otherwise it ends with the bridge
			}
		}
	}
}

// HTTP wraps the registry of the HTTP API; see [Adopter.HTTP].
func (o *Takeover) HTTP(next naming.Registry) naming.Registry { return takeoverRegistry{o, next, true} }

// GRPC wraps the registry of the gRPC API, which has the persistent registrations.
func (o *Takeover) GRPC(next naming.Registry) naming.Registry {
	return takeoverRegistry{o, next, false}
}

type takeoverRegistry struct {
	takeover  *Takeover
	next      naming.Registry
	ephemeral bool // the kind of instance that it adopts
}

func (r takeoverRegistry) Do(ctx context.Context, key naming.Key, cmd naming.Command) (result naming.Result, err error) {
	if r.takeover.bridge(key) == "" {
		return r.next.Do(ctx, key, cmd)
	}
	var registered *naming.Instance
	switch c := cmd.(type) {
	case naming.Register:
		registered = c.Instance
	case naming.Beat:
		registered = c.Instance
	case naming.Deregister:
		if c.Ephemeral {
			defer r.takeover.unmirror(ctx, target{key, c.Addr})
		}
	}
	if registered == nil || registered.Ephemeral != r.ephemeral {
		return r.next.Do(ctx, key, cmd)
	}
	err = r.takeover.adopt(ctx, key, []*naming.Instance{registered}, func() (err error) {
		result, err = r.next.Do(ctx, key, cmd)
		return err
	})
	return result, err
}

// Connections wraps the connections of 2.x clients.
func (o *Takeover) Connections(next naming.Connections) naming.Connections {
	return takeoverConnections{o, next}
}

type takeoverConnections struct {
	takeover *Takeover
	next     naming.Connections
}

func (c takeoverConnections) Connect(info naming.ConnectionInfo) naming.Connection {
	return takeoverConnection{c.next.Connect(info), c.takeover}
}

type takeoverConnection struct {
	naming.Connection
	takeover *Takeover
}

func (c takeoverConnection) Publish(ctx context.Context, key naming.Key, instances []*naming.Instance) error {
	return c.takeover.adopt(ctx, key, instances, func() error { return c.Connection.Publish(ctx, key, instances) })
}

func (c takeoverConnection) Withdraw(ctx context.Context, key naming.Key, named *naming.Addr) error {
	if named != nil {
		defer c.takeover.unmirror(ctx, target{key, *named})
	}
	return c.Connection.Withdraw(ctx, key, named)
}
