package distrotest

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
)

func keyOf(namespace, group, name string) naming.Key {
	k, err := naming.NewKey(namespace, group, name)
	if err != nil {
		return naming.Key{}
	}
	return k
}

func requestKey(r *http.Request) naming.Key {
	return keyOf(r.FormValue("namespaceId"), r.FormValue("groupName"), r.FormValue("serviceName"))
}

// serviceKeys returns the services that the node lists in a namespace, or in all for "", sorted.
func (n *Node) serviceKeys(namespace string) []naming.Key {
	n.mu.Lock()
	keys := slices.AppendSeq(slices.AppendSeq(n.Raft.keys(), maps.Keys(n.files)), maps.Keys(n.services))
	keys = slices.DeleteFunc(keys, func(k naming.Key) bool { return namespace != "" && k.Namespace != namespace || !n.lists(k) })
	n.mu.Unlock()
	slices.SortFunc(keys, naming.Key.Compare)
	return slices.Compact(keys)
}

// lists reports whether the node lists a service, persistent or not. It needs n.mu.
func (n *Node) lists(k naming.Key) bool {
	if _, ephemeral := n.services[k]; ephemeral {
		return true
	}
	_, listed := n.persistent(k)
	return listed
}

// settings returns the settings that the node lists for a service.
func (n *Node) settings(k naming.Key) Settings {
	n.mu.Lock()
	defer n.mu.Unlock()
	s, _ := n.persistent(k)
	return s.Settings
}

// allInstances returns the ephemeral and the persistent instances of a service.
func (n *Node) allInstances(k naming.Key) []distro.Instance {
	n.mu.Lock()
	defer n.mu.Unlock()
	s, _ := n.persistent(k)
	all := slices.Concat(n.services[k], s.Instances)
	for i := range all {
		if healthy, set := n.health[k.String()+"/"+distro.Address(&all[i])]; set {
			all[i].Healthy = healthy
		}
	}
	return all
}

// writeHealth sets the health of an instance on this node only. A real node passes it on with its next
// status report.
func (n *Node) writeHealth(w http.ResponseWriter, r *http.Request) {
	k := requestKey(r)
	if !slices.Contains(n.settings(k).Unchecked, r.FormValue("clusterName")) {
		http.Error(w, "health check is still working, service: "+k.Grouped(), http.StatusBadRequest)
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.health[k.String()+"/"+r.FormValue("ip")+":"+r.FormValue("port")] = r.FormValue("healthy") == "true"
	w.Write([]byte("ok"))
}

// routed forwards a write to the service's owner, or handles it locally if this node is the owner.
func (n *Node) routed(local http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body := bodyOf(r)
		r.Body = io.NopCloser(bytes.NewReader(body))
		k := requestKey(r)
		ring := n.ring()
		if n.responsible(ring, k) {
			local(w, r)
			return
		}
		if fromServer(r) {
			http.Error(w, "receive invalid redirect request from peer "+r.RemoteAddr, http.StatusBadRequest)
			return
		}
		target := url.URL{Scheme: "http", Host: ring.Owner(k), Path: r.URL.Path, RawQuery: r.Form.Encode()}
		req, err := http.NewRequestWithContext(r.Context(), r.Method, target.String(), nil)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		req.Header.Set("User-Agent", "Nacos-Server:"+distro.Version)
		req.Header.Set("Request-Source", n.Address)
		if n.auth != nil {
			req.Header.Set(n.auth.IdentityKey, n.auth.IdentityValue)
		}
		res, err := n.client.HTTP.Do(req)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		defer res.Body.Close()
		w.Header().Set("Content-Type", res.Header.Get("Content-Type"))
		w.WriteHeader(res.StatusCode)
		io.Copy(w, res.Body)
	}
}

func requestInstance(r *http.Request, k naming.Key) distro.Instance {
	in := distro.Instance{
		IP: r.FormValue("ip"), Weight: 1, Healthy: r.FormValue("healthy") != "false", Enabled: r.FormValue("enabled") != "false",
		Ephemeral: r.FormValue("ephemeral") != "false", Cluster: r.FormValue("clusterName"), Service: k.Grouped(),
		Metadata: map[string]string{}, LastBeat: time.Now().UnixMilli(), App: "DEFAULT",
	}
	in.Port, _ = strconv.Atoi(r.FormValue("port"))
	if in.Cluster == "" {
		in.Cluster = naming.DefaultCluster
	}
	if f, err := strconv.ParseFloat(r.FormValue("weight"), 64); err == nil {
		in.Weight = f
	}
	if md, err := naming.ParseMetadata(r.FormValue("metadata")); err == nil {
		in.Metadata = md.Map()
	}
	in.ID = strings.Join([]string{in.IP, strconv.Itoa(in.Port), in.Cluster, in.Service}, "#")
	return in
}

func with(list []distro.Instance, in distro.Instance) []distro.Instance {
	return append(without(list, in), in)
}

func without(list []distro.Instance, in distro.Instance) []distro.Instance {
	return slices.DeleteFunc(slices.Clone(list), func(old distro.Instance) bool {
		return old.IP == in.IP && old.Port == in.Port && old.Cluster == in.Cluster
	})
}

func (n *Node) writeInstance(w http.ResponseWriter, r *http.Request) {
	k := requestKey(r)
	in := requestInstance(r, k)
	change := with
	if r.Method == http.MethodDelete {
		change = without
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !in.Ephemeral {
		if !n.checkPersistent(w) {
			return
		}
		known := n.has(k)
		if !known && r.Method != http.MethodDelete {
			n.writeSettings(k, func(*Settings) {})
		}
		if known || r.Method != http.MethodDelete {
			n.writeInstances(k, func(list []distro.Instance) []distro.Instance { return change(list, in) })
		}
		w.Write([]byte("ok"))
		return
	}
	n.services[k] = change(n.services[k], in)
	n.dirty[k] = struct{}{}
	w.Write([]byte("ok"))
}

// checkPersistent rejects a persistent write unless the node uses its raft group. It needs n.mu.
func (n *Node) checkPersistent(w http.ResponseWriter) bool {
	if !n.persistentReady {
		http.Error(w, "caused: old raft protocol already stop;", http.StatusInternalServerError)
	}
	return n.persistentReady
}

func (n *Node) beat(w http.ResponseWriter, r *http.Request) {
	k := requestKey(r)
	in := requestInstance(r, k)
	var full struct {
		IP, Cluster string
		Port        int
		Metadata    map[string]string
	}
	isFull := json.Unmarshal([]byte(r.FormValue("beat")), &full) == nil
	if isFull {
		in.IP, in.Port, in.Metadata = full.IP, full.Port, full.Metadata
		if full.Cluster != "" {
			in.Cluster = full.Cluster
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	code := 10200
	switch old := find(n.services[k], &in); {
	case old != nil:
		old.LastBeat, old.Healthy = time.Now().UnixMilli(), true
	case isFull:
		n.services[k] = with(n.services[k], in)
		n.dirty[k] = struct{}{}
	default:
		code = 20404
	}
	writeJSON(w, map[string]any{"clientBeatInterval": 5000, "code": code, "lightBeatEnabled": true})
}

func (n *Node) list(w http.ResponseWriter, r *http.Request) {
	k := requestKey(r)
	hosts := []distro.Instance{}
	for _, in := range n.allInstances(k) {
		if in.Enabled && (in.Healthy || r.FormValue("healthyOnly") != "true") {
			hosts = append(hosts, in)
		}
	}
	writeJSON(w, map[string]any{"name": k.Grouped(), "dom": k.Name, "clusters": "", "cacheMillis": 3000, "hosts": hosts, "lastRefTime": time.Now().UnixMilli()})
}

func (n *Node) writeService(w http.ResponseWriter, r *http.Request) {
	k := requestKey(r)
	var deleting []*Node
	defer func() { // without n.mu
		for _, other := range deleting {
			other.mu.Lock()
			delete(other.services, k)
			other.mu.Unlock()
		}
	}()
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case r.Method != http.MethodPost && !n.has(k):
		http.Error(w, "caused: specified service not exist, serviceName : "+k.Grouped()+";", http.StatusBadRequest)
		return
	case !n.checkPersistent(w):
		return
	case r.Method == http.MethodDelete:
		n.Raft.delete(k)
		deleting = n.Raft.running()
	default:
		n.writeSettings(k, func(s *Settings) {
			s.ProtectThreshold, _ = strconv.ParseFloat(r.FormValue("protectThreshold"), 64)
			if md, err := naming.ParseMetadata(r.FormValue("metadata")); err == nil {
				s.Metadata = md.Map()
			}
		})
	}
	w.Write([]byte("ok"))
}

// writeCluster sets a cluster's metadata. All nodes persist it, but only this one returns it
// through the API.
func (n *Node) writeCluster(w http.ResponseWriter, r *http.Request) {
	k, name := requestKey(r), r.FormValue("clusterName")
	md, err := naming.ParseMetadata(r.FormValue("metadata"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.writeSettings(k, func(s *Settings) {
		s.setCluster(name, md.Map(), strings.Contains(r.FormValue("healthChecker"), "NONE"))
	})
	n.clusterMetadata[k.String()+"/"+name] = md.Map()
	w.Write([]byte("ok"))
}

func (n *Node) names(w http.ResponseWriter, _ *http.Request) {
	services := map[string][]string{}
	for _, k := range n.serviceKeys("") {
		services[k.Namespace] = append(services[k.Namespace], k.Name)
	}
	writeJSON(w, map[string]any{"services": services, "count": len(services)})
}

func (n *Node) catalogServices(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("withInstances") == "true" {
		n.catalogDetails(w, r)
		return
	}
	list := []any{}
	keys := n.serviceKeys(keyOf(r.FormValue("namespaceId"), "", "any").Namespace)
	from, to := page(r, len(keys))
	for _, k := range keys[from:to] {
		list = append(list, map[string]any{"name": k.Name, "groupName": k.Group, "ipCount": len(n.allInstances(k)), "clusterCount": len(n.clusters(k))})
	}
	writeJSON(w, map[string]any{"serviceList": list, "count": len(keys)})
}

// catalogDetails responds to withInstances=true. It always returns one page.
func (n *Node) catalogDetails(w http.ResponseWriter, r *http.Request) {
	list := []any{}
	for _, k := range n.serviceKeys(keyOf(r.FormValue("namespaceId"), "", "any").Namespace) {
		clusters := map[string]map[string][]any{}
		for _, in := range n.allInstances(k) {
			host := map[string]any{"valid": in.Healthy, "metadata": in.Metadata, "port": in.Port, "ip": in.IP, "weight": in.Weight, "enabled": in.Enabled}
			clusters[in.Cluster] = map[string][]any{"hosts": append(clusters[in.Cluster]["hosts"], host)}
		}
		list = append(list, map[string]any{"serviceName": k.Name, "groupName": k.Group, "clusterMap": clusters, "metadata": n.settings(k).Metadata})
	}
	writeJSON(w, list)
}

func page(r *http.Request, total int) (from, to int) {
	pageNo, _ := strconv.Atoi(r.FormValue("pageNo"))
	size, _ := strconv.Atoi(r.FormValue("pageSize"))
	from = min(max(pageNo-1, 0)*size, total)
	return from, min(from+size, total)
}

func (n *Node) clusters(k naming.Key) []string {
	var names []string
	for _, in := range n.allInstances(k) {
		if !slices.Contains(names, in.Cluster) {
			names = append(names, in.Cluster)
		}
	}
	return names
}

func (n *Node) catalogService(w http.ResponseWriter, r *http.Request) {
	k := requestKey(r)
	n.mu.Lock()
	listed := n.lists(k)
	n.mu.Unlock()
	if !listed {
		http.Error(w, "caused: service "+k.Grouped()+" is not found!;", http.StatusInternalServerError)
		return
	}
	meta := n.settings(k)
	clusters := []any{}
	for _, name := range n.clusters(k) {
		n.mu.Lock()
		metadata := n.clusterMetadata[k.String()+"/"+name]
		n.mu.Unlock()
		clusters = append(clusters, clusterJSON(k, meta, name, metadata))
	}
	writeJSON(w, map[string]any{"clusters": clusters, "service": map[string]any{"name": k.Name, "groupName": k.Group,
		"protectThreshold": meta.ProtectThreshold, "metadata": meta.Metadata, "selector": map[string]string{"type": "none"}}})
}

func (n *Node) catalogInstances(w http.ResponseWriter, r *http.Request) {
	list := []distro.Instance{}
	for _, in := range n.allInstances(requestKey(r)) {
		if in.Cluster == r.FormValue("clusterName") {
			list = append(list, in)
		}
	}
	from, to := page(r, len(list))
	writeJSON(w, map[string]any{"list": list[from:to], "count": len(list)})
}
