package http

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"nactor/internal/naming"
)

// serviceHealth counts the instances of a service and the healthy ones among them.
type serviceHealth struct {
	key                naming.Key
	instances, healthy int
}

// rank is 0 if no instance is healthy, 1 if some are unhealthy, 2 if all are healthy, and 3 if the
// service is empty.
func (c serviceHealth) rank() int {
	switch {
	case c.instances == 0:
		return 3
	case c.healthy == 0:
		return 0
	case c.healthy < c.instances:
		return 1
	}
	return 2
}

func worstFirst(a, b serviceHealth) int {
	return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(b.instances-b.healthy, a.instances-a.healthy), a.key.Compare(b.key))
}

func healthOf(v *naming.View) serviceHealth {
	healthy, all := v.Count()
	return serviceHealth{v.Key, all, healthy}
}

// healthOfAll yields the health of each service, skipping those that were removed concurrently.
func (s *Server) healthOfAll(list iter.Seq[naming.Key]) iter.Seq[serviceHealth] {
	return func(yield func(serviceHealth) bool) {
		for k := range list {
			if v := s.cfg.Reader.View(k); v != nil && !yield(healthOf(v)) {
				return
			}
		}
	}
}

// sortWorstFirst yields the services, least healthy first.
func (s *Server) sortWorstFirst(list iter.Seq[naming.Key]) iter.Seq[naming.Key] {
	return func(yield func(naming.Key) bool) {
		for _, c := range slices.SortedFunc(s.healthOfAll(list), worstFirst) {
			if !yield(c.key) {
				return
			}
		}
	}
}

// Values of the health parameter: services with an unhealthy instance, and those with no healthy
// one.
const (
	someUnhealthy = "unhealthy"
	noneHealthy   = "none"
)

// healthFilter reads the health parameter; "" matches any service.
func (r *request) healthFilter() string {
	health := r.springOr("health", "")
	if health != "" && health != someUnhealthy && health != noneHealthy {
		r.setErr(naming.Invalid("health must be %s or %s, or left out for any", someUnhealthy, noneHealthy))
	}
	return health
}

// matches reports whether the service passes a health filter.
func (c serviceHealth) matches(health string) bool {
	return health == "" || c.rank() == 0 || health == someUnhealthy && c.rank() == 1
}

// Only the least healthy services are listed. Finding them takes a scan of all services and
// consoles poll constantly, so the result is cached briefly.
const (
	maxUnhealthyListed = 20
	unhealthyTTL       = 2 * time.Second
)

// unhealthyServices returns the services with unhealthy instances, worst first.
func (s *Server) unhealthyServices() []serviceHealth {
	return slices.SortedFunc(filterSeq(s.healthOfAll(s.cfg.Reader.Services("")), func(c serviceHealth) bool { return c.matches(someUnhealthy) }), worstFirst)
}

// showProblems reports what needs an operator's attention: unhealthy services, and whether changes
// can be saved.
func (r *request) showProblems() error {
	type service struct {
		Namespace string `json:"namespaceId"`
		Group     string `json:"groupName"`
		Name      string `json:"name"`
		Instances int    `json:"ipCount"`
		Healthy   int    `json:"healthyInstanceCount"`
	}
	out := struct {
		Services  int       `json:"serviceCount"`
		Without   int       `json:"withoutHealthyCount"`
		Instances int       `json:"unhealthyInstanceCount"`
		Worst     []service `json:"services"`
		Saves     bool      `json:"savesChanges"`
	}{Worst: []service{}, Saves: r.s.cfg.Database() == nil} // the reason is only logged, not exposed
	for _, c := range r.s.unhealthy.get(unhealthyTTL, r.s.unhealthyServices) {
		if !r.canRead(c.key) {
			continue
		}
		out.Services++
		out.Instances += c.instances - c.healthy
		if c.healthy == 0 {
			out.Without++
		}
		if len(out.Worst) < maxUnhealthyListed {
			out.Worst = append(out.Worst, service{c.key.Namespace, c.key.Group, c.key.Name, c.instances, c.healthy})
		}
	}
	return r.result(out)
}
