package server

import (
	"math"
	"testing"
	"testing/fstest"
)

func TestMemoryHigh(t *testing.T) {
	for groups, want := range map[string]uint64{
		"0::/system.slice/nactor.service\n":        300,
		"4:memory:/other\n0::/system.slice/more\n": 500,
		"0::/\n":         math.MaxUint64,
		"0::/../../..\n": math.MaxUint64,
		"":               math.MaxUint64,
	} {
		root := fstest.MapFS{
			"proc/self/cgroup":                                      {Data: []byte(groups)},
			"sys/fs/cgroup/memory.high":                             {Data: []byte("max\n")},
			"sys/fs/cgroup/system.slice/memory.high":                {Data: []byte("500\n")},
			"sys/fs/cgroup/system.slice/nactor.service/memory.high": {Data: []byte("300\n")},
		}
		if got := memoryHigh(root); got != want {
			t.Errorf("%q: %d, want %d", groups, got, want)
		}
	}
}
