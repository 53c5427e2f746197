package document

import (
	"testing"
)

func TestNothingGoesBack(t *testing.T) {
	var w Watched[string]
	for _, c := range []struct {
		value   string
		version uint64
		news    bool
		newest  string
	}{{"nothing", 0, true, "nothing"}, {"b", 2, true, "b"}, {"a", 1, false, "b"}, {"again", 2, false, "b"}, {"c", 3, true, "c"}} {
		news := w.Note(c.value, c.version)
		if newest, _ := w.Newest(); news != c.news || newest != c.newest {
			t.Errorf("version %d: news %v, newest %q", c.version, news, newest)
		}
	}
}
