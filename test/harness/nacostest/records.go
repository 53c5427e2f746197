package nacostest

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Nacos 1.x has one record per address, whoever registers it. The record is removed when anyone
// deregisters it or its heartbeats stop. Queries reflect that immediately. Subscribers are notified
// later, and [Nacos.Listed] returns what they see.

// record is an instance as 1.x stores it.
type record struct {
	Instance
	app      string
	lastBeat time.Time

	created time.Time
	prev    *record // the record that it replaced
}

// CatalogLag is how long after a registration the catalog still shows the previous record.
const CatalogLag = 300 * time.Millisecond

// visible returns the record that the catalog shows.
func (r *record) visible() *record {
	if r != nil && time.Since(r.created) < CatalogLag {
		return r.prev
	}
	return r
}

const (
	beatTimeout   = 15 * time.Second
	deleteTimeout = 30 * time.Second
)

// timeout returns the timeout that the metadata sets under a key, or else the default.
func (r *record) timeout(key string, byDefault time.Duration) time.Duration {
	if ms, err := strconv.Atoi(r.Metadata[key]); err == nil {
		return time.Duration(ms) * time.Millisecond
	}
	return byDefault
}

// is1 reports whether the server is Nacos 1.x.
func (n *Nacos) is1() bool { return n.Version < "2" }

// write creates or replaces a record. mu must be held.
func (n *Nacos) write(s Service, in Instance, app string) {
	if n.records[s] == nil {
		n.records[s] = map[string]*record{}
	}
	in.ID = ""
	if old := n.records[s][in.IP]; old != nil { // a registration does not change the health
		in.Healthy = old.Healthy
	}
	n.records[s][in.IP] = &record{Instance: in, app: app, lastBeat: time.Now(), created: time.Now(), prev: n.records[s][in.IP].visible()}
	n.scheduleList(s)
}

// recordInstances returns a service's records as instances, applying the heartbeat timeouts. mu
// must be held.
func (n *Nacos) recordInstances(s Service) (all []Instance) {
	for ip, r := range n.records[s] {
		sinceBeat := time.Since(r.lastBeat)
		if !r.Ephemeral {
			sinceBeat = 0
		}
		if sinceBeat > r.timeout("preserved.ip.delete.timeout", deleteTimeout) {
			delete(n.records[s], ip)
			continue
		}
		in := r.Instance
		in.Healthy = in.Healthy && sinceBeat < r.timeout("preserved.heart.beat.timeout", beatTimeout)
		all = append(all, in)
	}
	return all
}

// registerRecord implements [Nacos.Register] for 1.x. Simulated applications need not send
// heartbeats.
func (n *Nacos) registerRecord(client string, s Service, all []Instance) {
	for ip, r := range n.records[s] {
		if n.owners[client] == ip && r != nil {
			delete(n.records[s], ip)
		}
	}
	delete(n.owners, client)
	for _, in := range all {
		n.write(s, in, "")
		n.records[s][in.IP].lastBeat = time.Now().Add(time.Hour)
		n.owners[client] = in.IP
	}
	n.scheduleList(s)
}

// instanceOf parses the parameters of an instance request.
func instanceOf(r *http.Request) (Service, Instance) {
	group, name, grouped := strings.Cut(r.FormValue("serviceName"), "@@")
	if !grouped {
		group, name = r.FormValue("groupName"), group
	}
	in := Instance{IP: r.FormValue("ip"), Ephemeral: r.FormValue("ephemeral") != "false", Cluster: r.FormValue("clusterName"), Healthy: r.FormValue("healthy") != "false", Enabled: r.FormValue("enabled") != "false"}
	in.Port, _ = strconv.Atoi(r.FormValue("port"))
	in.Weight, _ = strconv.ParseFloat(r.FormValue("weight"), 64)
	_ = json.Unmarshal([]byte(r.FormValue("metadata")), &in.Metadata)
	return Service{r.FormValue("namespaceId"), group, name}, in
}

func (n *Nacos) routeRecords(mux *http.ServeMux) {
	mux.HandleFunc("/nacos/v1/ns/instance", func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.requests++
		s, in := instanceOf(r)
		if r.Method == http.MethodDelete {
			delete(n.records[s], in.IP)
			n.scheduleList(s)
		} else {
			n.write(s, in, r.FormValue("app"))
		}
		w.Write([]byte("ok"))
	})
	mux.HandleFunc("/nacos/v1/ns/instance/beat", func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.requests++
		s, in := instanceOf(r)
		code := 20404
		if rec := n.records[s][in.IP]; rec != nil {
			code = 10200
			if !rec.Healthy {
				rec.Healthy = true
				n.scheduleList(s)
			}
			if now := time.Now(); rec.lastBeat.Before(now) {
				rec.lastBeat = now
			}
		}
		json.NewEncoder(w).Encode(map[string]int{"code": code, "clientBeatInterval": 5000})
	})
	mux.HandleFunc("/nacos/v1/ns/catalog/instances", func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		s, _ := instanceOf(r)
		list := []map[string]any{}
		for _, rec := range n.records[s] {
			if rec = rec.visible(); rec == nil {
				continue
			}
			list = append(list, map[string]any{"ip": rec.IP, "port": rec.Port, "app": rec.app, "ephemeral": rec.Ephemeral, "enabled": rec.Enabled, "healthy": rec.Healthy, "weight": rec.Weight, "metadata": rec.Metadata})
		}
		json.NewEncoder(w).Encode(map[string]any{"count": len(list), "list": list})
	})
}
