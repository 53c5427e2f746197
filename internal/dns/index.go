package dns

import (
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"nactor/internal/naming"
)

// Registry is this node's replica.
type Registry interface {
	View(naming.Key) *naming.View
	Services(namespace string) iter.Seq[naming.Key]
	// NamesChanged reports whether TakeNameChanges has anything to return.
	NamesChanged() bool
	// TakeNameChanges returns the services that were created or removed since the last call. Unless
	// complete is set, any service may have been.
	TakeNameChanges(namespace string) (keys []naming.Key, complete bool)
}

// index finds the services of a namespace by their names in lower case. Queries and
// [Server.Refresh] bring it up to date, so registrations do not wait for it.
type index struct {
	registry     Registry
	namespace    string
	defaultGroup string // in lower case

	sync.RWMutex
	services map[string][]*service // by "service.group"; sorted by key
	parents  map[string]int        // how many services are below a name, such as "group"
}

// service is an entry of the index.
type service struct {
	key     naming.Key
	records atomic.Pointer[records] // of the view that was last queried
}

func fullName(key naming.Key) string { return lower(key.Name + "." + key.Group) }

// update applies the registry's changes.
func (x *index) update() {
	if !x.registry.NamesChanged() {
		return
	}
	x.Lock()
	defer x.Unlock()
	keys, complete := x.registry.TakeNameChanges(x.namespace)
	if !complete {
		x.services, x.parents = map[string][]*service{}, map[string]int{}
		for key := range x.registry.Services(x.namespace) {
			x.set(key, true)
		}
	}
	for _, key := range keys {
		x.set(key, x.registry.View(key) != nil)
	}
}

// set adds or removes a service. It is idempotent.
func (x *index) set(key naming.Key, exists bool) {
	name := fullName(key)
	list := x.services[name]
	i, found := slices.BinarySearchFunc(list, key, func(s *service, key naming.Key) int { return s.key.Compare(key) })
	change := -1
	switch {
	case found == exists:
		return
	case exists:
		x.services[name] = slices.Insert(list, i, &service{key: key})
		change = 1
	case len(list) == 1:
		delete(x.services, name)
	default:
		x.services[name] = slices.Delete(list, i, i+1)
	}
	x.countParents(name, change)
	if short := len(key.Name); name[short+1:] == x.defaultGroup { // it also has a name without its group
		x.countParents(name[:short], change)
	}
}

func (x *index) countParents(name string, change int) {
	for _, parent, ok := strings.Cut(name, "."); ok; _, parent, ok = strings.Cut(parent, ".") {
		x.parents[parent] += change
		if x.parents[parent] == 0 {
			delete(x.parents, parent)
		}
	}
}

// lower changes only ASCII letters, as DNS does, and so keeps the length.
func lower(name string) string {
	var b []byte
	for i := range len(name) {
		if c := name[i]; 'A' <= c && c <= 'Z' {
			if b == nil {
				b = []byte(name)
			}
			b[i] = c - 'A' + 'a'
		}
	}
	if b == nil {
		return name
	}
	return string(b)
}
