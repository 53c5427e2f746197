package configs

import (
	"strings"
	"testing"

	"nactor/internal/errdefs"
)

// An import is atomic.
func TestPlanImport(t *testing.T) {
	item := func(id, content string) *Publish {
		return &Publish{Name: Name{Key: Key{Group: "G", DataID: id}}, Content: content}
	}
	existing, err := item("b", "old").Apply(nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	list, current := []*Publish{item("a", "1"), item("b", "2"), item("c", "3")}, []*Config{nil, existing.Write[0], nil}
	for _, tt := range []struct {
		policy                       Policy
		writes, done, fails, skipped int
	}{{Abort, 0, 0, 1, 2}, {Skip, 2, 2, 0, 1}, {Overwrite, 3, 3, 0, 0}} {
		c, m, err := PlanImport(list, current, tt.policy, 2)
		if err != nil || len(c.Write) != tt.writes || m.Imported != tt.done || len(m.Failed) != tt.fails || len(m.Skipped) != tt.skipped {
			t.Errorf("%s: %d written, %+v, %v", tt.policy, len(c.Write), m, err)
		}
	}
	large := strings.Repeat("x", 2<<20)
	if c, _, err := PlanImport([]*Publish{item("a", large), item("b", large)}, make([]*Config, 2), Abort, 2); err != nil || len(c.Write) != 2 {
		t.Errorf("content that fits is counted twice: %v", err)
	}
	if c, _, err := PlanImport([]*Publish{item("a", large), item("b", large), item("c", large)}, make([]*Config, 3), Abort, 2); errdefs.KindOf(err) != errdefs.KindRejected || !c.Empty() {
		t.Errorf("too much for one write: %v", err)
	}
	described := item("a", "1")
	described.Schema = &large
	if _, _, err := PlanImport([]*Publish{described, described, described}, make([]*Config, 3), Abort, 2); errdefs.KindOf(err) != errdefs.KindRejected {
		t.Errorf("too much in the attributes: %v", err)
	}
}
