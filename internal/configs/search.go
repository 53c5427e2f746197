package configs

import (
	"slices"

	"nactor/internal/naming"
)

// Search says which configurations of a namespace are meant. What is empty matches all.
type Search struct {
	Namespace     string
	Group, DataID string
	AppName       string
	Tags          []string // one of them is enough
	Blur          bool     // * stands for any text in names
}

// Matches reports whether a configuration is meant.
func (q *Search) Matches(k Key, s *Summary) bool {
	if k.Namespace != q.Namespace || q.AppName != "" && s.AppName != q.AppName || !q.name(q.Group, k.Group) || !q.name(q.DataID, k.DataID) {
		return false
	}
	return len(q.Tags) == 0 || slices.ContainsFunc(q.Tags, func(t string) bool { return slices.Contains(s.Tags, t) })
}

func (q *Search) name(pattern, name string) bool {
	switch {
	case pattern == "":
		return true
	case !q.Blur:
		return pattern == name
	}
	return naming.Match(pattern, name)
}
