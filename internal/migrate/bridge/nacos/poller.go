package nacos

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"nactor/internal/naming"
)

const pollInterval = time.Second

// poller watches services on Nacos 1.x by polling. Once a second, it fetches all instances of a
// namespace in one request.
type poller struct {
	server   *Server
	listener Listener
	wg       sync.WaitGroup

	mu sync.Mutex
	// namespaces holds the watched services, and whether each has been reported to the listener.
	namespaces map[string]map[naming.Key]bool
	ctx        context.Context
}

func newPoller(ctx context.Context, s *Server, listener Listener) *poller {
	return &poller{server: s, listener: listener, ctx: ctx, namespaces: map[string]map[naming.Key]bool{}}
}

// Wait implements [Watcher].
func (r *poller) Wait() { r.wg.Wait() }

// Watch implements [Watcher].
func (r *poller) Watch(key naming.Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	watched := r.namespaces[key.Namespace]
	if watched == nil {
		watched = map[naming.Key]bool{}
		r.namespaces[key.Namespace] = watched
		r.wg.Go(func() { r.poll(key.Namespace) })
	}
	if _, known := watched[key]; !known {
		watched[key] = false
	}
}

// Unwatch implements [Watcher]. The poll returns all services regardless.
func (r *poller) Unwatch(key naming.Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.namespaces[key.Namespace], key)
}

// addAbsent adds an empty list for each watched service that the remote lacks, unless that has
// already been reported since the last reconnect.
func (r *poller) addAbsent(namespace string, all map[naming.Key][]*naming.Instance, reconnected bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	watched := r.namespaces[namespace]
	for key, reported := range watched {
		if _, ok := all[key]; !ok && (reconnected || !reported) {
			all[key] = nil
		}
		watched[key] = true
	}
}

// poll polls the services of a namespace until the context is done.
func (r *poller) poll(namespace string) {
	t := time.NewTicker(pollInterval)
	defer t.Stop()
	known := map[naming.Key]bool{}
	connected := false
	for {
		all, err := r.server.Instances(r.ctx, namespace)
		switch {
		case r.ctx.Err() != nil:
			return
		case err != nil:
			connected = false // the server may have restarted
			r.listener.Disconnected(namespace, err)
		default:
			r.addAbsent(namespace, all, !connected)
			if !connected {
				connected = true
				r.listener.Connected(namespace)
			}
			for key := range known {
				if _, ok := all[key]; !ok {
					all[key] = nil
				}
			}
			clear(known)
			for key, list := range all {
				r.listener.Listed(key, list)
				if len(list) > 0 {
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

// Instances returns the instances of all services of a namespace. The listing does not say which are
// persistent, so all count as ephemeral.
func (s *Server) Instances(ctx context.Context, namespace string) (map[naming.Key][]*naming.Instance, error) {
	lists, err := s.SyncAPI(s.Version()).NamespaceLists(ctx, namespace)
	if err != nil {
		return nil, err
	}
	out := make(map[naming.Key][]*naming.Instance, len(lists))
	for key, list := range lists {
		if list.Count != len(list.Instances) {
			return nil, fmt.Errorf("list the services of namespace %q: the server has only counted their instances", namespace)
		}
		for _, in := range list.Instances {
			in.Cluster, in.Ephemeral = cmp.Or(in.Cluster, naming.DefaultCluster), true
		}
		out[key] = list.Instances
	}
	return out, nil
}
