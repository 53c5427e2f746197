package nacostest

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Nacos 1.x has one record of an address, whoever registers it. It goes when anybody deregisters it, or when its heartbeats stop. Who asks is
// shown that at once; subscribers are told later, and that is what [Nacos.Listed] has.

// record is an instance as 1.x keeps it.
type record struct {
	Instance
	app  string
	beat time.Time

	made   time.Time
	before *record // the one whose place it took
}

// Behind is for how long after a registration the list of records still has what was there before.
const Behind = 300 * time.Millisecond

// told returns what the list of records has.
func (r *record) told() *record {
	if r != nil && time.Since(r.made) < Behind {
		return r.before
	}
	return r
}

const (
	beatTimeout   = 15 * time.Second
	deleteTimeout = 30 * time.Second
)

// beats reports whether the server is one of 1.x.
func (n *Nacos) beats() bool { return n.Version < "2" }

// write puts a record in the place of the one that is there. mu is held.
func (n *Nacos) write(s Service, in Instance, app string) {
	if n.records[s] == nil {
		n.records[s] = map[string]*record{}
	}
	in.ID = ""
	if old := n.records[s][in.IP]; old != nil { // a registration does not change the health
		in.Healthy = old.Healthy
	}
	n.records[s][in.IP] = &record{Instance: in, app: app, beat: time.Now(), made: time.Now(), before: n.records[s][in.IP].told()}
	n.change(s)
}

// held returns what the records say. mu is held.
func (n *Nacos) held(s Service) (all []Instance) {
	for ip, r := range n.records[s] {
		quiet := time.Since(r.beat)
		if !r.Ephemeral {
			quiet = 0
		}
		if quiet > deleteTimeout {
			delete(n.records[s], ip)
			continue
		}
		in := r.Instance
		in.Healthy = in.Healthy && quiet < beatTimeout
		all = append(all, in)
	}
	return all
}

// registerRecord is [Nacos.Register] in 1.x. Applications of tests need send no heartbeats.
func (n *Nacos) registerRecord(client string, s Service, all []Instance) {
	for ip, r := range n.records[s] {
		if n.owners[client] == ip && r != nil {
			delete(n.records[s], ip)
		}
	}
	delete(n.owners, client)
	for _, in := range all {
		n.write(s, in, "")
		n.records[s][in.IP].beat = time.Now().Add(time.Hour)
		n.owners[client] = in.IP
	}
	n.change(s)
}

// instanceOf reads the parameters of a request.
func instanceOf(r *http.Request) (Service, Instance) {
	group, name, _ := strings.Cut(r.FormValue("serviceName"), "@@")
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
			n.change(s)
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
		if held := n.records[s][in.IP]; held != nil {
			code = 10200
			if !held.Healthy {
				held.Healthy = true
				n.change(s)
			}
			if now := time.Now(); held.beat.Before(now) {
				held.beat = now
			}
		}
		json.NewEncoder(w).Encode(map[string]int{"code": code, "clientBeatInterval": 5000})
	})
	mux.HandleFunc("/nacos/v1/ns/catalog/instances", func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		s, _ := instanceOf(r)
		list := []map[string]any{}
		for _, held := range n.records[s] {
			if held = held.told(); held == nil {
				continue
			}
			list = append(list, map[string]any{"ip": held.IP, "port": held.Port, "app": held.app, "ephemeral": held.Ephemeral, "enabled": held.Enabled, "healthy": held.Healthy, "weight": held.Weight, "metadata": held.Metadata})
		}
		json.NewEncoder(w).Encode(map[string]any{"count": len(list), "list": list})
	})
}
