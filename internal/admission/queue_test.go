package admission

import (
	"maps"
	"testing"
)

// However many requests or connections a client has, its turns depend only on its place in the hierarchy.
func TestFairShares(t *testing.T) {
	var q flow
	names := map[*waiter]string{}
	add := func(name string, n int, path ...any) {
		for range n {
			w := &waiter{}
			names[w] = name
			q.add(path, w)
		}
	}
	for conn := range 100 {
		add("many connections", 1, "company", "a", conn)
	}
	add("many requests", 1000, "company", "b", 0)
	add("its neighbor", 100, "company", "b", 1)
	add("another user", 100, "other", "a", 0)
	turns := map[string]int{}
	for range 80 {
		w := q.next()
		w.remove()
		turns[names[w]]++
	}
	if want := map[string]int{"another user": 40, "many connections": 20, "many requests": 10, "its neighbor": 10}; !maps.Equal(turns, want) {
		t.Errorf("the turns are %v, want %v", turns, want)
	}
	for q.size > 0 {
		q.next().remove()
	}
	if len(q.children) > 0 || q.turns.Len() > 0 {
		t.Errorf("an empty queue keeps %d flows", len(q.children))
	}
}
