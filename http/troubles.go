package http

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"nactor/internal/naming"
)

// condition is how many instances of a service are healthy.
type condition struct {
	key                naming.Key
	instances, healthy int
}

// rank is 0 for a service without a healthy instance, 1 for one with some unhealthy ones, 2 for a healthy one and 3 for an
// empty one.
func (c condition) rank() int {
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

func worstFirst(a, b condition) int {
	return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(b.instances-b.healthy, a.instances-a.healthy), a.key.Compare(b.key))
}

func conditionOf(v *naming.View) condition {
	healthy, all := v.Count()
	return condition{v.Key, all, healthy}
}

// conditions yields how services are, without those that are gone meanwhile.
func (s *Server) conditions(list iter.Seq[naming.Key]) iter.Seq[condition] {
	return func(yield func(condition) bool) {
		for k := range list {
			if v := s.cfg.Reader.View(k); v != nil && !yield(conditionOf(v)) {
				return
			}
		}
	}
}

// byTrouble yields services, the worst first.
func (s *Server) byTrouble(list iter.Seq[naming.Key]) iter.Seq[naming.Key] {
	return func(yield func(naming.Key) bool) {
		for _, c := range slices.SortedFunc(s.conditions(list), worstFirst) {
			if !yield(c.key) {
				return
			}
		}
	}
}

// Values of the parameter health: services with an unhealthy instance, and those with no healthy one.
const (
	someUnhealthy = "unhealthy"
	noneHealthy   = "none"
)

// wantedHealth reads which health is asked for; "": any.
func (r *request) wantedHealth() string {
	health := r.springOr("health", "")
	if health != "" && health != someUnhealthy && health != noneHealthy {
		r.fault(naming.Invalid("health must be %s or %s, or left out for any", someUnhealthy, noneHealthy))
	}
	return health
}

// is reports whether a service has the health that is asked for.
func (c condition) is(health string) bool {
	return health == "" || c.rank() == 0 || health == someUnhealthy && c.rank() == 1
}

// Of all services those are named that have the greatest trouble. All are looked at for that, so the answer is kept for
// a moment: consoles ask all the time.
const (
	maxTroubles  = 20
	troublesKept = 2 * time.Second
)

// troubled returns the services with unhealthy instances, the worst first.
func (s *Server) troubled() []condition {
	return slices.SortedFunc(only(s.conditions(s.cfg.Reader.Services("")), func(c condition) bool { return c.is(someUnhealthy) }), worstFirst)
}

// showTroubles tells what an operator should look at: services, and whether changes can be saved.
func (r *request) showTroubles() error {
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
	}{Worst: []service{}, Saves: r.s.cfg.Database() == nil} // the log has the reason, which is nobody else's business
	for _, c := range r.s.troubles.get(troublesKept, r.s.troubled) {
		if !r.reads(c.key) {
			continue
		}
		out.Services++
		out.Instances += c.instances - c.healthy
		if c.healthy == 0 {
			out.Without++
		}
		if len(out.Worst) < maxTroubles {
			out.Worst = append(out.Worst, service{c.key.Namespace, c.key.Group, c.key.Name, c.instances, c.healthy})
		}
	}
	return r.result(out)
}
