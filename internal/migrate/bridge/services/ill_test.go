package services

import (
	"testing"
	"time"

	"nactor/internal/naming"
)

// A server that stood still takes those for dead whose heartbeats have waited for it. They stay healthy here, unless it goes on saying so.
func TestServerThatStoodStill(t *testing.T) {
	var s Service
	now := naming.Instant(0)
	list := func(healthy bool) {
		s.Listed(now, []*naming.Instance{{IP: "10.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: healthy, Ephemeral: true}})
	}
	healthy := func(after time.Duration) bool {
		now = now.Add(after)
		p := s.Step(now, nil, naming.StandIn("here"))
		if len(p.Here) != 1 {
			t.Fatalf("%v after the beginning there are %d commands", now, len(p.Here))
		}
		return p.Here[0].(naming.Register).Instance.Healthy
	}
	s.Connected(now)
	list(true)
	s.Disconnected()
	now = now.Add(time.Minute)
	s.Connected(now)
	list(false)
	if !healthy(time.Second) {
		t.Error("it is unhealthy at once")
	}
	list(true)
	if list(false); !healthy(time.Second) {
		t.Error("it is unhealthy although it was healthy a moment ago")
	}
	if list(false); healthy(Return) {
		t.Error("it is never unhealthy")
	}
	now = now.Add(Patience)
	list(true)
	if list(false); healthy(0) {
		t.Error("it stays healthy long after the server has come back")
	}
}

// A bridge that has just begun knows nothing that could come back: who leaves there leaves here at once.
func TestFirstConnection(t *testing.T) {
	var s Service
	here, by := &naming.View{}, naming.StandIn("here")
	s.Disconnected()
	s.Connected(0)
	s.Listed(1, []*naming.Instance{{IP: "10.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}})
	for _, cmd := range s.Step(1, here, by).Here {
		here.Instances = append(here.Instances, cmd.(naming.Register).Instance)
	}
	s.Listed(2, nil)
	if p := s.Step(2, here, by); len(here.Instances) != 1 || len(p.Here) != 1 || p.Again != 0 {
		t.Errorf("%d instances, then %+v", len(here.Instances), p)
	}
}
