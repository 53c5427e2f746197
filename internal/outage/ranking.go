package outage

import (
	"cmp"
	"time"

	"github.com/tidwall/btree"

	"nactor/internal/naming"
)

// rank orders losses by how much they are worth keeping. Those without consumers come first, oldest
// first, which is also the order in which they expire.
type rank struct {
	consumers int
	touched   time.Time
	service   naming.Key
}

func newRanking() *btree.BTreeG[*rank] {
	less := func(a, b *rank) bool {
		if c := cmp.Or(cmp.Compare(a.consumers, b.consumers), a.touched.Compare(b.touched)); c != 0 {
			return c < 0
		}
		return a.service.Compare(b.service) < 0
	}
	return btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})
}

// rerank moves a loss to its place in the ranking.
func (t *Tracker) rerank(l *loss) {
	next := rank{len(l.Consumers), l.touched, l.Service}
	if next != l.rank {
		t.ranking.Delete(&l.rank)
		l.rank = next
		t.ranking.Set(&l.rank)
	}
}

// markAged marks the losses that have been without consumers for the given age since the last round.
func (t *Tracker) markAged(age time.Duration, now time.Time) {
	t.ranking.Ascend(&rank{touched: t.lastRound.Add(-age)}, func(r *rank) bool {
		aged := r.consumers == 0 && now.Sub(r.touched) >= age
		if aged {
			t.dirty.add(r.service)
		}
		return aged
	})
}

// crowded reports whether another loss would evict one that is still reported.
func (t *Tracker) crowded(now time.Time) bool {
	least, _ := t.ranking.Min()
	return t.ranking.Len() >= t.cfg.MaxLosses && (least.consumers > 0 || now.Sub(least.touched) < spreadTime)
}

// evict removes the losses beyond the limit that have been without a consumer for longest.
func (t *Tracker) evict() {
	for t.ranking.Len() > t.cfg.MaxLosses {
		least, _ := t.ranking.Min()
		t.forget(least.service)
	}
}
