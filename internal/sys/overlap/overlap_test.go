package overlap

import (
	"math/rand/v2"
	"testing"
)

func TestRepeats(t *testing.T) {
	span := func(from, to uint64) Sketch {
		var hashes []uint32
		for member := from; member < to; member++ {
			hashes = append(hashes, uint32(rand.NewPCG(member, member).Uint64()))
		}
		return New(hashes, 512)
	}
	for name, tc := range map[string]struct {
		sets        []Sketch
		want, slack int
		estimated   bool
	}{
		"empty or damaged":   {sets: []Sketch{{}, {Count: 3, Hashes: []byte{1}}}},
		"small":              {sets: []Sketch{span(0, 512), span(500, 600), span(510, 520)}, want: 22},
		"large and disjoint": {sets: []Sketch{span(0, 5000), span(5000, 6000)}},
		"large and equal":    {sets: []Sketch{span(0, 5000), span(0, 5000), span(0, 5000)}, want: 10_000, estimated: true},
		"large":              {sets: []Sketch{span(0, 8000), span(2000, 10_000), span(0, 100)}, want: 6100, slack: 500, estimated: true},
	} {
		got, estimated := Repeats(tc.sets)
		if got < tc.want-tc.slack || got > tc.want+tc.slack || estimated != tc.estimated {
			t.Errorf("%s: got %d repeats (estimated: %t), want %d ± %d (%t)", name, got, estimated, tc.want, tc.slack, tc.estimated)
		}
	}
}
