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

// Instances registered over gRPC disappear with their connection. To survive the restart of a
// standalone node, its copies are "parked": they are also registered over HTTP, where they stay
// healthy for [ParkedHealthy] without heartbeats.

// Park implements [Publisher].
func (p *grpcPublisher) Park(ctx context.Context) {
	var wg sync.WaitGroup
	sem := make(chan struct{}, maxInFlight)
	p.each(func(key naming.Key, in *naming.Instance) {
		if !in.Healthy || ctx.Err() != nil {
			return
		}
		sem <- struct{}{}
		wg.Go(func() {
			defer func() { <-sem }()
			_, _ = p.server.Send(ctx, http.MethodPost, "/v1/ns/instance", registerParams(key, in)) // best effort: on failure it is briefly missing
		})
	})
	wg.Wait()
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

// unpark deletes the parked instances of a service once they are registered over gRPC again.
func (s *Server) unpark(ctx context.Context, key naming.Key, all []*naming.Instance) error {
	for _, in := range all {
		if _, err := s.Send(ctx, http.MethodDelete, "/v1/ns/instance", instanceParams(key, in)); err != nil {
			return err
		}
	}
	return nil
}

// instanceParams returns the query parameters that identify an instance.
func instanceParams(key naming.Key, in *naming.Instance) url.Values {
	return url.Values{"namespaceId": {key.Namespace}, "serviceName": {key.Grouped()}, "ip": {in.IP}, "port": {strconv.Itoa(in.Port)}, "clusterName": {in.Cluster},
		"ephemeral": {strconv.FormatBool(in.Ephemeral)}}
}

// registerParams returns the query parameters that register an instance.
func registerParams(key naming.Key, in *naming.Instance) url.Values {
	query := instanceParams(key, in)
	query.Set("weight", strconv.FormatFloat(in.Weight, 'g', -1, 64))
	query.Set("enabled", strconv.FormatBool(in.Enabled))
	query.Set("healthy", strconv.FormatBool(in.Healthy))
	query.Set("metadata", string(wire.AppendMetadata(nil, in.Metadata)))
	return query
}
