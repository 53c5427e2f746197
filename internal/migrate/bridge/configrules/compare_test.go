package configrules

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"nactor/internal/configs"
)

var key = configs.NewKey("", "g", "d")

// sums returns one config with the given checksum, or none for "-".
func sums(sum string) Sums {
	if sum == "-" {
		return Sums{}
	}
	return Sums{key: sum}
}

func TestCompare(t *testing.T) {
	names := map[Action]string{Pull: "pull", Push: "push", Conflict: "conflict", MissingRemote: "missing remote", MissingLocal: "missing local", Forget: "forget", InSync: "in sync"}
	for _, tt := range []struct{ baseline, local, remote, want string }{
		{"-", "-", "a", "pull"},
		{"-", "a", "-", "push"},
		{"-", "a", "a", "in sync"},
		{"-", "a", "b", "pull"},
		{"a", "a", "a", ""},
		{"a", "b", "b", "in sync"},
		{"a", "a", "b", "pull"},
		{"a", "b", "a", "push"},
		{"a", "b", "c", "conflict"},
		{"a", "a", "-", "missing remote"},
		{"a", "-", "a", "missing local"},
		{"a", "b", "-", "push"},
		{"a", "-", "b", "pull"},
		{"a", "-", "-", "forget"},
	} {
		got := []string{}
		for _, s := range Compare(sums(tt.baseline), sums(tt.local), sums(tt.remote)) {
			got = append(got, names[s.Action])
		}
		if s := strings.Join(got, ", "); s != tt.want {
			t.Errorf("baseline %s, local %s, remote %s: %q, want %q", tt.baseline, tt.local, tt.remote, s, tt.want)
		}
	}
}

func TestTooManyMissing(t *testing.T) {
	baseline, local := Sums{}, Sums{}
	for i := range 200 {
		k := configs.NewKey("", "g", fmt.Sprint(i))
		baseline[k], local[k] = "a", "a"
	}
	for missing, want := range map[int]bool{0: false, 20: false, 21: true, 200: true} {
		remote := Sums{}
		for i := missing; i < 200; i++ {
			remote[configs.NewKey("", "g", fmt.Sprint(i))] = "a"
		}
		if got := TooManyMissing(Compare(baseline, local, remote), baseline); got != want {
			t.Errorf("%d of 200 are missing: %v", missing, got)
		}
	}
}

// Whatever changes on either side, one round makes the sides converge and a second does nothing. A
// change on only one side is never lost.
func TestSidesConverge(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		baseline, local, remote := Sums{}, Sums{}, Sums{}
		round := func() int {
			steps := Compare(baseline, local, remote)
			for _, s := range steps {
				switch s.Action {
				case Pull, Conflict:
					local[s.Key] = remote[s.Key]
				case Push:
					remote[s.Key] = local[s.Key]
				case MissingRemote:
					delete(local, s.Key)
				case MissingLocal:
					delete(remote, s.Key)
				}
				if v, ok := local[s.Key]; ok {
					baseline[s.Key] = v
				} else {
					delete(baseline, s.Key)
				}
			}
			return len(steps)
		}
		for change := range 50 {
			k := configs.NewKey("", "g", fmt.Sprint(random.IntN(5)))
			side := []Sums{local, remote}[random.IntN(2)]
			if random.IntN(4) == 0 {
				delete(side, k)
			} else {
				side[k] = fmt.Sprint(change)
			}
			want, ok := side[k]
			round()
			if a, exists := local[k]; exists != ok || a != want || remote[k] != want {
				t.Fatalf("seed %d: %s is %q locally and %q on the remote, want %q", seed, k, a, remote[k], want)
			}
			if n := round(); n != 0 {
				t.Fatalf("seed %d: %d steps although both sides are the same", seed, n)
			}
		}
	}
}

// Clocks agree to within a second at best, so timestamps decide only when both sides may have
// changed.
func TestCompareMetadata(t *testing.T) {
	for _, tt := range []struct {
		baseline, local, remote Metadata
		want                    Action
	}{{"a", "b", "b", InSync}, {"a", "a", "b", Pull}, {"a", "b", "a", Push}, {"a", "b", "c", Conflict}, {"", "a", "b", Conflict}} {
		if got := CompareMetadata(tt.baseline, tt.local, tt.remote); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
