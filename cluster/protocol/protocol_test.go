package protocol

import (
	"maps"
	"strings"
	"testing"
)

func TestNegotiate(t *testing.T) {
	for _, test := range []struct {
		nodes        string // "name versions"; an upper-case name is a serving node
		want         int
		incompatible map[string]string
	}{
		{"", 0, nil},
		{"A 1-2, B 1-2, C 1-2", 2, nil},
		{"A , B 1-2, C 1-2", 1, nil}, // the first release advertises no versions
		{"A 1-2, B 1-2, c ", 1, nil}, // an older node comes back
		{"A 1-2, B 1-2, c 3-4", 2, map[string]string{"c": "A"}},
		{"A 1-2, B 1-2, c 3-4, d 3-4, e 3-4", 2, map[string]string{"c": "A", "d": "A", "e": "A"}},
		{"A 1-2, B 1-2, c 3-4, d 1-2", 2, map[string]string{"c": "A"}}, // c does not keep d from joining
		{"A 1-2, B 2-3, c ", 2, map[string]string{"c": "B"}},           // c is compatible with A, but not with B
		{"a 1-2, b 1-2, c 3-4", 2, map[string]string{"c": "a"}},
		{"a 1-2, b 3-4", 4, map[string]string{"a": "b"}},
		{"A 1-2, b what is this", 2, map[string]string{"b": "A"}},
		{"A 1-2, b 2-1", 2, map[string]string{"b": "A"}},
		{"A 1-2, B 1-9", 2, nil},
	} {
		nodes := map[string]Node{}
		for one := range strings.SplitSeq(test.nodes, ", ") {
			if name, versions, ok := strings.Cut(one, " "); ok {
				nodes[name] = Node{Protocols: Parse(versions), Serving: name == strings.ToUpper(name)}
			}
		}
		if got, incompatible := Negotiate(nodes); got != test.want || !maps.Equal(incompatible, test.incompatible) {
			t.Errorf("%s: version %d without %v, want %d without %v", test.nodes, got, incompatible, test.want, test.incompatible)
		}
	}
}

// Every range round-trips through String and Parse.
func TestRange(t *testing.T) {
	for _, r := range []Range{{1, 1}, {1, 2}, {3, 3}, {12, 345}, Supported()} {
		if got := Parse(r.String()); got != r {
			t.Errorf("%v is read as %v", r, got)
		}
	}
	if s := Supported(); !s.Has(s.Last) {
		t.Errorf("this binary supports %v", s)
	}
}
