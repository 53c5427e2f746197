package nacostest

import (
	"encoding/json"
	"net/http"
	"slices"
)

// host is an instance in the service catalog.
type host struct {
	IP       string            `json:"ip"`
	Port     int               `json:"port"`
	Valid    bool              `json:"valid,omitempty"`
	Healthy  bool              `json:"healthy,omitempty"` // replaces Valid in 3.x
	Enabled  bool              `json:"enabled"`
	Weight   float64           `json:"weight"`
	Metadata map[string]string `json:"metadata"`
}

func (n *Nacos) catalog(w http.ResponseWriter, r *http.Request) {
	brief, full := n.services(r.FormValue("namespaceId"))
	if r.FormValue("withInstances") == "true" {
		_ = json.NewEncoder(w).Encode(full)
		return
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"count": len(brief), "serviceList": brief})
}

// services returns all services of a namespace, both as summaries and with their instances. 1.x
// returns its current records; later versions return their eventually consistent cached lists.
func (n *Nacos) services(namespace string) (brief, full []map[string]any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := n.listed
	if n.is1() {
		all = map[Service][]Instance{}
		for s := range n.records {
			all[s] = n.recordInstances(s)
		}
	}
	brief, full = []map[string]any{}, []map[string]any{}
	for s, instances := range all {
		if s.Namespace != namespace {
			continue
		}
		clusters := map[string]map[string][]host{}
		for _, in := range instances {
			if clusters[in.Cluster] == nil {
				clusters[in.Cluster] = map[string][]host{}
			}
			clusters[in.Cluster]["hosts"] = append(clusters[in.Cluster]["hosts"], host{in.IP, in.Port, in.Healthy && !n.is3(), in.Healthy && n.is3(), in.Enabled, in.Weight, in.Metadata})
		}
		brief = append(brief, map[string]any{"name": s.Name, "groupName": s.Group, "ipCount": len(instances)})
		full = append(full, map[string]any{"serviceName": s.Name, "groupName": s.Group, "clusterMap": clusters})
	}
	return brief, full
}

var tcpChecker = map[string]string{"type": "TCP"}

// clusters returns the clusters of a service, and whether it exists.
func (n *Nacos) clusters(s Service) (names []string, exists bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	all, exists := n.listed[s]
	if n.is1() {
		all, exists = n.recordInstances(s), n.records[s] != nil
	}
	for _, in := range all {
		if !slices.Contains(names, in.Cluster) {
			names = append(names, in.Cluster)
		}
	}
	return names, exists
}

func (n *Nacos) catalogService(w http.ResponseWriter, r *http.Request) {
	s, _ := instanceOf(r)
	names, exists := n.clusters(s)
	if !exists {
		http.Error(w, "service "+s.Group+"@@"+s.Name+" is not found!", http.StatusNotFound)
		return
	}
	var clusters []map[string]any
	for _, name := range names {
		clusters = append(clusters, map[string]any{"name": name, "healthChecker": tcpChecker, "defaultCheckPort": 80, "useIPPort4Check": true})
	}
	writeJSON(w, map[string]any{"clusters": clusters})
}
