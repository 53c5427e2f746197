package replica

import (
	"iter"
	"slices"
	"sort"
	"sync"

	"github.com/tidwall/btree"

	"nactor/internal/naming"
)

// batch limits how many names are read while holding the lock, which blocks the registration of new
// services.
const batch = 1024

// names is the index of services by namespace. It stays sorted while services come and go, so
// that a page costs the same however many there are.
type names struct {
	sync.RWMutex
	byNamespace map[string]*index
	journal     journal
}

// index has the services of a namespace.
type index struct{ all, empty *tree } // empty is the subset without instances, usually small

type tree = btree.BTreeG[naming.Key]

func newTree() *tree {
	return btree.NewBTreeGOptions(func(a, b naming.Key) bool { return a.Compare(b) < 0 }, btree.Options{NoLocks: true})
}

// add adds a service, or updates whether it is empty.
func (n *names) add(key naming.Key, empty bool) {
	n.Lock()
	defer n.Unlock()
	in := n.byNamespace[key.Namespace]
	if in == nil {
		if n.byNamespace == nil {
			n.byNamespace = map[string]*index{}
		}
		in = &index{newTree(), newTree()}
		n.byNamespace[key.Namespace] = in
	}
	if _, existed := in.all.Set(key); !existed {
		n.journal.add(key, in.all.Len())
	}
	if empty {
		in.empty.Set(key)
	} else {
		in.empty.Delete(key)
	}
}

func (n *names) remove(key naming.Key) {
	n.Lock()
	defer n.Unlock()
	in := n.byNamespace[key.Namespace]
	if in == nil {
		return
	}
	in.all.Delete(key)
	in.empty.Delete(key)
	n.journal.add(key, in.all.Len())
	if in.all.Len() == 0 {
		delete(n.byNamespace, key.Namespace)
	}
}

// page returns a page of the services of a group, or of all groups if group is "", and their total.
// With nonEmpty, only services with instances count.
func (n *names) page(namespace, group string, nonEmpty bool, no, size int) ([]naming.Key, int) {
	from, count, total := n.locate(namespace, group, nonEmpty, no, size)
	if count == 0 {
		return nil, total
	}
	out := make([]naming.Key, 0, count)
	for k := range n.walk(from, nonEmpty) {
		if group != "" && k.Group != group {
			break // some were removed meanwhile
		}
		if out = append(out, k); len(out) == count {
			break
		}
	}
	return out, total
}

// locate returns the first key of a page, its length, and the total number of services.
func (n *names) locate(namespace, group string, nonEmpty bool, no, size int) (from naming.Key, count, total int) {
	n.RLock()
	defer n.RUnlock()
	in := n.byNamespace[namespace]
	if in == nil {
		return from, 0, 0
	}
	before := func(k naming.Key) int { // number of matching services before k
		if nonEmpty {
			return rank(in.all, k) - rank(in.empty, k)
		}
		return rank(in.all, k)
	}
	first, total := 0, in.all.Len()
	if nonEmpty {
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
	pos := first + begin
	if nonEmpty && in.empty.Len() > 0 {
		pos = sort.Search(in.all.Len(), func(i int) bool {
			k, _ := in.all.GetAt(i)
			return before(next(k)) > first+begin
		})
	}
	from, _ = in.all.GetAt(pos)
	return from, end - begin, total
}

// walk yields the services of a namespace in order, starting at from; with nonEmpty, only those
// with instances. Concurrent changes may or may not be seen. No lock is held while it yields.
func (n *names) walk(from naming.Key, nonEmpty bool) iter.Seq[naming.Key] {
	return func(yield func(naming.Key) bool) {
		var keys []naming.Key
		at := from
		for size, more := 16, true; more; size = min(2*size, batch) {
			keys, at, more = n.read(keys[:0], size, at, nonEmpty)
			for _, k := range keys {
				if !yield(k) {
					return
				}
			}
		}
	}
}

// read scans up to size names starting at from, appends the matching ones to keys, and returns
// where to continue.
func (n *names) read(keys []naming.Key, size int, from naming.Key, nonEmpty bool) (_ []naming.Key, rest naming.Key, more bool) {
	n.RLock()
	defer n.RUnlock()
	in := n.byNamespace[from.Namespace]
	if in == nil {
		return keys, rest, false
	}
	keys = slices.Grow(keys, min(size, in.all.Len()))
	in.all.Ascend(from, func(k naming.Key) bool {
		if size--; size < 0 {
			rest, more = k, true
			return false
		}
		if nonEmpty {
			if _, empty := in.empty.Get(k); empty {
				return true
			}
		}
		keys = append(keys, k)
		return true
	})
	return keys, rest, more
}

// next returns the smallest key greater than k.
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

// services yields the services of a namespace, or of all namespaces for "", in order.
func (n *names) services(namespace string) iter.Seq[naming.Key] {
	if namespace != "" {
		return n.walk(naming.Key{Namespace: namespace}, false)
	}
	return func(yield func(naming.Key) bool) {
		for _, each := range n.namespaces() {
			for k := range n.walk(naming.Key{Namespace: each}, false) {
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
	out := make([]string, 0, len(n.byNamespace))
	for name := range n.byNamespace {
		out = append(out, name)
	}
	slices.Sort(out)
	return out
}
