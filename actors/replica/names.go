package replica

import (
	"iter"
	"slices"
	"sort"
	"sync"

	"github.com/tidwall/btree"

	"nactor/internal/naming"
)

// batch is how many names are read at once. Registrations of new services wait meanwhile.
const batch = 1024

// names is the index of services by namespace. It stays sorted while services come and go, so
// that a page costs the same however many there are.
type names struct {
	sync.RWMutex
	by map[string]*index
}

// index has the services of a namespace.
type index struct{ all, empty *tree } // empty: those of them that have no instances, mostly few

type tree = btree.BTreeG[naming.Key]

func newTree() *tree {
	return btree.NewBTreeGOptions(func(a, b naming.Key) bool { return a.Compare(b) < 0 }, btree.Options{NoLocks: true})
}

// add adds a service, or notes whether it has instances now.
func (n *names) add(key naming.Key, empty bool) {
	n.Lock()
	defer n.Unlock()
	in := n.by[key.Namespace]
	if in == nil {
		if n.by == nil {
			n.by = map[string]*index{}
		}
		in = &index{newTree(), newTree()}
		n.by[key.Namespace] = in
	}
	in.all.Set(key)
	if empty {
		in.empty.Set(key)
	} else {
		in.empty.Delete(key)
	}
}

func (n *names) remove(key naming.Key) {
	n.Lock()
	defer n.Unlock()
	in := n.by[key.Namespace]
	if in == nil {
		return
	}
	in.all.Delete(key)
	in.empty.Delete(key)
	if in.all.Len() == 0 {
		delete(n.by, key.Namespace)
	}
}

// page returns a page of the services of a group, or of all groups if group is "", and how many
// there are. occupied: only those with instances count.
func (n *names) page(namespace, group string, occupied bool, no, size int) ([]naming.Key, int) {
	from, count, total := n.locate(namespace, group, occupied, no, size)
	if count == 0 {
		return nil, total
	}
	out := make([]naming.Key, 0, count)
	for k := range n.walk(from, occupied) {
		if group != "" && k.Group != group {
			break // some have gone meanwhile
		}
		if out = append(out, k); len(out) == count {
			break
		}
	}
	return out, total
}

// locate returns from where on a page is to be read, how many services it has, and how many there are in all.
func (n *names) locate(namespace, group string, occupied bool, no, size int) (from naming.Key, count, total int) {
	n.RLock()
	defer n.RUnlock()
	in := n.by[namespace]
	if in == nil {
		return from, 0, 0
	}
	before := func(k naming.Key) int { // how many that count come before k
		if occupied {
			return rank(in.all, k) - rank(in.empty, k)
		}
		return rank(in.all, k)
	}
	first, total := 0, in.all.Len()
	if occupied {
		total -= in.empty.Len()
	}
	if group != "" {
		first = before(naming.Key{Namespace: namespace, Group: group})
		total = before(naming.Key{Namespace: namespace, Group: group + "\x00"}) - first
	}
	begin, end := naming.PageBounds(total, no, size)
	if begin == end {
		return from, 0, total
	}
	place := first + begin
	if occupied && in.empty.Len() > 0 {
		place = sort.Search(in.all.Len(), func(i int) bool {
			k, _ := in.all.GetAt(i)
			return before(next(k)) > first+begin
		})
	}
	from, _ = in.all.GetAt(place)
	return from, end - begin, total
}

// walk yields the services of a namespace, sorted, from a key on; occupied: those with instances. What is added or
// removed meanwhile may be among them or not. Nothing is locked while it yields.
func (n *names) walk(from naming.Key, occupied bool) iter.Seq[naming.Key] {
	return func(yield func(naming.Key) bool) {
		var some []naming.Key
		at := from
		for size, more := 16, true; more; size = min(2*size, batch) {
			some, at, more = n.read(some[:0], size, at, occupied)
			for _, k := range some {
				if !yield(k) {
					return
				}
			}
		}
	}
}

// read appends services from a key on to some, having looked at size names, and returns where to go on.
func (n *names) read(some []naming.Key, size int, from naming.Key, occupied bool) (_ []naming.Key, rest naming.Key, more bool) {
	n.RLock()
	defer n.RUnlock()
	in := n.by[from.Namespace]
	if in == nil {
		return some, rest, false
	}
	some = slices.Grow(some, min(size, in.all.Len()))
	in.all.Ascend(from, func(k naming.Key) bool {
		if size--; size < 0 {
			rest, more = k, true
			return false
		}
		if occupied {
			if _, empty := in.empty.Get(k); empty {
				return true
			}
		}
		some = append(some, k)
		return true
	})
	return some, rest, more
}

// next returns what comes right behind a key.
func next(k naming.Key) naming.Key {
	k.Name += "\x00"
	return k
}

// rank returns how many keys come before a key.
func rank(keys *tree, key naming.Key) int {
	return sort.Search(keys.Len(), func(i int) bool {
		k, _ := keys.GetAt(i)
		return k.Compare(key) >= 0
	})
}

// of yields the services of a namespace, of all for "", sorted.
func (n *names) of(namespace string) iter.Seq[naming.Key] {
	if namespace != "" {
		return n.walk(naming.Key{Namespace: namespace}, false)
	}
	return func(yield func(naming.Key) bool) {
		for _, each := range n.namespaces() {
			for k := range n.of(each) {
				if !yield(k) {
					return
				}
			}
		}
	}
}

func (n *names) namespaces() []string {
	n.RLock()
	defer n.RUnlock()
	out := make([]string, 0, len(n.by))
	for name := range n.by {
		out = append(out, name)
	}
	slices.Sort(out)
	return out
}
