package document

import (
	"testing"
)

func TestLatestIgnoresOldVersions(t *testing.T) {
	var w Latest[string]
	for _, c := range []struct {
		value   string
		version uint64
		updated bool
		newest  string
	}{{"nothing", 0, true, "nothing"}, {"b", 2, true, "b"}, {"a", 1, false, "b"}, {"again", 2, false, "b"}, {"c", 3, true, "c"}} {
		updated := w.Update(c.value, c.version)
		if newest, _ := w.Load(); updated != c.updated || newest != c.newest {
			t.Errorf("version %d: updated %v, newest %q", c.version, updated, newest)
		}
	}
}
