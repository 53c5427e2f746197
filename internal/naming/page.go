package naming

import (
	"iter"
	"math"
)

// PageBounds returns the index range of page no (1-based). As in Nacos, a page number below 1 means
// the first page, and pages past the end are empty.
func PageBounds(total, no, size int) (begin, end int) {
	size = min(max(size, 0), total)
	no = max(no, 1)
	if size == 0 || no-1 > total/size {
		return total, total
	}
	begin = min((no-1)*size, total)
	return begin, min(begin+size, total)
}

// PageOf returns page no (1-based) of list and the total length. It iterates over the whole list.
func PageOf[T any](list iter.Seq[T], no, size int) (page []T, total int) {
	begin, end := PageBounds(math.MaxInt, no, size)
	for x := range list {
		if begin <= total && total < end {
			page = append(page, x)
		}
		total++
	}
	return page, total
}
