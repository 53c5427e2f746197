package bridge

import (
	"testing"

	"nactor/internal/naming"
)

func TestMislabeled(t *testing.T) {
	at := func(port int, ephemeral bool) *naming.Instance {
		return &naming.Instance{IP: "127.0.0.1", Port: port, Cluster: "DEFAULT", Ephemeral: ephemeral}
	}
	for name, tt := range map[string]struct {
		local []*naming.Instance
		want  int
	}{
		"it is persistent here":        {[]*naming.Instance{at(1, false)}, 2},
		"the new one is mirrored":      {[]*naming.Instance{at(1, false), at(3, true)}, 2},
		"it replaces a persistent one": {[]*naming.Instance{at(2, false)}, 2},
		"it is ephemeral here":         {[]*naming.Instance{at(1, true), at(2, false)}, 0},
		"the service is new":           {nil, 0},
	} {
		view := &naming.View{}
		view.SetInstances(tt.local)
		if got := persistentByPart(mislabeled([]*naming.Instance{at(1, true), at(3, true)}, view)); len(got) != tt.want {
			t.Errorf("%s: got %v, want %d persistent instances", name, got, tt.want)
		}
	}
}
