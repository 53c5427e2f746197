package center

import (
	"testing"

	"nactor/internal/configs"
)

// A restored database can give one config the ID that another had.
func TestSwappedIDs(t *testing.T) {
	s := &Service{entries: map[configs.Key]*configs.Entry{}, byID: map[int64]configs.Key{}, counts: map[string]int{}, index: newIndex()}
	a, b := configs.Key{DataID: "a"}, configs.Key{DataID: "b"}
	for i, k := range []configs.Key{a, b, b, a} {
		s.put(k, &configs.Entry{Main: &configs.Summary{ID: int64(i % 2)}}, withdrawal{}, &update{})
	}
	first, _ := s.ByID(0)
	second, _ := s.ByID(1)
	if first != b || second != a || s.Total() != 2 {
		t.Errorf("%v, %v, %d in all", first, second, s.Total())
	}
}
