package center

import (
	"iter"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/tidwall/btree"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// SearchResult is a config that matches a search.
type SearchResult struct {
	configs.Key
	*configs.Summary
}

// index has the main configs in two orders. In one of them, the configs of a namespace, of a group or
// with a data ID are adjacent, and sorted by key.
type index struct {
	byDataID, byGroup *btree.BTreeG[*SearchResult]
	revision          uint64                     // counts the changes
	recent            [recentChanges]configs.Key // by revision, as a ring
}

// recentChanges is how far [Service.ChangedSince] reaches back.
const recentChanges = 1024

// fields returns the fields of a key, the most significant first.
type fields func(*configs.Key) [3]string

func dataIDFirst(k *configs.Key) [3]string { return [3]string{k.Namespace, k.DataID, k.Group} }
func groupFirst(k *configs.Key) [3]string  { return [3]string{k.Namespace, k.Group, k.DataID} }

func newIndex() index {
	tree := func(of fields) *btree.BTreeG[*SearchResult] {
		return btree.NewBTreeGOptions(func(a, b *SearchResult) bool {
			x, y := of(&a.Key), of(&b.Key)
			return slices.Compare(x[:], y[:]) < 0
		}, btree.Options{NoLocks: true})
	}
	return index{byDataID: tree(dataIDFirst), byGroup: tree(groupFirst)}
}

// put records a key's new entry, which may be nil.
func (x *index) put(k configs.Key, e *configs.Entry) {
	x.recent[x.revision%recentChanges] = k
	x.revision++
	item := &SearchResult{Key: k}
	if e == nil || e.Main == nil {
		x.byDataID.Delete(item)
		x.byGroup.Delete(item)
		return
	}
	item.Summary = e.Main
	x.byDataID.Set(item)
	x.byGroup.Set(item)
}

// span is a range of positions in one order.
type span struct {
	tree       *btree.BTreeG[*SearchResult]
	begin, end int
}

// narrow returns the configs that may match q, and whether all of them do.
func (x *index) narrow(q configs.Search) (_ span, exact bool) {
	isName := func(pattern string) bool { return pattern != "" && (!q.Blur || !strings.Contains(pattern, "*")) }
	isAny := func(pattern string) bool { return pattern == "" || (q.Blur && pattern == "*") }
	tree, of, prefix := x.byDataID, fields(dataIDFirst), []string{q.Namespace}
	switch {
	case isName(q.DataID):
		prefix, exact = append(prefix, q.DataID), isAny(q.Group)
	case isName(q.Group):
		tree, of = x.byGroup, groupFirst
		prefix, exact = append(prefix, q.Group), isAny(q.DataID)
	default:
		exact = isAny(q.Group) && isAny(q.DataID)
	}
	compare := func(i int) int {
		item, _ := tree.GetAt(i)
		all := of(&item.Key)
		return slices.Compare(all[:len(prefix)], prefix)
	}
	begin := sort.Search(tree.Len(), func(i int) bool { return compare(i) >= 0 })
	end := sort.Search(tree.Len(), func(i int) bool { return compare(i) > 0 })
	return span{tree, begin, end}, exact && q.AppName == "" && len(q.Tags) == 0
}

// matching yields the configs of the span that match q.
func (s span) matching(q configs.Search) iter.Seq[SearchResult] {
	return func(yield func(SearchResult) bool) {
		left := s.end - s.begin
		if left == 0 {
			return
		}
		first, _ := s.tree.GetAt(s.begin)
		s.tree.Ascend(first, func(c *SearchResult) bool {
			left--
			if q.Matches(c.Key, c.Summary) && !yield(*c) {
				return false
			}
			return left > 0
		})
	}
}

// Search returns the matching configs, sorted by key.
func (s *Service) Search(q configs.Search) []SearchResult {
	s.mu.RLock()
	defer s.mu.RUnlock()
	candidates, _ := s.index.narrow(q)
	return slices.Collect(candidates.matching(q))
}

// SearchPage returns page no (from 1) of [Service.Search], and the total. The configs of a namespace or
// a group are not scanned unless there is another filter.
func (s *Service) SearchPage(q configs.Search, no, size int) (page []SearchResult, total int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	candidates, exact := s.index.narrow(q)
	if !exact {
		return naming.PageOf(candidates.matching(q), no, size)
	}
	total = candidates.end - candidates.begin
	begin, end := naming.PageBounds(total, no, size)
	return slices.Collect(span{candidates.tree, candidates.begin + begin, candidates.begin + end}.matching(q)), total
}

// ChangedSince returns the current revision, and the keys that may have changed since an earlier one.
// complete is false if that was too long ago.
func (s *Service) ChangedSince(earlier uint64) (revision uint64, keys []configs.Key, complete bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	x := &s.index
	if x.revision-earlier > recentChanges {
		return x.revision, nil, false
	}
	for r := earlier; r < x.revision; r++ {
		keys = append(keys, x.recent[r%recentChanges])
	}
	return x.revision, keys, true
}

// GrayOnly returns the keys that have gray releases but no main config, sorted.
func (s *Service) GrayOnly() []configs.Key {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.SortedFunc(maps.Keys(s.grayOnly), configs.Key.Compare)
}
