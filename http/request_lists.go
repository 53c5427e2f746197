package http

import (
	"iter"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// pageOf returns page no (from 1) of list.
func pageOf[T any](list []T, no, size int) []T {
	begin, end := naming.PageBounds(len(list), no, size)
	return list[begin:end]
}

// filterSeq yields the elements for which keep returns true.
func filterSeq[T any](list iter.Seq[T], keep func(T) bool) iter.Seq[T] {
	return func(yield func(T) bool) {
		for x := range list {
			if keep(x) && !yield(x) {
				return
			}
		}
	}
}

// concatSeq yields the elements of each list in turn.
func concatSeq[T any](lists ...iter.Seq[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, list := range lists {
			for x := range list {
				if !yield(x) {
					return
				}
			}
		}
	}
}

// pageOfSeq returns page no (from 1) of a list whose length is known. It stops at the end of the page.
func pageOfSeq[T any](list iter.Seq[T], length, no, size int) (page []T) {
	begin, end := naming.PageBounds(length, no, size)
	i := 0
	for x := range list {
		if i == end {
			break
		}
		if i >= begin {
			page = append(page, x)
		}
		i++
	}
	return page
}

// mapSlice maps list through f. The result is never nil, which JSON would render as null.
func mapSlice[T, R any](list []T, f func(T) R) []R {
	out := make([]R, len(list))
	for i, x := range list {
		out[i] = f(x)
	}
	return out
}

// untruncated returns a list from all nodes, or an error if a node has returned only a part of its own.
// Nacos's responses have no field that could say so.
func untruncated[T any](list T, coverage naming.Coverage) (T, error) {
	if coverage == naming.Truncated {
		return list, errdefs.Unavailable("another node has returned only a part of this list, because it is slow or the list is too long: " +
			"retry later, or narrow the request")
	}
	return list, nil
}
