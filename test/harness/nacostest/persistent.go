package nacostest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// A persistent instance is a single record per address, whoever registers it, and survives a
// restart. Since 2.0, Nacos treats the address as a client. Since 2.2 it reports that client's
// modification time immediately, while lists lag.

// clientOf returns the client ID that 2.x derives from an address.
func clientOf(in Instance) string { return fmt.Sprintf("%s:%d#%t", in.IP, in.Port, in.Ephemeral) }

// RegisterPersistent registers a persistent instance, as an application would.
func (n *Nacos) RegisterPersistent(s Service, in Instance) { n.setPersistent(s, in, []Instance{in}) }

// DeregisterPersistent deregisters a persistent instance.
func (n *Nacos) DeregisterPersistent(s Service, in Instance) { n.setPersistent(s, in, nil) }

// overrideKey identifies the instance that an override applies to.
type overrideKey struct {
	Service
	ip string
}

// UpdateInstance sets the weight, state and metadata of an instance, as an operator would.
func (n *Nacos) UpdateInstance(s Service, in Instance) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.is1() {
		n.write(s, in, "")
		return
	}
	n.overrides[overrideKey{s, in.IP}] = in
	n.scheduleList(s)
}

func (n *Nacos) setPersistent(s Service, in Instance, all []Instance) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case !n.is1():
		n.put(clientOf(in), s, all)
	case len(all) > 0:
		n.write(s, in, "")
	default:
		delete(n.records[s], in.IP)
		n.scheduleList(s)
	}
}

// Persistent returns the record of a persistent instance, or nil.
func (n *Nacos) Persistent(s Service, in Instance) *Instance {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, cur := range n.registered(s) {
		if cur.IP == in.IP && !cur.Ephemeral {
			return &cur
		}
	}
	return nil
}

// exists reports whether anything was ever registered in a service.
func (n *Nacos) exists(s Service) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, ok := n.listed[s]
	return ok
}

// accepts reports whether an instance may be registered in a service. In 2.x a service cannot mix
// persistent and ephemeral instances. mu must be held.
func (n *Nacos) accepts(s Service, in Instance) bool {
	return !slices.ContainsFunc(n.registered(s), func(other Instance) bool { return other.Ephemeral != in.Ephemeral })
}

// healthCheckDelay is the time from a persistent instance's registration to its first health check,
// which counts as a modification.
const healthCheckDelay = 2 * time.Second

func (n *Nacos) scheduleHealthCheck(client string) {
	time.AfterFunc(healthCheckDelay, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if _, ok := n.modified[client]; ok {
			n.modified[client] = clock()
		}
	})
}

// dropEphemeral drops everything that does not survive a restart. mu must be held.
func (n *Nacos) dropEphemeral() {
	before, records := n.publishes, n.records
	n.publishes, n.records = map[string]map[Service][]Instance{}, map[Service]map[string]*record{}
	for client, entries := range before {
		if strings.HasSuffix(client, "#false") {
			for s, all := range entries {
				n.put(client, s, all)
			}
		}
	}
	for s, entries := range records {
		maps.DeleteFunc(entries, func(_ string, r *record) bool { return r.Ephemeral })
		if n.records[s] = entries; len(entries) > 0 {
			n.scheduleList(s)
		}
	}
}

func (n *Nacos) routePersistent(mux *http.ServeMux) {
	client := func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		at, ok := n.modified[r.FormValue("clientId")]
		if !ok {
			respond(w, notFound)
			return
		}
		respond(w, map[string]int64{"lastUpdatedTime": at.UnixNano()})
	}
	inCluster := func(s Service, cluster string) []Instance {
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
				respond(w, apiError{http.StatusNotFound, 30000, "service " + s.Group + "@@" + s.Name + " is not found!"})
				return
			}
			respond(w, inCluster(s, r.FormValue("clusterName")))
		})
		return
	}
	if n.Version >= "2.2" {
		mux.HandleFunc("/nacos/v2/ns/client", client)
	}
	mux.HandleFunc("/nacos/v1/ns/catalog/instances", func(w http.ResponseWriter, r *http.Request) {
		s, in := instanceOf(r)
		all := inCluster(s, in.Cluster)
		writeJSON(w, map[string]any{"count": len(all), "list": all})
	})
}
