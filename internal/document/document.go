// Package document has small durable values that all nodes share, and what a node does to follow them.
package document

import (
	"context"
	"sync/atomic"
)

// Store keeps small durable values with a version, changed by compare-and-set. All nodes of a cluster have the same.
type Store interface {
	// Document returns a document as this node has it, and its version: 0, there is none.
	Document(name string) (value []byte, version uint64, err error)

	// PutDocument replaces the document of a version (0: makes it), and returns the new
	// version, which is the next number. Those who follow documents on this node know the
	// newest state by then. It is refused when the document has another version, which is
	// persistence.ErrConflict, for names of 0 or more than 128 bytes and for values of more
	// than 1 MiB. When ctx ends first the change may still take effect.
	PutDocument(ctx context.Context, name string, version uint64, value []byte) (uint64, error)

	// OnDocument calls f with the newest state of each document that changes from now on,
	// on whichever node, after it is durable here: one call at a time, versions only grow,
	// and one may be left out when the next is there already. f must not call PutDocument
	// and wait for it.
	OnDocument(f func(name string, value []byte, version uint64))
}

// Follow has take told of a document as it is, and of each later version. failed gets the errors of later ones.
func Follow(s Store, name string, take func(value []byte, version uint64) error, failed func(error)) error {
	s.OnDocument(func(changed string, value []byte, version uint64) {
		if changed != name {
			return
		}
		if err := take(value, version); err != nil {
			failed(err)
		}
	})
	value, version, err := s.Document(name)
	if err != nil {
		return err
	}
	return take(value, version)
}

// Watched is what the newest version says that this node has heard of.
type Watched[T any] struct{ now atomic.Pointer[versioned[T]] }

type versioned[T any] struct {
	value   T
	version uint64
}

// Note takes up a version, and reports whether it is news. Nothing goes back.
func (w *Watched[T]) Note(value T, version uint64) (news bool) {
	next := &versioned[T]{value, version}
	for {
		old := w.now.Load()
		if old != nil && old.version >= version {
			return false
		}
		if w.now.CompareAndSwap(old, next) {
			return true
		}
	}
}

// Newest returns what was noted last, with its version; the zero value when there is nothing yet.
func (w *Watched[T]) Newest() (value T, version uint64) {
	if v := w.now.Load(); v != nil {
		return v.value, v.version
	}
	return value, 0
}
