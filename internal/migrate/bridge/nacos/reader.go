package nacos

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"sync"
	"time"

	"nactor/internal/naming"
)

const (
	readEvery = time.Second
	// mostServices is how many services a namespace can have; Nacos gives them all at once.
	mostServices = "100000"
)

// reader follows services of a server of 1.x: one request for each namespace a second has everything.
type reader struct {
	server *Server
	told   Told
	wg     sync.WaitGroup

	mu sync.Mutex
	// namespaces have the services that are followed, and whether a list of each was told.
	namespaces map[string]map[naming.Key]bool
	ctx        context.Context
}

func newReader(ctx context.Context, s *Server, told Told) *reader {
	return &reader{server: s, told: told, ctx: ctx, namespaces: map[string]map[naming.Key]bool{}}
}

// Wait implements [Watcher].
func (r *reader) Wait() { r.wg.Wait() }

// Watch implements [Watcher].
func (r *reader) Watch(key naming.Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	its := r.namespaces[key.Namespace]
	if its == nil {
		its = map[naming.Key]bool{}
		r.namespaces[key.Namespace] = its
		r.wg.Go(func() { r.follow(key.Namespace) })
	}
	if _, known := its[key]; !known {
		its[key] = false
	}
}

// Unwatch implements [Watcher]. The request has all services anyway.
func (r *reader) Unwatch(key naming.Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.namespaces[key.Namespace], key)
}

// lacking adds an empty list for each service that does not exist there, if that is news.
func (r *reader) lacking(namespace string, all map[naming.Key][]*naming.Instance, anew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	its := r.namespaces[namespace]
	for key, told := range its {
		if _, is := all[key]; !is && (anew || !told) {
			all[key] = nil
		}
		its[key] = true
	}
}

// follow reads the services of a namespace again and again.
func (r *reader) follow(namespace string) {
	t := time.NewTicker(readEvery)
	defer t.Stop()
	known := map[naming.Key]bool{}
	up := false
	for {
		all, err := r.server.Instances(r.ctx, namespace)
		switch {
		case r.ctx.Err() != nil:
			return
		case err != nil:
			up = false // it may just have restarted
			r.told.Disconnected(namespace, err)
		default:
			r.lacking(namespace, all, !up)
			if !up {
				up = true
				r.told.Connected(namespace)
			}
			for key := range known {
				if _, ok := all[key]; !ok {
					all[key] = nil
				}
			}
			clear(known)
			for key, list := range all {
				if r.told.Listed(key, list); len(list) > 0 {
					known[key] = true
				}
			}
		}
		select {
		case <-t.C:
		case <-r.ctx.Done():
			return
		}
	}
}

// Instances returns the instances of all services of a namespace.
func (s *Server) Instances(ctx context.Context, namespace string) (map[naming.Key][]*naming.Instance, error) {
	type service struct {
		ServiceName, GroupName string
		ClusterMap             map[string]struct {
			Hosts []struct {
				instance
				Valid bool // Healthy in 3.x
			}
		}
	}
	var list []service
	var page struct{ Data struct{ PageItems []service } }
	path, into := "/v1/ns/catalog/services", any(&list)
	if !naming.ParseNacosVersion(s.Version()).Before(3, 0) {
		path, into = "/v3/admin/ns/service/list", &page
	}
	body, err := s.Get(ctx, path, url.Values{"withInstances": {"true"}, "pageNo": {"1"}, "pageSize": {mostServices}, "namespaceId": {namespace}})
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return nil, fmt.Errorf("read the services of namespace %s: %w", namespace, err)
	}
	list = append(list, page.Data.PageItems...)
	out := make(map[naming.Key][]*naming.Instance, len(list))
	for _, one := range list {
		var all []*naming.Instance
		for cluster, its := range one.ClusterMap {
			for _, host := range its.Hosts {
				host.Cluster, host.Healthy, host.Ephemeral = cluster, host.Valid || host.Healthy, true
				all = append(all, host.naming())
			}
		}
		out[naming.Key{Namespace: namespace, Group: one.GroupName, Name: one.ServiceName}] = all
	}
	return out, nil
}
