package javanodes

import (
	"testing"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

func TestIsLost(t *testing.T) {
	var none replica
	with := func(port int, threshold float64) replica {
		return replica{service: &nacosclient.Service{
			Meta: naming.ServiceMeta{ProtectThreshold: threshold}, Instances: []*naming.Instance{{IP: "127.0.0.1", Port: port}},
		}}
	}
	for _, c := range []struct {
		name        string
		before, now []replica
		lost        bool
	}{
		{"missing at one node while instances change", []replica{with(1, 0.5), none}, []replica{with(2, 0.5), none}, true},
		{"its creation was in flight", []replica{with(1, 0), none}, []replica{with(2, 0), with(2, 0)}, false},
		{"it was deleted", []replica{with(1, 0), none}, []replica{none, none}, false},
		{"its settings change", []replica{with(1, 0.5), none}, []replica{with(1, 0.7), none}, false},
		{"a node lags behind the instances", []replica{with(2, 0), with(1, 0)}, []replica{with(3, 0), with(2, 0)}, false},
		{"a node lags behind a reset of the settings", []replica{with(2, 0), with(1, 0.5)}, []replica{with(3, 0), with(2, 0.5)}, false},
	} {
		if got := isLost(c.before, c.now); got != c.lost {
			t.Errorf("%s: lost is %v", c.name, got)
		}
	}
}
