package distrotest

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
)

// Datums returns the ephemeral instances that the node has.
func (n *Node) Datums() distro.Datums {
	n.mu.Lock()
	defer n.mu.Unlock()
	d := distro.Datums{}
	for k, list := range n.services {
		d[k] = slices.Clone(list)
	}
	return d
}

// load fetches the initial data from the first other member that responds, and reports whether one did.
//
// Lists that the node already has are kept. A real node would overwrite them even with older data,
// but only tests write to a node in its first milliseconds.
func (n *Node) load() bool {
	for _, a := range n.others() {
		d, err := n.client.Node(a).Datums(n.ctx)
		if err != nil {
			continue
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		for k, list := range d {
			if _, exists := n.services[k]; !exists {
				n.put(k, list)
			}
		}
		n.loaded = true
		return true
	}
	return false
}

// put replaces the list of a service. Existing instances keep their health.
func (n *Node) put(k naming.Key, list []distro.Instance) {
	list = slices.Clone(list)
	for i := range list {
		if list[i].LastBeat == 0 {
			list[i].LastBeat = time.Now().UnixMilli()
		}
		if old := find(n.services[k], &list[i]); old != nil && !list[i].IsMarked() {
			list[i].Healthy = old.Healthy
		}
	}
	n.services[k] = list
}

// Age moves the last heartbeat of all instances into the past.
func (n *Node) Age(by time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for k, list := range n.services {
		list = slices.Clone(list)
		for i := range list {
			list[i].LastBeat -= by.Milliseconds()
		}
		n.services[k] = list
	}
}

func find(list []distro.Instance, in *distro.Instance) *distro.Instance {
	for i := range list {
		if list[i].IP == in.IP && list[i].Port == in.Port && list[i].Cluster == in.Cluster {
			return &list[i]
		}
	}
	return nil
}

func (n *Node) handlePutDatums(w http.ResponseWriter, r *http.Request) {
	d, err := distro.ParseDatums(bodyOf(r))
	if err != nil || len(d) == 0 {
		http.Error(w, "receive empty entity!", http.StatusBadRequest)
		return
	}
	n.create(d)
	n.mu.Lock()
	for k, list := range d {
		n.put(k, list)
	}
	n.mu.Unlock()
	w.Write([]byte("ok"))
}

func (n *Node) handleGetDatum(w http.ResponseWriter, r *http.Request) {
	keys, err := distro.ParseKeys(bodyOf(r))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	d := distro.Datums{}
	n.mu.Lock()
	for _, k := range keys {
		if list, ok := n.services[k]; ok {
			d[k] = slices.Clone(list)
		}
	}
	n.mu.Unlock()
	writeJSON(w, d)
}

// push sends the lists that have changed to all members.
func (n *Node) push() {
	n.mu.Lock()
	d := distro.Datums{}
	for k := range n.dirty {
		d[k] = slices.Clone(n.services[k])
	}
	clear(n.dirty)
	n.mu.Unlock()
	for _, a := range n.others() {
		if len(d) > 0 {
			n.send("PUT", a, "/ns/distro/datum", d.WithLastBeat(0)) // a node that misses it catches up through the checksums
		}
	}
}

// verify sends the list checksums and status checksums of all services that the node owns.
func (n *Node) verify() {
	ring := n.ring()
	sums := map[string]string{}
	for k, list := range n.Datums() {
		if n.responsible(ring, k) {
			sums["com.alibaba.nacos.naming.iplist.ephemeral."+k.Namespace+"##"+k.Grouped()] = distro.Checksum(list)
		}
	}
	statuses := map[string]map[string]string{} // by namespace
	silent := time.Since(n.started) < n.currentQuirks().NoStatusFor
	for _, k := range n.serviceKeys("") {
		if !silent && n.responsible(ring, k) && len(n.allInstances(k)) > 0 {
			if statuses[k.Namespace] == nil {
				statuses[k.Namespace] = map[string]string{}
			}
			statuses[k.Namespace][k.Grouped()] = n.statusChecksum(k)
		}
	}
	for _, a := range n.others() {
		if len(sums) > 0 {
			n.send("PUT", a, "/ns/distro/checksum?source="+n.Address, sums)
		}
		for namespace, services := range statuses {
			data, _ := json.Marshal(map[string]any{"namespaceId": namespace, "serviceName2Checksum": services})
			n.send("POST", a, "/ns/service/status", map[string]string{"clientIP": n.Address, "statuses": string(data)})
		}
	}
}

// send sends a value to another node and ignores errors.
func (n *Node) send(method, to, path string, value any) {
	b, _ := json.Marshal(value)
	req, err := http.NewRequestWithContext(n.ctx, method, "http://"+to+"/nacos/v1"+path, bytes.NewReader(b))
	if err != nil {
		return
	}
	req.Header.Set("User-Agent", "Nacos-Server:"+distro.Version)
	req.Header.Set("Content-Type", "application/json;charset=UTF-8")
	req.Header.Set("Content-Encoding", "gzip") // like Java, declare gzip but do not compress
	if res, err := n.client.HTTP.Do(req); err == nil {
		res.Body.Close()
	}
}

// statusChecksum returns a checksum that changes with a service's instances and settings.
func (n *Node) statusChecksum(k naming.Key) string {
	all := n.allInstances(k)
	b, _ := json.Marshal(n.settings(k))
	return distro.Checksum(all) + strconv.Itoa(len(b))
}

func (n *Node) handleChecksums(w http.ResponseWriter, r *http.Request) {
	source := r.URL.Query().Get("source")
	sums, err := distro.ParseChecksums(bodyOf(r))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Write([]byte("ok"))
	ring := n.ring()
	var stale []naming.Key
	n.mu.Lock()
	for k, sum := range sums {
		if n.responsible(ring, k) {
			n.mu.Unlock()
			return // the nodes disagree about owners
		}
		if list, ok := n.services[k]; !ok || distro.Checksum(list) != sum {
			stale = append(stale, k)
		}
	}
	for k := range n.services {
		if _, listed := sums[k]; !listed && ring.Owner(k) == source {
			n.dropList(k)
		}
	}
	n.mu.Unlock()
	if len(stale) == 0 {
		return
	}
	d, err := n.client.Node(source).Datum(n.ctx, stale...)
	if err != nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for k, list := range d {
		n.put(k, list)
	}
}

func (n *Node) handleStatus(w http.ResponseWriter, r *http.Request) {
	source, sums, err := distro.ParseStatus(bodyOf(r))
	if err != nil || !slices.Contains(n.others(), source) {
		http.Error(w, "ip: "+source+" is not in serverlist", http.StatusBadRequest)
		return
	}
	w.Write([]byte("ok"))
	for k, sum := range sums {
		if n.statusChecksum(k) == sum {
			continue
		}
		health, err := n.client.Node(source).Statuses(n.ctx, k)
		if err != nil {
			continue
		}
		all := n.allInstances(k)
		n.mu.Lock()
		for _, in := range all {
			if healthy, known := health[distro.Address(&in)]; known && healthy != in.Healthy && find(n.services[k], &in) == nil {
				n.health[k.String()+"/"+distro.Address(&in)] = healthy
			}
		}
		for i := range n.services[k] {
			in := &n.services[k][i]
			in.Healthy = health[distro.Address(in)] // missing instances are unhealthy
		}
		n.mu.Unlock()
	}
}

func (n *Node) handleGetStatuses(w http.ResponseWriter, r *http.Request) {
	namespace, grouped, _ := strings.Cut(r.URL.Query().Get("key"), "##")
	k := keyOf(namespace, "", grouped)
	ips := []string{}
	for _, in := range n.allInstances(k) {
		ips = append(ips, distro.Address(&in)+"_"+strconv.FormatBool(in.Healthy))
	}
	writeJSON(w, map[string]any{"ips": ips})
}

// responsible reports whether the node owns a service. A node that is not in its own ring owns
// everything.
func (n *Node) responsible(ring distro.Ring, k naming.Key) bool {
	return !slices.Contains(ring, n.Address) || ring.Owner(k) == n.Address
}

// expire checks the instances of the services that this node owns, and marks them unhealthy or
// deletes them if this node has not seen their heartbeats.
func (n *Node) expire() {
	if n.switches()["healthCheckEnabled"] == false {
		return
	}
	ring, now := n.ring(), time.Now().UnixMilli()
	n.mu.Lock()
	defer n.mu.Unlock()
	for k, list := range n.services {
		if !n.responsible(ring, k) {
			continue
		}
		remaining := slices.DeleteFunc(slices.Clone(list), func(in distro.Instance) bool {
			return !in.IsMarked() && now-in.LastBeat > timeout(in, "preserved.ip.delete.timeout", n.timing.Delete)
		})
		for i := range remaining {
			if !remaining[i].IsMarked() && now-remaining[i].LastBeat > timeout(remaining[i], "preserved.heart.beat.timeout", n.timing.Unhealthy) {
				remaining[i].Healthy = false
			}
		}
		if len(remaining) != len(list) {
			n.dirty[k] = struct{}{}
		}
		n.services[k] = remaining
	}
}

// timeout returns a timeout in milliseconds from an instance's metadata, or else the default.
func timeout(in distro.Instance, key string, otherwise time.Duration) int64 {
	if ms, err := strconv.ParseInt(in.Metadata[key], 10, 64); err == nil {
		return ms
	}
	return otherwise.Milliseconds()
}
