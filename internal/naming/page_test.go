package naming

import (
	"math"
	"slices"
	"testing"
)

// PageOf on an iterator agrees with PageBounds on a slice.
func TestPageOf(t *testing.T) {
	numbers := []int{math.MinInt, -1, 0, 1, 2, 3, 4, 10, 11, 12, math.MaxInt}
	for _, length := range []int{0, 1, 10, 11} {
		list := make([]int, length)
		for i := range list {
			list[i] = i
		}
		for _, no := range numbers {
			for _, size := range numbers {
				begin, end := PageBounds(length, no, size)
				if got, total := PageOf(slices.Values(list), no, size); total != length || !slices.Equal(got, list[begin:end]) {
					t.Errorf("page %d of %d in %d: %v of %d, want %v", no, size, length, got, total, list[begin:end])
				}
			}
		}
	}
}
