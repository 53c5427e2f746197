package replica

import (
	"sync/atomic"

	"nactor/internal/naming"
)

// journal lists the services of one namespace that were created or removed, for a reader that has an
// index of its own. It records nothing until that reader asks. The lock of [names] guards it.
type journal struct {
	namespace string
	keys      []naming.Key
	complete  bool        // keys has all changes since the reader last asked
	unchanged atomic.Bool // complete is set, and keys is empty
}

// add records a change. If the reader stays away, the list would grow without bound. So it is dropped
// once it is longer than the list of all services.
func (j *journal) add(key naming.Key, services int) {
	if !j.complete || key.Namespace != j.namespace {
		return
	}
	j.unchanged.Store(false)
	j.keys = append(j.keys, key)
	if len(j.keys) > services {
		j.keys, j.complete = nil, false
	}
}

// NamesChanged reports whether [Views.TakeNameChanges] has anything to return.
func (s *Views) NamesChanged() bool { return !s.names.journal.unchanged.Load() }

// TakeNameChanges returns the services of a namespace that were created or removed since the last call.
// On the first call, or after very many changes, complete is false, and the caller must read
// [Views.Services] instead. There can be only one caller, with one namespace.
func (s *Views) TakeNameChanges(namespace string) (keys []naming.Key, complete bool) {
	s.names.Lock()
	defer s.names.Unlock()
	j := &s.names.journal
	keys, complete = j.keys, j.complete
	j.namespace, j.keys, j.complete = namespace, nil, true
	j.unchanged.Store(true)
	return keys, complete
}
