package texts

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"nactor/internal/configs"
)

var key = configs.NewKey("", "g", "d")

// sums reads "a" as a configuration with that text, and "-" as none.
func sums(text string) Sums {
	if text == "-" {
		return Sums{}
	}
	return Sums{key: text}
}

func TestCompare(t *testing.T) {
	names := map[Action]string{Bring: "bring", Send: "send", Decide: "decide", RemovedThere: "removed there", RemovedHere: "removed here", Forget: "forget", Remember: "remember"}
	for _, tt := range []struct{ common, here, there, want string }{
		{"-", "-", "a", "bring"},
		{"-", "a", "-", "send"},
		{"-", "a", "a", "remember"},
		{"-", "a", "b", "bring"},
		{"a", "a", "a", ""},
		{"a", "b", "b", "remember"},
		{"a", "a", "b", "bring"},
		{"a", "b", "a", "send"},
		{"a", "b", "c", "decide"},
		{"a", "a", "-", "removed there"},
		{"a", "-", "a", "removed here"},
		{"a", "b", "-", "send"},
		{"a", "-", "b", "bring"},
		{"a", "-", "-", "forget"},
	} {
		got := []string{}
		for _, s := range Compare(sums(tt.common), sums(tt.here), sums(tt.there)) {
			got = append(got, names[s.Action])
		}
		if s := strings.Join(got, ", "); s != tt.want {
			t.Errorf("common %s, here %s, there %s: %q, want %q", tt.common, tt.here, tt.there, s, tt.want)
		}
	}
}

func TestTooMany(t *testing.T) {
	common, here := Sums{}, Sums{}
	for i := range 200 {
		k := configs.NewKey("", "g", fmt.Sprint(i))
		common[k], here[k] = "a", "a"
	}
	for gone, want := range map[int]bool{0: false, 20: false, 21: true, 200: true} {
		there := Sums{}
		for i := gone; i < 200; i++ {
			there[configs.NewKey("", "g", fmt.Sprint(i))] = "a"
		}
		if got := TooMany(Compare(common, here, there), common); got != want {
			t.Errorf("%d of 200 are missing: %v", gone, got)
		}
	}
}

// Whatever people change on both sides, the sides are the same after two rounds, and then nothing is done any more. A change on one side
// alone is never lost.
func TestSidesBecomeTheSame(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		common, here, there := Sums{}, Sums{}, Sums{}
		round := func() int {
			steps := Compare(common, here, there)
			for _, s := range steps {
				switch s.Action {
				case Bring, Decide:
					here[s.Key] = there[s.Key]
				case Send:
					there[s.Key] = here[s.Key]
				case RemovedThere:
					delete(here, s.Key)
				case RemovedHere:
					delete(there, s.Key)
				}
				if v, ok := here[s.Key]; ok {
					common[s.Key] = v
				} else {
					delete(common, s.Key)
				}
			}
			return len(steps)
		}
		for change := range 50 {
			k := configs.NewKey("", "g", fmt.Sprint(random.IntN(5)))
			side := []Sums{here, there}[random.IntN(2)]
			if random.IntN(4) == 0 {
				delete(side, k)
			} else {
				side[k] = fmt.Sprint(change)
			}
			want, is := side[k]
			round()
			if a, inA := here[k]; inA != is || a != want || there[k] != want {
				t.Fatalf("seed %d: %s is %q here and %q there, want %q", seed, k, a, there[k], want)
			}
			if n := round(); n != 0 {
				t.Fatalf("seed %d: %d steps although both sides are the same", seed, n)
			}
		}
	}
}

// Clocks agree to a second at best: they count only where both sides may have changed something.
func TestCompareDetails(t *testing.T) {
	for _, tt := range []struct {
		last, ours, theirs Details
		want               Action
	}{{"a", "b", "b", Remember}, {"a", "a", "b", Bring}, {"a", "b", "a", Send}, {"a", "b", "c", Decide}, {"", "a", "b", Decide}} {
		if got := CompareDetails(tt.last, tt.ours, tt.theirs); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
