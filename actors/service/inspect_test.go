package service

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"nactor/internal/naming"
)

func numberedKey(i int) naming.Key {
	return naming.Key{Namespace: fmt.Sprint("namespace-", i%12), Group: naming.DefaultGroup, Name: fmt.Sprint("providers:com.example.Orders", i)}
}

func TestHeadFollowsChanges(t *testing.T) {
	var d directory
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		key := numberedKey(random.IntN(1000))
		if e := d.find(key); e != nil {
			d.drop(e)
		} else {
			d.add(key)
		}
		sh, n := d.shard(key.Partition()), random.IntN(12)
		var got, want []string
		for key := range sh.entries {
			want = append(want, key.String())
		}
		slices.Sort(want)
		head, total := sh.head(n)
		for _, e := range head {
			got = append(got, e.key.String())
		}
		if total != len(want) || !slices.Equal(got, want[:min(n, total)]) {
			t.Fatalf("the first %d of %d are %q, but all are %q", n, total, got, want)
		}
	}
}

// Most changes come after the first page of actors, and must not make that page visit all services.
func TestLaterChangesKeepTheHead(t *testing.T) {
	var d directory
	for i := range 1000 {
		d.add(numberedKey(i))
	}
	later := naming.Key{Namespace: "z", Group: "g", Name: "s"}
	sh := d.shard(later.Partition())
	sh.head(2)
	d.drop(d.add(later))
	if n := len(sh.first); n != 2 {
		t.Errorf("%d of the first 2 entries are still known", n)
	}
}
