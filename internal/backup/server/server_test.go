package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSortedAfter(t *testing.T) {
	for _, count := range []int{0, 1, maxObjects, 5*maxObjects + 7} {
		ids := make([]string, count)
		for i := range ids {
			ids[i] = fmt.Sprint(i)
		}
		sorted := slices.Sorted(slices.Values(ids))
		rand.New(rand.NewPCG(1, 2)).Shuffle(count, func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
		for _, from := range []int{0, count / 3, count} {
			after := ""
			if from > 0 {
				after = sorted[from-1]
			}
			got := slices.Collect(sortedAfter(slices.Values(ids), func(id string) string { return id }, after))
			if !slices.Equal(got, sorted[from:]) {
				t.Errorf("%d of %d come after %q, want %d", len(got), count, after, count-from)
			}
		}
	}
}
