package nacostest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
)

// The services of a [Cluster] follow Nacos 2.5.1:
//   - A service is ephemeral or persistent for good, and rejects instances of the other kind. The
//     v1 API creates persistent ones.
//   - An override sets weight and state, adds to the metadata, and outlives its instance.
//   - The catalog shows only the clusters that have instances.

type serviceSettings struct {
	stored    bool // they are in raft
	threshold float64
	selector  json.RawMessage
	metadata  map[string]string
	clusters  map[string]object
}

func defaultSettings() serviceSettings {
	return serviceSettings{selector: json.RawMessage(noSelector), clusters: map[string]object{}}
}

type service struct {
	serviceSettings
	key       Service
	ephemeral bool
	instances map[string]Instance // by client ID
	overrides map[string]Instance // by instance ID
}

func (c *Cluster) serviceRoutes() map[string]handler {
	const inCatalog, inAPI = http.StatusNotFound, http.StatusBadRequest
	return map[string]handler{
		"GET /v1/ns/service/names":       c.serviceNames,
		"GET /v1/ns/service/list":        c.serviceList,
		"GET /v1/ns/catalog/services":    c.catalog,
		"GET /v1/ns/catalog/service":     c.existing(inCatalog, (*service).detail),
		"GET /v1/ns/catalog/instances":   c.existing(inCatalog, (*service).clusterInstances),
		"GET /v1/ns/instance/list":       c.instanceList,
		"GET /v2/ns/client/list":         c.clientIDs,
		"GET /v2/ns/client/publish/list": c.publications,
		"POST /v1/ns/instance":           c.inRaftIfPersistent(c.register),
		"DELETE /v1/ns/instance":         c.inRaftIfPersistent(c.deregister),
		"PUT /v1/ns/instance":            c.inRaft(c.existing(inAPI, (*service).override)),
		"POST /v1/ns/service":            c.inRaft(c.create),
		"PUT /v1/ns/service":             c.inRaft(c.existing(inAPI, (*service).update)),
		"DELETE /v1/ns/service":          c.inRaft(c.existing(inAPI, c.remove)),
		"PUT /v1/ns/cluster":             c.inRaft(c.existing(inAPI, (*service).updateCluster)),
	}
}

func (s Service) grouped() string { return s.Group + "@@" + s.Name }

// parse is [instanceOf] with Nacos's defaults.
func parse(r *http.Request) (Service, Instance) {
	key, in := instanceOf(r)
	key.Namespace = cmp.Or(key.Namespace, "public")
	key.Group = cmp.Or(key.Group, "DEFAULT_GROUP")
	in.Cluster = cmp.Or(in.Cluster, "DEFAULT")
	in.ID = fmt.Sprintf("%s#%d#%s#%s", in.IP, in.Port, in.Cluster, key.grouped())
	if r.FormValue("weight") == "" {
		in.Weight = 1
	}
	return key, in
}

// existing responds with a status if the request's service does not exist.
func (c *Cluster) existing(status int, h func(*service, *http.Request) any) handler {
	return func(r *http.Request) any {
		key, _ := parse(r)
		switch s := c.services[key]; {
		case s != nil:
			return h(s, r)
		case status == http.StatusNotFound:
			return failure(status, "service %s is not found!", key.grouped())
		}
		return failure(status, "service %s not found!", key.grouped())
	}
}

func (c *Cluster) inRaftIfPersistent(h handler) handler {
	return func(r *http.Request) any {
		if r.FormValue("ephemeral") == "false" {
			return c.inRaft(h)(r)
		}
		return h(r)
	}
}

func (c *Cluster) ensure(key Service, ephemeral bool) *service {
	if c.services[key] == nil {
		c.services[key] = &service{key: key, ephemeral: ephemeral, serviceSettings: defaultSettings(),
			instances: map[string]Instance{}, overrides: map[string]Instance{}}
	}
	return c.services[key]
}

func (c *Cluster) dropEphemeral() {
	for key, s := range c.services {
		if s.ephemeral {
			clear(s.instances)
		}
		if !s.stored && len(s.instances)+len(s.overrides) == 0 {
			delete(c.services, key)
		}
	}
}

func (c *Cluster) register(r *http.Request) any {
	key, in := parse(r)
	s := c.ensure(key, in.Ephemeral)
	if s.ephemeral != in.Ephemeral {
		kind := map[bool]string{true: "ephemeral", false: "persistent"}
		return failure(http.StatusBadRequest, "Current service %s is %s service, can't register %s instance.", key.grouped(), kind[s.ephemeral], kind[in.Ephemeral])
	}
	s.instances[clientOf(in)] = in
	return "ok"
}

func (c *Cluster) deregister(r *http.Request) any {
	if key, in := parse(r); c.services[key] != nil {
		delete(c.services[key].instances, clientOf(in))
	}
	return "ok"
}

func (c *Cluster) create(r *http.Request) any {
	key, _ := parse(r)
	if c.services[key] != nil {
		return failure(http.StatusBadRequest, "specified service %s already exists!", key.grouped())
	}
	return c.ensure(key, false).update(r)
}

func (c *Cluster) remove(s *service, _ *http.Request) any {
	if len(s.instances) > 0 {
		return failure(http.StatusBadRequest, "Service %s is not empty, can't be delete. Please unregister instance first", s.key.grouped())
	}
	delete(c.services, s.key)
	return "ok"
}

const noSelector = `{"type":"none","contextType":"NONE"}`

func (s *service) update(r *http.Request) any {
	_, params := parse(r)
	s.stored = true
	s.metadata = params.Metadata
	s.threshold, _ = strconv.ParseFloat(r.FormValue("protectThreshold"), 64)
	s.selector = json.RawMessage(cmp.Or(r.FormValue("selector"), noSelector))
	return "ok"
}

func (s *service) updateCluster(r *http.Request) any {
	_, params := parse(r)
	s.stored = true
	s.clusters[params.Cluster] = object{
		"name": params.Cluster, "healthChecker": json.RawMessage(r.FormValue("healthChecker")), "metadata": params.Metadata,
		"defaultCheckPort": json.Number(r.FormValue("checkPort")), "useIPPort4Check": r.FormValue("useInstancePort4Check") == "true",
	}
	return "ok"
}

func (s *service) override(r *http.Request) any {
	_, in := parse(r)
	s.overrides[in.ID] = in
	return "ok"
}

// listed returns the instances by cluster, with their overrides.
func (s *service) listed() map[string][]Instance {
	all := map[string][]Instance{}
	for _, in := range s.instances {
		metadata := map[string]string{}
		maps.Copy(metadata, in.Metadata)
		if o, ok := s.overrides[in.ID]; ok {
			in.Weight = o.Weight
			in.Enabled = o.Enabled
			maps.Copy(metadata, o.Metadata)
		}
		in.Metadata = metadata
		if !slices.ContainsFunc(all[in.Cluster], func(other Instance) bool { return in.Port == other.Port && reflect.DeepEqual(in, other) }) {
			all[in.Cluster] = append(all[in.Cluster], in)
		}
	}
	return all
}

func (s *service) detail(*http.Request) any {
	clusters := []object{}
	for name := range s.listed() {
		cluster := s.clusters[name]
		if cluster == nil {
			cluster = object{"name": name, "healthChecker": tcpChecker, "defaultCheckPort": 80, "useIPPort4Check": true}
		}
		clusters = append(clusters, cluster)
	}
	return object{"clusters": clusters, "service": object{"protectThreshold": s.threshold, "selector": s.selector, "metadata": s.metadata}}
}

func (s *service) clusterInstances(r *http.Request) any {
	all := s.listed()[r.FormValue("clusterName")]
	if all == nil {
		return failure(http.StatusNotFound, "cluster %s is not found!", r.FormValue("clusterName"))
	}
	return object{"count": len(all), "list": all}
}

func (c *Cluster) instanceList(r *http.Request) any {
	var all []Instance
	if key, _ := parse(r); c.services[key] != nil {
		all = slices.Concat(slices.Collect(maps.Values(c.services[key].listed()))...)
	}
	return object{"hosts": enabled(all)}
}

func (c *Cluster) serviceNames(*http.Request) any {
	names := map[string][]string{}
	for key := range c.services {
		names[key.Namespace] = append(names[key.Namespace], key.grouped())
	}
	return object{"META-INF/services": names, "count": len(c.services)}
}

// servicePage returns the requested page of a namespace's services, and their total.
func (c *Cluster) servicePage(r *http.Request) (all []*service, total int) {
	requested, _ := parse(r)
	for key, s := range c.services {
		if key.Namespace == requested.Namespace {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b *service) int {
		return cmp.Or(cmp.Compare(a.key.Name, b.key.Name), cmp.Compare(a.key.Group, b.key.Group))
	})
	return page(r, all)["pageItems"].([]*service), len(all)
}

func (c *Cluster) serviceList(r *http.Request) any {
	services, total := c.servicePage(r)
	names := []string{}
	for _, s := range services {
		names = append(names, s.key.Name)
	}
	return object{"count": total, "doms": names}
}

func (c *Cluster) catalog(r *http.Request) any {
	services, total := c.servicePage(r)
	list := []object{}
	if r.FormValue("withInstances") != "true" {
		for _, s := range services {
			list = append(list, object{"name": s.key.Name, "groupName": s.key.Group, "ipCount": len(s.instances)})
		}
		return object{"count": total, "serviceList": list}
	}
	for _, s := range services {
		clusters := object{}
		for name, instances := range s.listed() {
			var hosts []host
			for _, in := range instances {
				hosts = append(hosts, host{IP: in.IP, Port: in.Port, Valid: in.Healthy, Enabled: in.Enabled, Weight: in.Weight, Metadata: in.Metadata})
			}
			clusters[name] = object{"hosts": hosts}
		}
		list = append(list, object{"serviceName": s.key.Name, "groupName": s.key.Group, "metadata": s.metadata, "clusterMap": clusters})
	}
	return list
}
