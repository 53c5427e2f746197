package services

import (
	"testing"
	"time"

	"nactor/internal/naming"
)

// A stalled server marks instances unhealthy because it has not processed their heartbeats yet.
// They stay healthy locally unless the server keeps listing them as unhealthy.
func TestStalledServer(t *testing.T) {
	var s Service
	now := naming.Instant(0)
	list := func(healthy bool) {
		s.Listed(now, []*naming.Instance{{IP: "10.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: healthy, Ephemeral: true}})
	}
	healthy := func(after time.Duration) bool {
		now = now.Add(after)
		p := s.Step(now, nil, naming.MirrorClient("here"))
		if len(p.Local) != 1 {
			t.Fatalf("at %v: got %d commands, want 1", now, len(p.Local))
		}
		return p.Local[0].(naming.Register).Instance.Healthy
	}
	s.Connected(now)
	list(true)
	s.Disconnected()
	now = now.Add(time.Minute)
	s.Connected(now)
	list(false)
	if !healthy(time.Second) {
		t.Error("the instance became unhealthy without a grace period")
	}
	list(true)
	if list(false); !healthy(time.Second) {
		t.Error("the grace period did not restart after a healthy listing")
	}
	if list(false); healthy(HeartbeatGrace) {
		t.Error("the instance is still healthy after HeartbeatGrace")
	}
	now = now.Add(ReconnectGrace)
	list(true)
	if list(false); healthy(0) {
		t.Error("the instance got a grace period after ReconnectGrace had ended")
	}
}

// A new bridge has no grace period: an instance that leaves the remote is removed locally at once.
func TestFirstConnection(t *testing.T) {
	var s Service
	local, mirror := &naming.View{}, naming.MirrorClient("here")
	s.Disconnected()
	s.Connected(0)
	s.Listed(1, []*naming.Instance{{IP: "10.0.0.1", Port: 80, Cluster: "DEFAULT", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}})
	for _, cmd := range s.Step(1, local, mirror).Local {
		local.Instances = append(local.Instances, cmd.(naming.Register).Instance)
	}
	s.Listed(2, nil)
	if p := s.Step(2, local, mirror); len(local.Instances) != 1 || len(p.Local) != 1 || p.Next != 0 {
		t.Errorf("%d instances, then %+v", len(local.Instances), p)
	}
}
