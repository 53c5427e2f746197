package nacos

import (
	"context"
	"encoding/json"
	"maps"
	"strings"
	"sync"

	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// subscriber follows services of a server of 2.x.
type subscriber struct {
	server *Server
	told   Told
	ctx    context.Context
	wg     sync.WaitGroup

	mu sync.Mutex
	// namespaces has a connection for each: what the server pushes does not name it.
	namespaces map[string]*lane[bool]
	newest     map[naming.Key]int64 // when the last list was made, by the server's clock
}

// Wait implements [Watcher].
func (w *subscriber) Wait() { w.wg.Wait() }

// Watch implements [Watcher].
func (w *subscriber) Watch(key naming.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := w.namespaces[key.Namespace]
	if l == nil {
		l = w.open(key.Namespace)
		w.namespaces[key.Namespace] = l
	}
	if !l.has(key) {
		l.set(key, true, false)
	}
}

// Unwatch implements [Watcher].
func (w *subscriber) Unwatch(key naming.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if l := w.namespaces[key.Namespace]; l != nil {
		l.set(key, false, true)
	}
	delete(w.newest, key)
}

func (w *subscriber) open(namespace string) *lane[bool] {
	pushed := func(kind string, body []byte) {
		var push struct{ ServiceInfo serviceInfo }
		if kind == "NotifySubscriberRequest" && json.Unmarshal(body, &push) == nil {
			w.listed(namespace, push.ServiceInfo, true)
		}
	}
	l := newLane(func(ctx context.Context) (*api.Conn, error) { return w.server.dial(ctx, pushed) }, w.subscribe, func(err error) {
		if err == nil {
			w.mu.Lock()
			maps.DeleteFunc(w.newest, func(key naming.Key, _ int64) bool { return key.Namespace == namespace })
			w.mu.Unlock()
			w.told.Connected(namespace)
		} else {
			w.told.Disconnected(namespace, err)
		}
	})
	w.wg.Go(func() { l.run(w.ctx) })
	return l
}

type serviceInfo struct {
	Name, GroupName string
	LastRefTime     int64
	Hosts           []instance
}

// listed takes in a list. Those that are pushed come in order; the answer to a subscription comes after a push at times.
func (w *subscriber) listed(namespace string, info serviceInfo, pushed bool) {
	group, name, ok := strings.Cut(info.Name, "@@")
	if !ok {
		group, name = info.GroupName, info.Name
	}
	key := naming.Key{Namespace: namespace, Group: group, Name: name}
	w.mu.Lock()
	late := !pushed && info.LastRefTime < w.newest[key]
	if !late {
		w.newest[key] = info.LastRefTime
	}
	w.mu.Unlock()
	if late {
		return
	}
	all := make([]*naming.Instance, len(info.Hosts))
	for i := range info.Hosts {
		all[i] = info.Hosts[i].naming()
	}
	w.told.Listed(key, all)
}

func (w *subscriber) subscribe(c *api.Conn, key naming.Key, follow bool) error {
	var answer struct{ ServiceInfo serviceInfo }
	err := c.Request("SubscribeServiceRequest", struct {
		about
		Subscribe bool   `json:"subscribe"`
		Clusters  string `json:"clusters"`
	}{aboutService(key, ""), follow, ""}, &answer)
	if err != nil || !follow {
		return err
	}
	answer.ServiceInfo.Name, answer.ServiceInfo.GroupName = key.Name, key.Group
	w.listed(key.Namespace, answer.ServiceInfo, false)
	return nil
}
