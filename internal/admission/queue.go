package admission

import (
	"container/list"
	"time"
)

// flow is a queue of requests, or a group of flows that take turns. A flow exists while it has requests.
type flow struct {
	parent   *flow
	key      any
	place    *list.Element // in the parent's turns
	children map[any]*flow
	turns    list.List // of its children or, without any, of its waiters
	size     int       // all waiters below it
}

// waiter is a request in a queue.
type waiter struct {
	since time.Time
	turn  chan struct{} // closed when it is released
	flow  *flow         // nil once it is removed
	place *list.Element
}

// add appends a waiter to the flow at path. All paths must have the same length.
func (f *flow) add(path []any, w *waiter) {
	f.size++
	if len(path) == 0 {
		w.flow, w.place = f, f.turns.PushBack(w)
		return
	}
	child := f.children[path[0]]
	if child == nil {
		if f.children == nil {
			f.children = map[any]*flow{}
		}
		child = &flow{parent: f, key: path[0]}
		child.place, f.children[path[0]] = f.turns.PushBack(child), child
	}
	child.add(path[1:], w)
}

// next returns the waiter whose turn it is, and moves its flows to the back. f must not be empty.
func (f *flow) next() *waiter {
	first := f.turns.Front()
	child, ok := first.Value.(*flow)
	if !ok {
		return first.Value.(*waiter)
	}
	f.turns.MoveToBack(first)
	return child.next()
}

// remove takes a waiter out of its queue.
func (w *waiter) remove() {
	w.flow.turns.Remove(w.place)
	for f := w.flow; f != nil; f = f.parent {
		if f.size--; f.size == 0 && f.parent != nil {
			f.parent.turns.Remove(f.place)
			delete(f.parent.children, f.key)
		}
	}
	w.flow = nil
}
