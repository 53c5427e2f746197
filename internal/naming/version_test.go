package naming

import "testing"

// The update that is replicated for each event. Persistent instances replicate through the store,
// except for their health.
func TestEventRegistration(t *testing.T) {
	addr, registered, now := Addr{"1", 80, "a"}, Version{3, 1}, Version{9, 2}
	in := &Instance{IP: "1", Port: 80, Cluster: "a", Healthy: true, Ephemeral: true, Version: registered, HealthTime: 5}
	unhealthy, edited, stored := *in, *in, Instance{IP: "1", Port: 80, Cluster: "a", HealthTime: 5}
	unhealthy.Healthy = false
	edited.Weight, edited.Registered = 7, in
	connected := *in
	connected.Client = &Client{ID: "c"}
	at := func(ephemeral bool, v Version, in *Instance, h Health, healthTime uint64) Registration {
		return Registration{Addr: addr, Ephemeral: ephemeral, Version: v, Instance: in, Health: h, HealthTime: healthTime}
	}
	for _, tt := range []struct {
		event Event
		want  Registration // zero if nothing is replicated
	}{
		{Event{Kind: InstanceRegistered, Instance: in}, at(true, registered, in, Healthy, 5)},
		{Event{Kind: InstanceRenewed, Instance: in}, at(true, registered, in, Healthy, 5)},
		{Event{Kind: InstanceMetadataChanged, Instance: &edited}, at(true, registered, in, Healthy, 5)},
		{Event{Kind: HealthChanged, Instance: &unhealthy}, at(true, registered, &unhealthy, Unhealthy, 5)},
		{Event{Kind: InstanceDeregistered, Instance: in, Version: now}, at(true, now, nil, Expired, 9)},
		{Event{Kind: InstanceDeregistered, Instance: &connected, Version: now}, at(true, Version{4, 1}, nil, Expired, 4)}, // ends no later one
		{Event{Kind: InstanceExpired, Instance: in, Version: now}, at(true, registered, nil, Expired, 9)},
		{Event{Kind: ServiceRemoved, Version: now}, Registration{Version: now, Health: Expired}},
		{Event{Kind: ServiceMetadataChanged}, Registration{}},
		{Event{Kind: InstanceMetadataChanged}, Registration{}}, // the override of an absent instance
		{Event{Kind: InstanceRegistered, Instance: &stored}, Registration{}},
		{Event{Kind: InstanceDeregistered, Instance: &stored, Version: now}, Registration{}},
		{Event{Kind: HealthChanged, Instance: &stored}, at(false, Version{}, nil, Unhealthy, 5)},
	} {
		if got, ok := tt.event.Registration(); got != tt.want || ok != (tt.want != Registration{}) {
			t.Errorf("%v of %+v: %+v, %v; want %+v", tt.event.Kind, tt.event.Instance, got, ok, tt.want)
		}
	}
}
