package stage

import "testing"

func TestOnlyABusyNodeYields(t *testing.T) {
	const ends = 10_000
	var s Stages
	for _, tt := range []struct {
		load        string
		others      uint64 // that end a stage during a yield
		least, most int
	}{
		{"idle", 0, 1, ends / 200},
		{"light", minBatch - 1, 1, ends / 200},
		{"busy", minBatch, ends - probeEvery, ends},
		{"idle again", 0, 1, busyFor + ends/200},
	} {
		yields := 0
		for range ends {
			s.end(func() {
				yields++
				s.ends.Add(tt.others)
			})
		}
		if yields < tt.least || yields > tt.most {
			t.Errorf("%s: %d of %d ends yield, want %d to %d", tt.load, yields, ends, tt.least, tt.most)
		}
	}
}
