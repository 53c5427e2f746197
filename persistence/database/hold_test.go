package database

import (
	"cmp"
	"testing"
	"time"
)

func TestHold(t *testing.T) {
	type step struct {
		at   int // seconds
		f    findings
		why  trigger
		want verdict
	}
	few, many := findings{configs: 100, gone: 2, digest: 1}, findings{configs: 2000, gone: 10, digest: 2}
	reloading := findings{configs: 2000, gone: 10, damaged: true, digest: 2}
	rewound, keyless := findings{configs: 20, rewound: true}, findings{keyless: true}
	for name, steps := range map[string][]step{
		"edits":                      {{0, findings{digest: 7}, routine, applyAll}},
		"a few deleted":              {{0, few, routine, deferRemovals}, {9, few, routine, deferRemovals}, {10, few, routine, applyAll}},
		"a few deleted, and restart": {{0, few, startup, applyAll}},
		"a few, and then many":       {{0, few, routine, deferRemovals}, {10, many, routine, deferRemovals}, {20, many, routine, keepVanished}},
		"many deleted, and restart":  {{0, many, startup, deferRemovals}},
		"many, and then evidence":    {{0, many, routine, deferRemovals}, {2, reloading, routine, rejectWrites}},
		"a superseded copy":          {{0, findings{configs: 20, gone: 20, damaged: true, supersedes: true}, startup, applyAll}},
		"most of a small database":   {{0, findings{configs: 4, gone: 3}, routine, deferRemovals}, {10, findings{configs: 4, gone: 3}, routine, keepVanished}},
		"an emptied table":           {{0, findings{configs: 3, gone: 3, emptied: true}, routine, rejectWrites}},
		"an empty database":          {{0, findings{configs: 1, gone: 1, emptied: true, empty: true}, startup, rejectWrites}},
		"never quiet":                {{0, reloading, routine, rejectWrites}, {599, findings{digest: 8}, routine, rejectWrites}, {600, findings{digest: 9}, routine, applyAll}},
		"an empty copy":              {{0, findings{damaged: true}, startup, applyAll}},
		"a restore dies":             {{0, reloading, startup, rejectWrites}, {10, reloading, routine, keepVanished}, {11, findings{}, routine, applyAll}},
		"a restore completes":        {{0, reloading, routine, rejectWrites}, {9, findings{}, routine, rejectWrites}, {18, findings{}, routine, rejectWrites}, {19, findings{}, routine, applyAll}},
		"an operator confirms":       {{0, reloading, routine, rejectWrites}, {1, reloading, requested, applyAll}},
		"many rewound":               {{0, rewound, routine, awaitSettling}, {10, rewound, routine, applyAll}},
		"many rewound, and restart":  {{0, rewound, startup, applyAll}},
		"no primary key yet":         {{0, keyless, routine, rejectWrites}, {599, keyless, routine, rejectWrites}, {600, keyless, routine, applyAll}},
	} {
		var h hold
		var o Options
		o.setDefaults()
		for _, s := range steps {
			h.since = cmp.Or(h.since, time.Unix(int64(s.at), 0))
			if got := h.decide(s.f, s.why, time.Unix(int64(s.at), 0), &o); got != s.want {
				t.Errorf("%s, after %d s: verdict %d, want %d", name, s.at, got, s.want)
			}
		}
	}
}
