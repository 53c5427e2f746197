package nacostest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// A persistent instance is one record of its address, whoever registers it, and there after a restart. From 2.0 on the address counts as a
// client, and from 2.2 on the server tells at once when that has last changed, while lists are late.

// clientOf names the client that 2.x makes of an address.
func clientOf(in Instance) string { return fmt.Sprintf("%s:%d#%t", in.IP, in.Port, in.Ephemeral) }

// Keep registers a persistent instance, as an application does.
func (n *Nacos) Keep(s Service, in Instance) { n.keep(s, in, []Instance{in}) }

// Drop deregisters it.
func (n *Nacos) Drop(s Service, in Instance) { n.keep(s, in, nil) }

func (n *Nacos) keep(s Service, in Instance, all []Instance) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case !n.beats():
		n.put(clientOf(in), s, all)
	case len(all) > 0:
		n.write(s, in, "")
	default:
		delete(n.records[s], in.IP)
		n.change(s)
	}
}

// Persistent returns the record of a persistent instance; nil: there is none.
func (n *Nacos) Persistent(s Service, in Instance) *Instance {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, held := range n.now(s) {
		if held.IP == in.IP && !held.Ephemeral {
			return &held
		}
	}
	return nil
}

// exists reports whether anything was ever registered in a service.
func (n *Nacos) exists(s Service) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, is := n.listed[s]
	return is
}

// takes reports whether an instance may be registered in a service. In 2.x one has either persistent instances or ephemeral ones. mu is held.
func (n *Nacos) takes(s Service, in Instance) bool {
	return !slices.ContainsFunc(n.now(s), func(other Instance) bool { return other.Ephemeral != in.Ephemeral })
}

// checked is how long after a registration the server has found out the health of a persistent instance. That counts as a change.
const checked = 2 * time.Second

func (n *Nacos) check(client string) {
	time.AfterFunc(checked, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if _, is := n.changes[client]; is {
			n.changes[client] = clock()
		}
	})
}

// forget leaves what outlives a restart. mu is held.
func (n *Nacos) forget() {
	before, held := n.publishes, n.records
	n.publishes, n.records = map[string]map[Service][]Instance{}, map[Service]map[string]*record{}
	for client, its := range before {
		if strings.HasSuffix(client, "#false") {
			for s, all := range its {
				n.put(client, s, all)
			}
		}
	}
	for s, its := range held {
		maps.DeleteFunc(its, func(_ string, r *record) bool { return r.Ephemeral })
		if n.records[s] = its; len(its) > 0 {
			n.change(s)
		}
	}
}

func (n *Nacos) routePersistent(mux *http.ServeMux) {
	write := func(w http.ResponseWriter, v any) {
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(v)
	}
	client := func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		at, is := n.changes[r.FormValue("clientId")]
		if !is || n.Version < "2.2" {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		write(w, map[string]any{"code": 0, "data": map[string]int64{"lastUpdatedTime": at.UnixNano()}})
	}
	of := func(s Service, cluster string) []Instance {
		n.mu.Lock()
		defer n.mu.Unlock()
		all := []Instance{}
		for _, in := range n.listed[s] {
			if in.Cluster == cluster {
				all = append(all, in)
			}
		}
		return all
	}
	if n.is3() {
		mux.HandleFunc("/nacos/v3/admin/ns/client", client)
		mux.HandleFunc("/nacos/v3/admin/ns/instance/list", func(w http.ResponseWriter, r *http.Request) {
			s := Service{r.FormValue("namespaceId"), r.FormValue("groupName"), r.FormValue("serviceName")}
			if !n.exists(s) {
				w.WriteHeader(http.StatusNotFound)
				write(w, map[string]any{"code": 30000, "message": "server error", "data": "service " + s.Name + " is not found!"})
				return
			}
			write(w, map[string]any{"code": 0, "data": of(s, r.FormValue("clusterName"))})
		})
		return
	}
	mux.HandleFunc("/nacos/v2/ns/client", client)
	mux.HandleFunc("/nacos/v1/ns/catalog/instances", func(w http.ResponseWriter, r *http.Request) {
		s, in := instanceOf(r)
		all := of(s, in.Cluster)
		write(w, map[string]any{"count": len(all), "list": all})
	})
}
