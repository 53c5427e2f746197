package doctor

import (
	"math"
	"testing"

	"nactor/internal/nacosclient/admin"
)

func TestDistances(t *testing.T) {
	for name, tt := range map[string]struct {
		places      []float64 // of the nodes a, b and so on, in ms along a line
		remote, far string
	}{
		"standalone":       {places: []float64{0}},
		"one city":         {places: []float64{0, 0.2, 3}},
		"three cities":     {places: []float64{0, 30, 70}},
		"2+2+1":            {places: []float64{0, 0.2, 2, 2.2, 35}, far: "e"},
		"3+2":              {places: []float64{0, 0.2, 0.4, 35, 35.2}, far: "de"},
		"one is marked":    {places: []float64{0, 0.2, 0.4, 35, 35.2}, remote: "d", far: "e"},
		"a link is broken": {places: []float64{0, 0, 2, 35, 35}},
	} {
		var all []member
		for i, from := range tt.places {
			m := member{address: string(rune('a' + i))}
			for j, to := range tt.places {
				n := admin.Member{Address: string(rune('a' + j))}
				n.ExtendInfo.RoundTripMillis = math.Abs(to - from)
				n.ExtendInfo.Remote = n.Address == tt.remote
				m.nodes = append(m.nodes, n)
			}
			all = append(all, m)
		}
		far := ""
		for _, f := range checkDistances(all) {
			far += f.Found[:1]
		}
		if far != tt.far {
			t.Errorf("%s: the far nodes are %q, want %q", name, far, tt.far)
		}
	}
}
