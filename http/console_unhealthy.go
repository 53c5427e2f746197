package http

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/healthcheck"
	"nactor/internal/naming"
)

func unhealthyRows() []row {
	return []row{
		{get, "/v1/ns/catalog/health/services", op(namingArea, clientList, (*request).listServiceHealth)},
		{get, "/v1/ns/catalog/health/service", op(namingArea, clientRead, (*request).showServiceHealth)},
	}
}

// serviceHealth counts the instances of a service.
type serviceHealth struct {
	key                         naming.Key
	instances, healthy, offline int
	available                   int // clients send requests to these: healthy, online and with a weight
	outage                      bool
}

// rank is -1 for an outage, 0 if no instance is available otherwise, 1 if some are unhealthy, 2 if all
// are healthy, and 3 if the service is empty.
func (c serviceHealth) rank() int {
	switch {
	case c.outage:
		return -1
	case c.instances == 0:
		return 3
	case c.available == 0:
		return 0
	case c.healthy < c.instances:
		return 1
	}
	return 2
}

// serviceHealthResponse is the health of a service.
type serviceHealthResponse struct {
	Namespace string `json:"namespaceId"`
	Group     string `json:"groupName"`
	Name      string `json:"name"`
	Instances int    `json:"ipCount"`
	Healthy   int    `json:"healthyInstanceCount"`
	Offline   int    `json:"offlineInstanceCount"`
	Available int    `json:"availableInstanceCount"`
	Protected bool   `json:"protected"` // clients get the unhealthy instances as healthy
	Unchecked int    `json:"uncheckedInstanceCount,omitempty"`

	Outage *outageResponse `json:"outage,omitempty"`
}

func (r *request) serviceHealthResponseOf(c serviceHealth, lost outages) serviceHealthResponse {
	v := r.s.cfg.Reader.View(c.key)
	protected := v != nil && v.Select(nil, true).Protected
	out := serviceHealthResponse{c.key.Namespace, c.key.Group, c.key.Name, c.instances, c.healthy, c.offline, c.available, protected, r.s.countUnchecked(v), nil}
	if o := lost[c.key]; o != nil && c.available == 0 {
		out.Outage = r.outageResponseOf(o)
	}
	return out
}

// skipReason returns why nothing would notice that an instance has died, or "". output is that of its
// latest failed check.
func skipReason(switches *naming.Switches, v *naming.View, in *naming.Instance, output string) string {
	if !in.Ephemeral {
		return healthcheck.SkipReason(switches, v, in, output)
	}
	if livesByHeartbeats := in.Client == nil; livesByHeartbeats && !switches.HealthCheckEnabled {
		return "switched-off"
	}
	return ""
}

// isUnchecked reports whether an instance has a [skipReason], as far as that is known without its owner.
func (s *Server) isUnchecked(v *naming.View, in *naming.Instance) bool {
	output := ""
	if !in.Ephemeral {
		output = healthcheck.RefusalOf(in.IP, s.cfg.ChecksThisHost)
	}
	return skipReason(s.cfg.Settings.Switches(), v, in, output) != ""
}

// countUnchecked counts the instances that are not checked. v may be nil.
func (s *Server) countUnchecked(v *naming.View) (n int) {
	if v == nil {
		return 0
	}
	for _, in := range v.Registered() {
		if s.isUnchecked(v, in) {
			n++
		}
	}
	return n
}

// uncheckedTTL is longer than [unhealthyTTL], because counting visits every instance.
const uncheckedTTL = 5 * time.Second

// uncheckedByService counts the instances that are not checked, for each service that has any.
func (s *Server) uncheckedByService() map[naming.Key]int {
	counts := map[naming.Key]int{}
	for v := range s.views(s.cfg.Reader.Services("")) {
		if n := s.countUnchecked(v); n > 0 {
			counts[v.Key] = n
		}
	}
	return counts
}

func worstFirst(a, b serviceHealth) int {
	return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(b.instances-b.healthy, a.instances-a.healthy), a.key.Compare(b.key))
}

func healthOf(v *naming.View, lost outages) serviceHealth {
	c := serviceHealth{key: v.Key}
	c.healthy, c.instances = v.Count()
	for _, in := range v.Registered() {
		if !in.Enabled {
			c.offline++
		} else if in.Available() {
			c.available++
		}
	}
	c.outage = c.available == 0 && lost[v.Key] != nil
	return c
}

// healthOfAll yields the health of each service, skipping those that were removed concurrently.
func (s *Server) healthOfAll(list iter.Seq[naming.Key], lost outages) iter.Seq[serviceHealth] {
	return func(yield func(serviceHealth) bool) {
		for k := range list {
			if v := s.viewOrLost(k, lost); v != nil && !yield(healthOf(v, lost)) {
				return
			}
		}
	}
}

// irregularAndLost yields, in order, the services of a namespace that are irregular or in lost. All
// others are healthy.
func (s *Server) irregularAndLost(namespace string, lost outages) iter.Seq[naming.Key] {
	keys := slices.DeleteFunc(slices.AppendSeq(s.cfg.Irregular(), maps.Keys(lost)), func(k naming.Key) bool { return k.Namespace != namespace })
	slices.SortFunc(keys, naming.Key.Compare)
	return slices.Values(slices.Compact(keys))
}

// sortWorstFirst yields the services of a namespace, least healthy first. It iterates over the healthy
// services only as far as the caller does. Without withHealthy, it omits them and the empty services.
func (s *Server) sortWorstFirst(namespace string, lost outages, withHealthy bool) iter.Seq[naming.Key] {
	var before, after []naming.Key // the healthy services
	moved := map[naming.Key]bool{}
	for _, c := range slices.SortedFunc(s.healthOfAll(s.irregularAndLost(namespace, lost), lost), worstFirst) {
		switch {
		case c.rank() < 2:
			before, moved[c.key] = append(before, c.key), true
		case c.rank() > 2:
			after, moved[c.key] = append(after, c.key), true
		}
	}
	if !withHealthy {
		return slices.Values(before)
	}
	healthy := filterSeq(s.cfg.Reader.Services(namespace), func(k naming.Key) bool { return !moved[k] })
	return concatSeq(slices.Values(before), healthy, slices.Values(after))
}

// Values of the health parameter: services with an unhealthy instance, and those with no
// available one.
const (
	someUnhealthy = "unhealthy"
	noneHealthy   = "none"

	inOutage = "outage" // from the parameter outage
)

// healthFilter reads the health parameter; "" matches any service.
func (r *request) healthFilter() string {
	health := r.stringOr("health", "")
	if health != "" && health != someUnhealthy && health != noneHealthy {
		r.setErr(errdefs.Invalid("health must be %s or %s, or left out for any", someUnhealthy, noneHealthy))
	}
	return health
}

// matches reports whether the service passes a health filter.
func (c serviceHealth) matches(health string) bool {
	return health == "" || c.outage || health != inOutage && c.rank() == 0 || health == someUnhealthy && c.rank() == 1
}

// Only the least healthy services are listed. Finding them visits all changed partitions and
// consoles poll constantly, so the result is cached briefly.
const (
	maxUnhealthyListed = 20
	unhealthyTTL       = 2 * time.Second
)

// unhealthyServices returns the services with unhealthy instances, worst first.
func (s *Server) unhealthyServices() []serviceHealth {
	all := s.healthOfAll(slices.Values(s.cfg.Irregular()), nil)
	unhealthy := filterSeq(all, func(c serviceHealth) bool { return c.matches(someUnhealthy) })
	return slices.SortedFunc(unhealthy, worstFirst)
}

// listServiceHealth is the catalog's list of services, with their health as clients see it.
func (r *request) listServiceHealth() error {
	no, size := r.page(1, 20)
	lost := r.s.outages()
	page, total, err := r.catalogPage(no, size, false, lost)
	if err == nil {
		err = r.reservePage(len(page))
	}
	if err != nil {
		return err
	}
	return r.result(struct {
		Count    int                     `json:"count"`
		Services []serviceHealthResponse `json:"services"`
	}{total, mapSlice(page, func(v *naming.View) serviceHealthResponse {
		return r.serviceHealthResponseOf(healthOf(v, lost), lost)
	})})
}

// instanceHealthResponse says why an instance is unhealthy, or is not checked.
type instanceHealthResponse struct {
	IP         string `json:"ip"`
	Port       int    `json:"port"`
	Cluster    string `json:"clusterName"`
	Ephemeral  bool   `json:"ephemeral"`
	Since      int64  `json:"since,omitempty"`
	CheckedAt  int64  `json:"checkedAt,omitempty"`
	Output     string `json:"checkOutput,omitempty"`
	SkipReason string `json:"reason,omitempty"`
}

// showServiceHealth reports the health of a service, why its instances are unhealthy, and which
// instances are not checked.
func (r *request) showServiceHealth() error {
	key := r.springKey()
	if r.err != nil {
		return r.err
	}
	lost := r.s.outages()
	v := r.s.viewOrLost(key, lost)
	if v == nil {
		return r.notInCatalog(key)
	}
	checks := map[naming.Addr]naming.CheckResult{}
	if slices.ContainsFunc(v.Instances, func(in *naming.Instance) bool { return !in.Ephemeral }) {
		for _, c := range r.s.cfg.FailedChecks(context.Background(), key) {
			checks[c.Addr] = c
		}
	}
	switches := r.s.cfg.Settings.Switches()
	unhealthy, unchecked := []instanceHealthResponse{}, []instanceHealthResponse{}
	for _, in := range v.Registered() {
		x := instanceHealthResponse{IP: in.IP, Port: in.Port, Cluster: in.Cluster, Ephemeral: in.Ephemeral}
		check, failed := checks[in.Addr()]
		x.SkipReason = skipReason(switches, v, in, check.Output)
		if x.SkipReason != "" {
			unchecked = append(unchecked, x)
		}
		if in.Healthy {
			continue
		}
		x.Since = time.Duration(in.HealthTime).Milliseconds()
		if failed && !in.Ephemeral {
			x.CheckedAt, x.Output = check.Time.UnixMilli(), check.Output
		}
		unhealthy = append(unhealthy, x)
	}
	summary := r.serviceHealthResponseOf(healthOf(v, lost), lost)
	summary.Unchecked = len(unchecked) // the owner has resolved the host names
	return r.result(struct {
		serviceHealthResponse
		Unhealthy []instanceHealthResponse `json:"unhealthyInstances"`
		Unchecked []instanceHealthResponse `json:"uncheckedInstances"`
	}{summary, unhealthy, unchecked})
}
