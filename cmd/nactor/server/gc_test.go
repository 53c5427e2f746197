package server

import "testing"

func TestGCPercent(t *testing.T) {
	for name, tt := range map[string]struct {
		live, allocated uint64 // MiB
		want            int
	}{
		"quiet":                       {16, 1, 100},
		"busy":                        {16, 32, 200},
		"very busy":                   {16, 1000, 400},
		"large":                       {500, 1000, 100},
		"before the first collection": {0, 1000, 1600},
	} {
		if got := gcPercent(tt.live<<20, tt.allocated<<20); got != tt.want {
			t.Errorf("%s: %d %%, want %d", name, got, tt.want)
		}
	}
}

func TestOverloadGCPercent(t *testing.T) {
	for name, tt := range map[string]struct {
		live, limit uint64 // MiB
		want        int
	}{
		"plenty of memory":            {80, 8192, 400},
		"half of the limit":           {80, 512, 200},
		"short of memory too":         {150, 256, 100},
		"large":                       {500, 8192, 100},
		"unknown limit":               {80, 0, 100},
		"before the first collection": {0, 8192, 400},
	} {
		if got := overloadGCPercent(tt.live<<20, tt.limit<<20); got != tt.want {
			t.Errorf("%s: %d %%, want %d", name, got, tt.want)
		}
	}
}
