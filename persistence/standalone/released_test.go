package standalone

import (
	"path/filepath"
	"testing"

	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

// Home directories of released versions can be opened. test/harness/proctest/released/README.md describes
// them.
func TestReleasedHomes(t *testing.T) {
	for fixture, want := range map[string]int{
		"old-standalone": 34, "old-standalone-killed": 34, "new-standalone": 34,
		"04ea347-standalone": 11, "2dae55d-standalone": 11, "aeae40a-standalone": 11, "386d214-standalone": 11,
		"a713ab3-standalone": 13,
		"7681234-standalone": 13,
		"b5bace6-standalone": 13,
		"7a808ec-standalone": 13,
		"a572972-standalone": 15,
	} {
		t.Run(fixture, func(t *testing.T) {
			dirs, err := filepath.Glob(filepath.Join(proctest.Unpack(t, fixture), "*", "data"))
			if err != nil || len(dirs) != 1 {
				t.Fatal(dirs, err)
			}
			if n := len(storetest.ServicesOf(t, open(t, dirs[0]))); n != want {
				t.Errorf("it has %d services, want %d", n, want)
			}
		})
	}
}
