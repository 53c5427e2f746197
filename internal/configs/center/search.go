package center

import (
	"cmp"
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

// index has the main configs, sorted by each field. In one of the trees, the configs of a namespace, of a
// group or with a data ID are adjacent, and sorted by key.
type index struct {
	by       [fields]*btree.BTreeG[*SearchResult]
	revision uint64                     // counts the changes
	recent   [recentChanges]configs.Key // by revision, as a ring
}

// recentChanges is how far [Service.ChangedSince] reaches back.
const recentChanges = 1024

func newIndex() (x index) {
	for f := range fields {
		x.by[f] = btree.NewBTreeGOptions(func(a, b *SearchResult) bool { return f.compare(a, b) < 0 }, btree.Options{NoLocks: true})
	}
	return x
}

// put replaces a key's entry. Either entry may be nil.
func (x *index) put(k configs.Key, old, e *configs.Entry) {
	x.recent[x.revision%recentChanges] = k
	x.revision++
	if old != nil && old.Main != nil {
		item := &SearchResult{k, old.Main}
		for _, tree := range x.by {
			tree.Delete(item)
		}
	}
	if e != nil && e.Main != nil {
		item := &SearchResult{k, e.Main}
		for _, tree := range x.by {
			tree.Set(item)
		}
	}
}

// span is a range of positions in one order.
type span struct {
	tree       *btree.BTreeG[*SearchResult]
	begin, end int
}

// narrow returns the configs that may match q, sorted by key, and whether all of them do.
func (x *index) narrow(q configs.Search) (_ span, exact bool) {
	isName := func(pattern string) bool { return pattern != "" && (!q.Blur || !strings.Contains(pattern, "*")) }
	isAny := func(pattern string) bool { return pattern == "" || (q.Blur && pattern == "*") }
	tree, compareName := x.by[ByDataID], func(*SearchResult) int { return 0 }
	switch {
	case isName(q.DataID):
		compareName, exact = func(c *SearchResult) int { return strings.Compare(c.DataID, q.DataID) }, isAny(q.Group)
	case isName(q.Group):
		tree = x.by[byGroup]
		compareName, exact = func(c *SearchResult) int { return strings.Compare(c.Group, q.Group) }, isAny(q.DataID)
	default:
		exact = isAny(q.Group) && isAny(q.DataID)
	}
	compare := func(i int) int {
		c, _ := tree.GetAt(i)
		return cmp.Or(strings.Compare(c.Namespace, q.Namespace), compareName(c))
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

// SearchPage returns page no (from 1) of the matching configs, and their total. It scans neither a whole
// namespace, nor a whole group in the order of the keys.
func (s *Service) SearchPage(q configs.Search, order Order, no, size int) (page []SearchResult, total int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	candidates, indexed := s.index.narrow(q)
	total = candidates.end - candidates.begin
	if !indexed || (order.By != ByDataID && total < s.counts[q.Namespace]) {
		found := slices.Collect(candidates.matching(q))
		order.Sort(found)
		return naming.PageOf(slices.Values(found), no, size)
	}
	if order.By != ByDataID {
		candidates.tree = s.index.by[order.By]
	}
	begin, end := naming.PageBounds(total, no, size)
	if order.Reversed {
		begin, end = total-end, total-begin
	}
	page = slices.Collect(span{candidates.tree, candidates.begin + begin, candidates.begin + end}.matching(q))
	if order.Reversed {
		slices.Reverse(page)
	}
	return page, total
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
