package center

import (
	"cmp"
	"slices"
	"strings"

	"nactor/internal/sys/ipaddr"
)

// Order is an order of the configs of a namespace. The zero value is that of their keys.
type Order struct {
	By       Field
	Reversed bool
}

// Field is what configs are sorted by. Their keys break ties.
type Field uint8

// The fields.
const (
	ByDataID Field = iota
	ByModified
	ByAuthor
	byGroup
	fields
)

// compare keeps the configs of a namespace adjacent, so they have the same positions for each field.
func (f Field) compare(a, b *SearchResult) int {
	c := strings.Compare(a.Namespace, b.Namespace)
	switch {
	case c != 0:
	case f == ByModified:
		c = cmp.Compare(a.Modified, b.Modified)
	case f == ByAuthor && a.User != b.User:
		c = strings.Compare(a.User, b.User)
	case f == ByAuthor && a.IP != b.IP:
		c = ipaddr.Compare(a.IP, b.IP)
	case f == byGroup:
		c = strings.Compare(a.Group, b.Group)
	}
	if c != 0 {
		return c
	}
	return a.Key.Compare(b.Key)
}

// Sort reorders a result of [Service.Search].
func (o Order) Sort(list []SearchResult) {
	if o.By != ByDataID {
		slices.SortFunc(list, func(a, b SearchResult) int { return o.By.compare(&a, &b) })
	}
	if o.Reversed {
		slices.Reverse(list)
	}
}
