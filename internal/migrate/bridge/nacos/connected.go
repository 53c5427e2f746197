package nacos

import (
	"context"
	"fmt"
	"sync"
	"time"

	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// maxLanes bounds the connections to a server that takes one instance of a service over each.
const maxLanes = 500

// connected registers instances at a server of 2.x, over connections.
type connected struct {
	server  *Server
	changed func(error)
	parked  time.Time // until then, what is registered may be there over HTTP, too

	mu    sync.Mutex
	ctx   context.Context // of Run
	wg    sync.WaitGroup
	lanes []*lane[[]*naming.Instance]
	// places has who is registered over which lane, where each takes one instance of a service.
	places map[naming.Key][]*naming.Instance
}

// Wait implements [Publisher].
func (p *connected) Wait() { p.wg.Wait() }

// Withdraw implements [Publisher]: all goes with the connections.
func (p *connected) Withdraw(context.Context) {}

// lane returns a lane, and opens it if there is none yet. mu is held.
func (p *connected) lane(i int) *lane[[]*naming.Instance] {
	for len(p.lanes) <= i {
		changed := func(error) {}
		if len(p.lanes) == 0 {
			changed = p.changed
		}
		l := newLane(func(ctx context.Context) (*api.Conn, error) { return p.server.dial(ctx, nil) }, p.say, changed)
		p.lanes = append(p.lanes, l)
		p.wg.Go(func() { l.run(p.ctx) })
	}
	return p.lanes[i]
}

// Publish implements [Publisher].
func (p *connected) Publish(key naming.Key, all []*naming.Instance) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.server.batches {
		p.lane(0).set(key, all, len(all) == 0)
		return
	}
	before := p.places[key]
	after := place(before, all)
	for i := range max(len(before), len(after)) {
		var was, is *naming.Instance
		if i < len(before) {
			was = before[i]
		}
		if i < len(after) {
			is = after[i]
		}
		switch {
		case i >= maxLanes || was == is:
		case is == nil:
			p.lane(i).set(key, nil, true)
		default:
			p.lane(i).set(key, []*naming.Instance{is}, false)
		}
	}
	if len(after) == 0 {
		delete(p.places, key)
	} else {
		p.places[key] = after
	}
}

// place returns all instances, each where it was before; nil where there is none.
func place(before, all []*naming.Instance) []*naming.Instance {
	after := make([]*naming.Instance, len(before))
	var rest []*naming.Instance
next:
	for _, in := range all {
		for i, was := range before {
			if was != nil && was.IP == in.IP && was.Port == in.Port {
				after[i] = in
				continue next
			}
		}
		rest = append(rest, in)
	}
	for i := range after {
		if after[i] == nil && len(rest) > 0 {
			after[i], rest = rest[0], rest[1:]
		}
	}
	after = append(after, rest...)
	for len(after) > 0 && after[len(after)-1] == nil {
		after = after[:len(after)-1]
	}
	return after
}

// say registers the instances of a service over a connection.
func (p *connected) say(c *api.Conn, key naming.Key, all []*naming.Instance) error {
	err := p.register(c, key, all)
	if err == nil && time.Now().Before(p.parked) {
		err = p.server.unpark(p.ctx, key, all)
	}
	return err
}

func (p *connected) register(c *api.Conn, key naming.Key, all []*naming.Instance) error {
	list := make([]instance, len(all))
	for i, in := range all {
		list[i] = p.server.instanceOf(key, in)
	}
	switch {
	case len(all) == 0:
		return c.Request("InstanceRequest", struct {
			about
			Instance instance `json:"instance"`
		}{aboutService(key, "deregisterInstance"), instance{Ephemeral: true}}, nil)
	case p.server.batches:
		return c.Request("BatchInstanceRequest", struct {
			about
			Instances []instance `json:"instances"`
		}{aboutService(key, "batchRegisterInstance"), list}, nil)
	}
	return c.Request("InstanceRequest", struct {
		about
		Instance instance `json:"instance"`
	}{aboutService(key, "registerInstance"), list[0]}, nil)
}

// Problem implements [Publisher].
func (p *connected) Problem() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.lanes {
		if err := l.problem(); err != nil {
			return err
		}
	}
	for key, places := range p.places {
		if len(places) > maxLanes {
			return fmt.Errorf("service %s has %d instances here, and Nacos before 2.1.1 takes only %d of a service from a bridge", key, len(places), maxLanes)
		}
	}
	return nil
}
