package nacos

import (
	"context"
	"net/http"

	"golang.org/x/sync/errgroup"

	"nactor/internal/naming"
)

// Instances registered over gRPC disappear with their connection. To survive the restart of a
// standalone node, its copies are "parked": they are also registered over HTTP, where they stay
// healthy for [ParkedHealthy] without heartbeats.

// Parked has the parked instances of each service.
type Parked map[naming.Key][]*naming.Instance

// Park implements [Publisher].
func (p *grpcPublisher) Park(ctx context.Context) Parked {
	parked := Parked{}
	var writes errgroup.Group
	writes.SetLimit(maxInFlight)
	p.each(func(key naming.Key, in *naming.Instance) {
		if !in.Healthy || ctx.Err() != nil {
			return
		}
		parked[key] = append(parked[key], in)
		writes.Go(func() error { return p.server.API.WriteInstance(ctx, http.MethodPost, key, in) })
	})
	_ = writes.Wait() // after a failure, that instance is only briefly missing
	return parked
}

// each calls f for every registered instance.
func (p *grpcPublisher) each(f func(naming.Key, *naming.Instance)) {
	p.mu.Lock()
	conns := p.conns
	p.mu.Unlock()
	for _, rc := range conns {
		rc.mu.Lock()
		all := map[naming.Key][]*naming.Instance{}
		for key, entry := range rc.entries {
			all[key] = entry.Value
		}
		rc.mu.Unlock()
		for key, instances := range all {
			for _, in := range instances {
				f(key, in)
			}
		}
	}
}

// parkedID identifies a parked instance.
type parkedID struct {
	naming.Key
	naming.Addr
}

// Unpark deletes parked instances of a service.
func (s *Server) Unpark(ctx context.Context, key naming.Key, all ...*naming.Instance) error {
	for _, in := range all {
		if err := s.API.WriteInstance(ctx, http.MethodDelete, key, in); err != nil {
			return err
		}
		s.unparked.Store(parkedID{key, in.Addr()}, true)
	}
	return nil
}

// Unparked reports whether [Server.Unpark] has deleted an instance.
func (s *Server) Unparked(key naming.Key, in *naming.Instance) bool {
	_, done := s.unparked.Load(parkedID{key, in.Addr()})
	return done
}
