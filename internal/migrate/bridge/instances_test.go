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
		want  [2]int // before and in a freeze
	}{
		"it is persistent here":        {[]*naming.Instance{at(1, false)}, [2]int{1, 2}},
		"the new one is mirrored":      {[]*naming.Instance{at(1, false), at(3, true)}, [2]int{1, 2}},
		"it replaces a persistent one": {[]*naming.Instance{at(2, false)}, [2]int{0, 2}},
		"it is ephemeral here":         {[]*naming.Instance{at(1, true), at(2, false)}, [2]int{}},
		"the service is new":           {nil, [2]int{}},
	} {
		view := &naming.View{}
		view.SetInstances(tt.local)
		for i, frozen := range []bool{false, true} {
			if got := persistentByPart(mislabeled([]*naming.Instance{at(1, true), at(3, true)}, frozen, view)); len(got) != tt.want[i] {
				t.Errorf("%s, frozen %t: got %v, want %d persistent instances", name, frozen, got, tt.want[i])
			}
		}
	}
}
