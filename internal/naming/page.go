package naming

import (
	"iter"
	"math"
)

// PageBounds returns where page no (from 1) of a list begins and ends, as Nacos counts: what comes
// before the first page is the first, and beyond the last one there is nothing.
func PageBounds(total, no, size int) (begin, end int) {
	size = min(max(size, 0), total)
	no = max(no, 1)
	if size == 0 || no-1 > total/size {
		return total, total
	}
	begin = min((no-1)*size, total)
	return begin, min(begin+size, total)
}

// PageOf returns page no (from 1) of what list yields, and how many that is: so it looks at all of it.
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
