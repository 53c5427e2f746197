package actors

import (
	"math"

	"nactor/internal/events"
	"nactor/internal/naming"
)

// ExpectDelivery begins the record of how a service's change reaches this node's subscribers. Call it
// before they are notified. Their acknowledgments confirm it, in packages push and grpc.
func (s *Services) ExpectDelivery(key naming.Key) {
	if s.cfg.Events == nil {
		return
	}
	change := events.Change{Resource: events.Service(key)}
	if v := s.cfg.Views.View(key); v != nil {
		change.State = new(state(v.Instances)) // the view would keep its renderings in memory
	}
	s.cfg.Events.Expect(change, s.cfg.Views.SubscriberAddresses(key))
}

// state is the listed instances of a service.
type state []*naming.Instance

// ID is equal on nodes that list the same instances.
func (s *state) ID() (id events.ID) {
	for _, in := range *s {
		n := uint64(in.Port) + math.Float64bits(in.Weight)
		if in.Ephemeral {
			n += in.HealthTime
		} else if in.Healthy { // its time depends on whether the record or the result came first
			n += 2
		}
		if in.Enabled {
			n++
		}
		id = id*31 + events.ID(n)
	}
	return id
}
