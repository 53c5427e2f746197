package naming

import (
	"strings"
	"testing"
)

func TestGrowth(t *testing.T) {
	at := func(port, metadata int) *Instance {
		return &Instance{IP: "127.0.0.1", Port: port, Cluster: DefaultCluster, Metadata: MetadataOf(map[string]string{"": strings.Repeat("m", metadata)})}
	}
	listed := &View{}
	listed.SetInstances([]*Instance{at(1, 1000)})
	addr := at(1, 0).Addr()
	for name, tt := range map[string]struct {
		view         *View
		cmd          Command
		items, bytes int
	}{
		"a first instance":           {nil, Register{Instance: at(1, 10)}, 1, 10},
		"another one":                {listed, Register{Instance: at(2, 10)}, 1, 10},
		"a listed one":               {listed, Register{Instance: at(1, 1010)}, 0, 0},
		"much more metadata":         {listed, Register{Instance: at(1, 3000)}, 0, 2000},
		"a light heartbeat":          {nil, Beat{Addr: addr}, 0, 0},
		"a heartbeat that registers": {nil, Beat{Addr: addr, Instance: at(1, 10)}, 1, 10},
		"taking one offline":         {listed, Update{Addr: addr}, 0, 0},
		"a deregistration":           {nil, Deregister{Addr: addr}, 0, 0},
		"a service":                  {nil, InDataModel{V1, CreateService{}}, 1, 0},
	} {
		if items, bytes := Growth(tt.view, tt.cmd); items != tt.items || bytes != tt.bytes {
			t.Errorf("%s: %d items and %d bytes, want %d and %d", name, items, bytes, tt.items, tt.bytes)
		}
	}
}
