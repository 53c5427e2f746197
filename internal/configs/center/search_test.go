package center_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/naming"
)

// After random changes, each page from the index equals that of a scan, and each deleted config is listed.
func TestSearchEqualsScan(t *testing.T) {
	s, err := center.New(center.Config{Store: &configstest.Memory{}})
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	published := map[configs.Key]bool{} // false once it is deleted
	for i := range 400 {
		name := configs.Name{Key: configs.NewKey(pick("", "n", "n2"), pick("g", "g2", "h"), pick("a", "a.b", "b", "c"))}
		switch random.IntN(4) {
		case 0:
			err = s.Remove(t.Context(), name, configs.Author{})
			if published[name.Key] {
				published[name.Key] = false
			}
		case 1:
			err = s.Publish(t.Context(), &configs.Publish{Name: name.Key.Tagged("t"), Content: fmt.Sprint(i)})
		default:
			err = s.Publish(t.Context(), &configs.Publish{Name: name, Content: fmt.Sprint(i), AppName: new(pick("x", "y")), By: configs.Author{User: pick("u", "v")}})
			published[name.Key] = true
		}
		if err != nil {
			t.Fatal(err)
		}
		q := configs.Search{
			Namespace: pick("", "n", "m"), Group: pick("", "", "*", "g", "g*"), DataID: pick("", "", "*", "a", "a*"),
			AppName: pick("", "", "x"), Blur: i%2 == 0,
		}
		var matching []center.SearchResult
		var deleted []configs.Key
		for _, k := range slices.SortedFunc(maps.Keys(published), configs.Key.Compare) {
			if published[k] && q.Matches(k, s.Entry(k).Main) {
				matching = append(matching, center.SearchResult{Key: k, Summary: s.Entry(k).Main})
			}
			if !published[k] && k.Namespace == q.Namespace {
				deleted = append(deleted, k)
			}
		}
		order := center.Order{By: center.Field(random.IntN(3)), Reversed: random.IntN(2) == 0}
		order.Sort(matching)
		no, size := 1+random.IntN(3), random.IntN(5)
		want, wantTotal := naming.PageOf(slices.Values(matching), no, size)
		if got, total := s.SearchPage(q, order, no, size); total != wantTotal || !slices.Equal(got, want) {
			t.Fatalf("page %d of %+v by %v: got %v of %d, want %v of %d", no, q, order, got, total, want, wantTotal)
		}
		got, err := s.Deleted(q.Namespace)
		if slices.SortFunc(got, configs.Key.Compare); err != nil || !slices.Equal(got, deleted) {
			t.Fatalf("deleted: got %v, %v, want %v", got, err, deleted)
		}
	}
}
