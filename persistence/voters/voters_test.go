package voters

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestObsolete(t *testing.T) {
	const gracePeriod = 10 * time.Minute
	long := gracePeriod + time.Second
	for _, c := range []struct {
		what    string
		v       memberState
		voters  int
		removed bool
	}{
		{"alive", memberState{status: "alive", listed: true}, 5, false},
		{"suspect, and another node has its address", memberState{status: "suspect", replaced: true}, 5, false},
		{"an operator has removed it", memberState{removed: true, status: "failed", listed: true}, 3, true},
		{"it was removed and is back", memberState{removed: true, status: "alive", listed: true}, 3, true},
		{"another node has its address", memberState{status: "failed", replaced: true, listed: true}, 3, true},
		{"the same, after the leader was restarted", memberState{replaced: true, listed: true}, 3, true},
		{"just failed", memberState{status: "failed"}, 5, false},
		{"left and listed", memberState{status: "left", listed: true}, 5, false},
		{"left and not listed", memberState{status: "left"}, 4, true},
		{"left and not listed, one of three", memberState{status: "left"}, 3, false},
		{"left, one of two: the other goes on alone", memberState{status: "left"}, 2, true},
		{"left long ago, listed, one of two", memberState{status: "left", listed: true, downFor: long}, 2, false},
		{"failed long ago, enough are left", memberState{status: "failed", downFor: long, listed: true}, 4, true},
		{"failed long ago, one of three", memberState{status: "failed", downFor: long, listed: true}, 3, false},
		{"failed long ago, one of three, not listed", memberState{status: "failed", downFor: long}, 3, false},
		{"never seen, within the grace period", memberState{downFor: gracePeriod}, 5, false},
		{"never seen, enough are left", memberState{downFor: long, listed: true}, 4, true},
		{"never seen, one of three", memberState{downFor: long, listed: true}, 3, false},
		{"never seen, one of three, not listed", memberState{downFor: long}, 3, false},
	} {
		if reason := c.v.obsolete(c.voters, 0, gracePeriod); (reason != "") != c.removed {
			t.Errorf("%s: %q", c.what, reason)
		}
	}
	if reason := (memberState{status: "left"}).obsolete(5, 5, gracePeriod); reason != "" {
		t.Errorf("one of five nodes with --bootstrap-expect 5 has just left: %q", reason)
	}
}

func TestRemovedNodes(t *testing.T) {
	r, err := DecodeRemoved(nil, 0)
	if err != nil || r.Find("a") != nil {
		t.Fatal(r, err)
	}
	at := time.Date(2026, 5, 4, 13, 1, 2, 0, time.UTC)
	for i, id := range []string{"a", "b", "a"} {
		value, err := r.With([]Removed{{ID: id, Address: "10.0.0.3:8848", At: at.Add(time.Duration(i) * time.Hour)}})
		if err != nil {
			t.Fatal(err)
		}
		if i == 0 && string(value) != `[{"id":"a","address":"10.0.0.3:8848","at":"2026-05-04T13:01:02Z"}]` {
			t.Errorf("the format in the store has changed: %s", value)
		}
		if r, err = DecodeRemoved(value, uint64(i+1)); err != nil {
			t.Fatal(err)
		}
	}
	if a := r.Find("a"); len(r.list) != 2 || r.Version != 3 || a == nil || !a.At.Equal(at.Add(2*time.Hour)) {
		t.Errorf("%+v", r)
	}
	many := make([]Removed, maxRemoved+5)
	value, err := r.With(many)
	if err != nil {
		t.Fatal(err)
	}
	if r, err = DecodeRemoved(value, 4); err != nil || len(r.list) != maxRemoved {
		t.Errorf("%d are kept, %v", len(r.list), err)
	}
	if _, err := DecodeRemoved([]byte("{"), 5); err == nil {
		t.Error("invalid JSON was accepted")
	}
}

func newNode(id, status string) Node {
	return Node{Voter: Voter{id, "store-" + id}, Address: id + ":1", Status: status}
}

func newCluster(nodes ...Node) *Cluster {
	c := &Cluster{
		Nodes: nodes, Listed: func(string) bool { return true }, Removed: func(string) bool { return false },
		Address: func(raftAddr string) string { return strings.TrimPrefix(raftAddr, "store-") + ":1" }, GracePeriod: time.Minute,
	}
	for _, n := range nodes {
		c.Voters = append(c.Voters, n.Voter)
	}
	return c
}

func TestMissing(t *testing.T) {
	c := newCluster(newNode("a", "alive"), newNode("moved", "alive"))
	c.Nodes[1].Addr = "elsewhere"
	leaving, excluded := newNode("leaving", "alive"), newNode("barred", "alive")
	leaving.Leaving, excluded.Excluded = true, true
	c.Nodes = append(c.Nodes, newNode("new", "alive"), newNode("dead", "failed"), leaving, excluded)
	var got []string
	for _, n := range c.Missing() {
		got = append(got, n.ID)
	}
	if strings.Join(got, " ") != "moved new" {
		t.Error(got)
	}
}

// One dead voter of four is removed after the grace period, which restarts if it comes back.
func TestObsoleteAfterGracePeriod(t *testing.T) {
	var w Tracker
	at := time.Unix(0, 0)
	for _, step := range []struct {
		after   time.Duration
		status  string
		removed bool
	}{{0, "failed", false}, {59 * time.Second, "failed", false}, {time.Second, "alive", false}, {time.Second, "failed", false}, {59 * time.Second, "failed", false}, {2 * time.Second, "failed", true}} {
		at = at.Add(step.after)
		c := newCluster(newNode("a", "alive"), newNode("b", "alive"), newNode("c", "alive"), newNode("d", step.status))
		if v, reason := w.Obsolete(c, at); (reason != "") != step.removed || step.removed && v.ID != "d" {
			t.Errorf("after %v: %v %q", at.Sub(time.Unix(0, 0)), v, reason)
		}
	}
}

// A stopped voter is removed at once if a Java node has taken its place, and before a live one that
// an operator has removed.
func TestObsoleteUnderJava(t *testing.T) {
	c := newCluster(newNode("a", "alive"), newNode("b", "alive"), newNode("c", "failed"))
	c.Foreign = []string{c.Nodes[2].Address}
	c.Removed = func(id string) bool { return id == "a" }
	if v, reason := new(Tracker).Obsolete(c, time.Unix(0, 0)); reason == "" || v.ID != "c" {
		t.Errorf("%v %q", v, reason)
	}
}

// An operator can remove only dead nodes that the quorum does not need.
func TestRemovable(t *testing.T) {
	c := newCluster(newNode("a", "alive"), newNode("b", "suspect"), newNode("c", "failed"), newNode("needed", "failed"))
	canRemove := func(id string) error {
		if id == "needed" {
			return errors.New("too few are left")
		}
		return nil
	}
	for _, tt := range []struct {
		name      string
		allowSelf bool
		err       string
	}{
		{"c:1", false, ""}, {"c", false, ""}, {"b:1", false, "suspect; stop it first"}, {"needed", false, "too few"},
		{"a:1", false, "the node that handles this request"}, {"a:1", true, ""}, {"x", false, NoMember + ` "x"; the members are a:1, b:1, c:1, needed:1`},
	} {
		out, err := c.Removable(tt.name, "a", tt.allowSelf, canRemove, &RemovedNodes{}, time.Unix(5, 0))
		if tt.err == "" && (err != nil || len(out) != 1) || tt.err != "" && (err == nil || !strings.Contains(err.Error(), tt.err)) {
			t.Errorf("%s: %v, %v, want %q", tt.name, out, err, tt.err)
		}
	}
	if out, err := c.Removable("needed", "needed", true, canRemove, &RemovedNodes{}, time.Unix(5, 0)); err == nil {
		t.Errorf("a node that the quorum needs has removed itself: %v", out)
	}
}

// "Stop it first" would be bad advice for one of the last two members.
func TestRemovableOfTwo(t *testing.T) {
	c := newCluster(newNode("a", "alive"), newNode("b", "alive"))
	_, err := c.Removable("b:1", "a", true, nil, &RemovedNodes{}, time.Unix(5, 0))
	if err == nil || !strings.Contains(err.Error(), "--server b:1") {
		t.Error(err)
	}
}

func TestRemovableByAnySpelling(t *testing.T) {
	dead := newNode("c", "failed")
	dead.Address = "[2001:db8::c]:8848"
	c := newCluster(newNode("a", "alive"), newNode("b", "alive"), dead)
	out, err := c.Removable("[2001:db8:0:0:0:0:0:c]:8848", "a", false, func(string) error { return nil }, &RemovedNodes{}, time.Unix(5, 0))
	if err != nil || len(out) != 1 || out[0].ID != "c" {
		t.Error(out, err)
	}
}
