package nacos

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"sync"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// What is registered over a connection goes with it. While the only node here starts again, its copies are therefore registered
// over HTTP, too: there they stay for [Parked] without heartbeats.

// Park implements [Publisher].
func (p *connected) Park(ctx context.Context) {
	var wg sync.WaitGroup
	free := make(chan struct{}, talking)
	p.each(func(key naming.Key, in *naming.Instance) {
		if !in.Healthy || ctx.Err() != nil {
			return
		}
		free <- struct{}{}
		wg.Go(func() {
			defer func() { <-free }()
			_, _ = p.server.Send(ctx, http.MethodPost, "/v1/ns/instance", registration(key, in)) // then it is missing for a moment
		})
	})
	wg.Wait()
}

// each calls f with all that is registered.
func (p *connected) each(f func(naming.Key, *naming.Instance)) {
	p.mu.Lock()
	lanes := p.lanes
	p.mu.Unlock()
	for _, l := range lanes {
		l.mu.Lock()
		all := map[naming.Key][]*naming.Instance{}
		for key, x := range l.facts {
			all[key] = x.Fact
		}
		l.mu.Unlock()
		for key, instances := range all {
			for _, in := range instances {
				f(key, in)
			}
		}
	}
}

// unpark takes back what was parked of a service, now that it is registered over a connection again.
func (s *Server) unpark(ctx context.Context, key naming.Key, all []*naming.Instance) error {
	for _, in := range all {
		if _, err := s.Send(ctx, http.MethodDelete, "/v1/ns/instance", address(key, in)); err != nil {
			return err
		}
	}
	return nil
}

// address returns the parameters that name an instance.
func address(key naming.Key, in *naming.Instance) url.Values {
	return url.Values{"namespaceId": {key.Namespace}, "serviceName": {key.Grouped()}, "ip": {in.IP}, "port": {strconv.Itoa(in.Port)}, "clusterName": {in.Cluster},
		"ephemeral": {strconv.FormatBool(in.Ephemeral)}}
}

// registration returns the parameters that register an instance.
func registration(key naming.Key, in *naming.Instance) url.Values {
	query := address(key, in)
	query.Set("weight", strconv.FormatFloat(in.Weight, 'g', -1, 64))
	query.Set("enabled", strconv.FormatBool(in.Enabled))
	query.Set("healthy", strconv.FormatBool(in.Healthy))
	query.Set("metadata", string(wire.AppendMetadata(nil, in.Metadata)))
	return query
}
