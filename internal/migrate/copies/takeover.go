package copies

import (
	"context"
	"errors"
	"slices"
	"sync"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Takeover is the [Adopter] of a bridge that takes over running applications. Its copies are the
// bridge's mirrored and merged instances, which are current when their clients arrive.
type Takeover struct {
	cfg     Config
	bridge  Bridge
	arrived sync.Map // of target; the value is the ID of the bridge
}

// Bridge is what a [Takeover] needs of the bridge. Only ForwardBeat blocks.
type Bridge interface {
	// TakingOver returns the ID of the bridge if it takes a service over, and otherwise "".
	TakingOver(naming.Key) string
	// Claimed reports whether a persistent instance was registered at any node during this bridge.
	Claimed(naming.Key, *naming.Instance) bool
	// Registered returns what applications are known to have registered on the remote at an instance's address,
	// the latest first.
	Registered(naming.Key, *naming.Instance) []*naming.Instance
	// ForwardBeat passes on the heartbeat of a mirrored instance, and reports whether that stays on the remote.
	ForwardBeat(context.Context, naming.Key, *naming.Instance) bool
}

// NewTakeover returns the Takeover of a node.
func NewTakeover(cfg Config, bridge Bridge) *Takeover {
	return &Takeover{cfg: cfg, bridge: bridge}
}

// adopt calls register so that the listed values do not change in between. If it cannot ensure that, it
// fails: the copy stays listed, and the client tries again.
func (o *Takeover) adopt(ctx context.Context, key naming.Key, instances []*naming.Instance, register func() error) error {
	bridge := o.bridge.TakingOver(key)
	if bridge == "" {
		return register()
	}
	addrs := byAddr(instances)
	for addr, registered := range addrs {
		t := target{key, addr}
		by, _ := o.arrived.Load(t)
		claimed := !registered[0].Ephemeral && o.bridge.Claimed(key, registered[0])
		if by == bridge || claimed {
			continue
		}
		err := o.keepEdits(ctx, t, registered)
		if err != nil && errdefs.KindOf(err) != errdefs.KindNotFound { // the copy may have just ended
			return errdefs.Unavailable("keep the operator's edits of the instance from Nacos: %w", err)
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

// keepEdits stores the values of the copies that a first registration lacks.
func (o *Takeover) keepEdits(ctx context.Context, t target, registered []*naming.Instance) error {
	v := o.cfg.Reader.View(t.Key)
	if v == nil {
		return nil
	}
	copied := slices.DeleteFunc(slices.Clone(naming.AtHost(v.Instances, t.IP, t.Port)), func(in *naming.Instance) bool {
		fromApplication := in.Ephemeral && !in.Client.IsMirror()
		return in.Cluster != t.Cluster || in.Ephemeral != registered[0].Ephemeral || fromApplication
	})
	if len(copied) == 0 {
		return nil
	}
	own := o.bridge.Registered(t.Key, copied[0])
	drained := offline(copied) && !offline(registered) && !offlineByItself(copied[0], own)
	if drained && !v.Overrides[t.Addr].SetsEnabled() {
		drain := naming.Patch{Addr: t.Addr, Enabled: new(false)} // no guess, because no registration may end it
		if err := o.cfg.infer(ctx, t, copied[0], drain, []string{string(naming.EnabledField)}); err != nil {
			return err
		}
	}
	return o.cfg.guess(ctx, t, copied, registered, own)
}

// unmirror removes the mirrored instances at an address, which the bridge cannot do once the remote is off.
func (o *Takeover) unmirror(ctx context.Context, t target) {
	if v := o.cfg.Reader.View(t.Key); v != nil {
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
	if r.takeover.bridge.TakingOver(key) == "" {
		return r.next.Do(ctx, key, cmd)
	}
	var registered *naming.Instance
	switch c := cmd.(type) {
	case naming.Register:
		registered = c.Instance
	case naming.Beat:
		if listed := r.takeover.mirrored(target{key, c.Addr}); listed != nil {
			// It stays on the remote while its other connections can still change it there.
			if r.takeover.bridge.ForwardBeat(ctx, key, listed) {
				return naming.Result{Known: true, Interval: naming.BeatInterval(listed.Metadata)}, nil
			}
			if err := r.registerOwn(ctx, key, listed); err != nil {
				return result, err
			}
		}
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

// mirrored returns the listed instance at an address if it is a mirrored one, or nil.
func (o *Takeover) mirrored(t target) *naming.Instance {
	if v := o.cfg.Reader.View(t.Key); v != nil {
		if in := v.FindClient(t.IP, t.Port, true); in != nil && in.Client.IsMirror() && in.Cluster == t.Cluster {
			return in
		}
	}
	return nil
}

// registerOwn repeats, at the first heartbeat, what the application had registered on the remote. Its SDK
// would register less, such as an offline instance as online, and its heartbeats would stall if the remote held that.
func (r takeoverRegistry) registerOwn(ctx context.Context, key naming.Key, listed *naming.Instance) error {
	own := r.takeover.bridge.Registered(key, listed)
	if len(own) == 0 {
		return nil
	}
	in := withHeartbeats(own[0])
	in.ID, in.Cluster = listed.ID, listed.Cluster
	_, err := r.Do(ctx, key, naming.Register{Instance: in})
	return err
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
	conn := takeoverConnection{Connection: c.next.Connect(info), takeover: c.takeover}
	if info.StaleRedo {
		conn.redo = newRedoGuard(info.Reset)
	}
	return conn
}

type takeoverConnection struct {
	naming.Connection
	takeover *Takeover
	redo     *redoGuard // may be nil
}

func (c takeoverConnection) Publish(ctx context.Context, key naming.Key, instances []*naming.Instance) error {
	err := c.takeover.adopt(ctx, key, instances, func() error {
		// Only here, because a change can overtake a redo that waits for its overrides.
		if !c.redo.admit(key, instances, func() []*naming.Instance { return c.takeover.earlier(key, instances) }) {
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

var errStaleRedo = errors.New("stale redo")

// earlier returns what applications have registered at the addresses of instances, there or here, if
// their service is taken over.
func (o *Takeover) earlier(key naming.Key, at []*naming.Instance) (found []*naming.Instance) {
	if o.bridge.TakingOver(key) == "" {
		return nil
	}
	v := o.cfg.Reader.View(key)
	for _, in := range at {
		found = append(found, o.bridge.Registered(key, in)...)
		if v == nil {
			continue
		}
		for _, listed := range naming.AtHost(v.Instances, in.IP, in.Port) {
			found = append(found, listed.Base())
		}
	}
	return found
}

func (c takeoverConnection) Subscribe(key naming.Key, clusters string) {
	c.redo.postpone()
	c.Connection.Subscribe(key, clusters)
}

func (c takeoverConnection) Withdraw(ctx context.Context, key naming.Key, named *naming.Addr) error {
	c.redo.forget(key)
	if named != nil && c.takeover.bridge.TakingOver(key) != "" {
		defer c.takeover.unmirror(ctx, target{key, *named})
	}
	return c.Connection.Withdraw(ctx, key, named)
}
