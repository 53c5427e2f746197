package nacos

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/sys/wake"
)

// maxConns limits the connections to a server that accepts only one instance of a service per
// connection.
const maxConns = 500

// grpcPublisher registers instances on Nacos 2.x and later over gRPC.
type grpcPublisher struct {
	server      *Server
	onState     func(error)
	parkedUntil time.Time // until then, parked copies may exist on the server

	mu    sync.Mutex
	ctx   context.Context // bounds the publisher's lifetime
	wg    sync.WaitGroup
	conns []*redoConn[[]*naming.Instance]
	// slots holds the instance that each connection registers for a service. It is used only if the
	// server does not support batch registration.
	slots map[naming.Key][]*naming.Instance
}

// Wait implements [Publisher].
func (p *grpcPublisher) Wait() { p.wg.Wait() }

// Withdraw implements [Publisher]. It does nothing: closing the connections deregisters everything.
func (p *grpcPublisher) Withdraw(context.Context) {}

// Flush waits until a gRPC publisher has sent all changes once.
func Flush(ctx context.Context, publisher Publisher) {
	p, isGRPC := publisher.(*grpcPublisher)
	sending := func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return slices.ContainsFunc(p.conns, (*redoConn[[]*naming.Instance]).sending)
	}
	for isGRPC && sending() && wake.Sleep(ctx, 20*time.Millisecond) == nil {
	}
}

// conn returns the i-th connection, opening it if necessary. mu must be held.
func (p *grpcPublisher) conn(i int) *redoConn[[]*naming.Instance] {
	for len(p.conns) <= i {
		onState := func(error) {}
		if len(p.conns) == 0 {
			onState = p.onState
		}
		rc := newRedoConn(func(ctx context.Context) (*api.Conn, error) { return p.server.dial(ctx, nil) }, p.send, onState)
		p.conns = append(p.conns, rc)
		p.wg.Go(func() { rc.run(p.ctx) })
	}
	return p.conns[i]
}

// Publish implements [Publisher].
func (p *grpcPublisher) Publish(key naming.Key, all []*naming.Instance) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.server.supportsBatch {
		p.conn(0).set(key, all, len(all) == 0)
		return
	}
	before := p.slots[key]
	after := assignSlots(before, all)
	for i := range max(len(before), len(after)) {
		var prev, cur *naming.Instance
		if i < len(before) {
			prev = before[i]
		}
		if i < len(after) {
			cur = after[i]
		}
		switch {
		case i >= maxConns || prev == cur:
		case cur == nil:
			p.conn(i).set(key, nil, true)
		default:
			p.conn(i).set(key, []*naming.Instance{cur}, false)
		}
	}
	if len(after) == 0 {
		delete(p.slots, key)
	} else {
		p.slots[key] = after
	}
}

// assignSlots assigns instances to connections, keeping each on its previous one. Unused slots are
// nil.
func assignSlots(before, all []*naming.Instance) []*naming.Instance {
	after := make([]*naming.Instance, len(before))
	var unassigned []*naming.Instance
next:
	for _, in := range all {
		for i, prev := range before {
			if prev != nil && prev.IP == in.IP && prev.Port == in.Port {
				after[i] = in
				continue next
			}
		}
		unassigned = append(unassigned, in)
	}
	for i := range after {
		if after[i] == nil && len(unassigned) > 0 {
			after[i], unassigned = unassigned[0], unassigned[1:]
		}
	}
	after = append(after, unassigned...)
	for len(after) > 0 && after[len(after)-1] == nil {
		after = after[:len(after)-1]
	}
	return after
}

// placeholder is offline, and overwrites a copy that is about to end. A minute after a single deregistration,
// Nacos deletes the override of its address, even if an application has registered there.
var placeholder = &naming.Instance{IP: "127.0.0.1", Port: 1, Cluster: naming.DefaultCluster, Weight: 1, Ephemeral: true}

// send registers the instances of a service over a connection, and deletes any parked duplicates
// (see parking.go).
func (p *grpcPublisher) send(c *api.Conn, key naming.Key, all []*naming.Instance) error {
	if len(all) == 0 && !p.server.supportsBatch && p.server.options.KeepOverrides {
		if err := p.register(c, key, []*naming.Instance{placeholder}); err != nil {
			return err
		}
	}
	err := p.register(c, key, all)
	if err == nil && time.Now().Before(p.parkedUntil) {
		err = p.server.Unpark(p.ctx, key, all...)
	}
	return err
}

func (p *grpcPublisher) register(c *api.Conn, key naming.Key, all []*naming.Instance) error {
	list := make([]wire.Instance, len(all))
	for i, in := range all {
		list[i] = p.server.instanceOf(key, in)
	}
	switch {
	case len(all) == 0:
		return c.Request("InstanceRequest", struct {
			requestHeader
			Instance wire.Instance `json:"instance"`
		}{newRequestHeader(key, "deregisterInstance"), wire.Instance{Ephemeral: true}}, nil)
	case p.server.supportsBatch:
		return c.Request("BatchInstanceRequest", struct {
			requestHeader
			Instances []wire.Instance `json:"instances"`
		}{newRequestHeader(key, "batchRegisterInstance"), list}, nil)
	}
	return c.Request("InstanceRequest", struct {
		requestHeader
		Instance wire.Instance `json:"instance"`
	}{newRequestHeader(key, "registerInstance"), list[0]}, nil)
}

// Problem implements [Publisher].
func (p *grpcPublisher) Problem() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, rc := range p.conns {
		if err := rc.problem(); err != nil {
			return err
		}
	}
	for key, slots := range p.slots {
		if len(slots) > maxConns {
			return fmt.Errorf("service %s has %d local instances, but Nacos before 2.1.1 accepts only %d per service from a bridge",
				key, len(slots), maxConns)
		}
	}
	return nil
}
