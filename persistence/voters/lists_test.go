package voters

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestScalingInByLists(t *testing.T) {
	for _, tt := range []struct {
		what    string
		voters  string // id:status, or id:status:list for a node that reports its list or "-"; the first is the leader
		expect  int
		after   time.Duration
		removed string
	}{
		{"five to three", "a:alive:abc b:alive:abc c:alive:cba d:failed e:unseen", 0, 6 * time.Second, "de"},
		{"they may be starting", "a:alive:abc b:alive:abc c:alive:abc d:failed e:unseen", 0, 4 * time.Second, ""},
		{"three to two", "a:alive:ab b:alive:ab c:left", 0, 0, "c"},
		{"a listed node is down too", "a:alive:abc b:alive:abc c:failed d:failed", 0, 6 * time.Second, "d"},
		{"a live member lists it", "a:alive:abc b:alive:abc c:alive:abcde d:left e:failed", 0, 6 * time.Second, ""},
		{"only a leaving member lists it", "a:alive:ab b:alive:ab c:leaving:abcd d:failed", 0, 6 * time.Second, "d"},
		{"it is alive", "a:alive:ab b:alive:ab c:alive:abc", 0, time.Minute, ""},
		{"it responds, whatever gossip says", "a:alive:ab b:alive:ab c:failed:abc", 0, time.Minute, ""},
		{"it responds without a list", "a:alive:ab b:alive:ab c:failed:-", 0, time.Minute, ""},
		{"one of four has left, and nobody has a list", "a:alive:- b:alive:- c:alive:- d:left", 0, 0, "d"},
		{"one of four has left, and a list is unknown", "a:alive:abc b:alive:abc c:alive d:left", 0, time.Minute, ""},
		{"it is suspect", "a:alive:ab b:alive:ab c:suspect", 0, time.Minute, ""},
		{"it speaks another protocol version", "a:alive:ab b:alive:ab c:apart", 0, time.Minute, ""},
		{"a member has no list", "a:alive:ab b:alive c:left", 0, time.Minute, ""},
		{"each lists only the seed", "a:alive:a b:alive:ab c:left", 0, time.Minute, ""},
		{"a Java node or an alias is listed", "a:alive:abx b:alive:abx c:left", 0, time.Minute, ""},
		{"the list only names seeds", "a:alive:ab b:alive:ab c:left", 3, time.Minute, ""},
	} {
		start := time.Unix(0, 0)
		c := newCluster()
		c.Lists, c.Expect, c.Started, c.GracePeriod = map[string][]string{}, tt.expect, start, time.Hour
		c.Listed = func(address string) bool { return slices.Contains(c.Lists["a"], address) }
		for text := range strings.FieldsSeq(tt.voters) {
			f := strings.Split(text+":", ":")
			n := newNode(f[0], strings.Replace(f[1], "leaving", "alive", 1))
			n.Leaving = f[1] == "leaving" || f[1] == "left"
			if c.Voters = append(c.Voters, n.Voter); f[1] != "unseen" {
				c.Nodes = append(c.Nodes, n)
			}
			if f[2] != "" {
				c.Lists[n.ID] = []string{}
			}
			for _, id := range strings.Trim(f[2], "-") {
				c.Lists[n.ID] = append(c.Lists[n.ID], string(id)+":1")
			}
		}
		var w Tracker
		removed := ""
		for _, now := range []time.Time{start, start.Add(tt.after)} {
			for v, reason := w.Obsolete(c, now); reason != ""; v, reason = w.Obsolete(c, now) {
				removed += v.ID
				c.Voters = slices.DeleteFunc(c.Voters, func(o Voter) bool { return o == v })
			}
		}
		if removed != tt.removed {
			t.Errorf("%s: removed %q, want %q", tt.what, removed, tt.removed)
		}
	}
}
