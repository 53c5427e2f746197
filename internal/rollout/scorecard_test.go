//go:build !race

// The rule is a pure function, so the race detector would only slow this down.

package rollout

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/internal/configs"
	"nactor/test/harness/tier"
)

var (
	fleets     = flag.Int("fleets", 200, "the `number` of fleets in the scorecard")
	firstFleet = flag.Uint64("fleets.first", 1, "the `seed` of the first one")
)

// score is how a rollout has ended.
type score struct {
	outcome State // Paused if it needs a person, and "" if it was refused
	code    Code
	seconds int
	reached int // addresses
	exposed int // processes
}

// playFleet rolls a config out with the default plan. A pause of ten minutes ends the run.
func playFleet(f *fleet, seed uint64) score {
	plan, err := ParsePlan(func(name string) string {
		if name == "healthPath" && f.healthPath || name == "query" && f.query {
			return "/"
		}
		return ""
	})
	if err != nil {
		panic(err)
	}
	r := Record{Status: Status{ID: fmt.Sprint(seed), State: Running, MD5: "new", BaseMD5: "old", Plan: plan}}
	eyes := newObserver(f)
	if !eyes.start(&r) {
		return score{}
	}
	var w Watch
	main, beta := &configs.Summary{MD5: "old"}, &configs.Summary{MD5: "new"}
	for pausedFor := 0; r.State.watched() && pausedFor < 600 && f.now < horizon; {
		if list := r.betaList(); !slices.Equal(list, beta.IPs) {
			beta.IPs = list
			f.release(r.IPs)
			for _, h := range f.hosts {
				h.suspended = slices.Contains(r.Suspended, h.ip)
			}
		}
		if f.tick(); f.nodeSilent() { // the next driver has only the stored record
			stored, _ := json.Marshal(r)
			r, w = Record{}, Watch{}
			if err := json.Unmarshal(stored, &r); err != nil {
				panic(err)
			}
			continue
		}
		o := eyes.observe(&r)
		o.Main, o.Beta, o.Processes = main, beta, f.nodes()
		if f.query && f.queryFails() {
			o.Query = because(QueryFailed, "")
		}
		r, w, _ = Decide(r, w, o, time.Unix(int64(day+f.now), 0))
		if pausedFor++; r.State != Paused {
			pausedFor = 0
		}
	}
	s := score{outcome: Paused, seconds: f.now, reached: len(r.IPs), exposed: f.exposed}
	if r.Reason != nil {
		s.code = r.Reason.Code
	}
	switch r.State {
	case Finishing:
		s.outcome = Finished
	case Withdrawing:
		s.outcome = r.Outcome
	}
	return s
}

// Each fleet gets a good config and a bad one, and one in five one with a faint defect. ADR 21 has the result.
func TestScorecard(t *testing.T) {
	tier.CI(t)
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // the heap is tiny, so it would be collected all the time
	rows := map[string][]score{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	workers := runtime.GOMAXPROCS(0)
	for worker := range workers {
		wg.Go(func() {
			for i := worker; i < 2**fleets+*fleets/5; i += workers {
				seed, config := *firstFleet+uint64(i%*fleets), []string{"good", "bad", "faint"}[i / *fleets]
				f, bad := newFleet(seed, config), config == "bad"
				s, names := playFleet(f, seed), []string{config}
				switch {
				case bad:
					names = append(names, "bad, "+f.defect.timing, "bad: "+f.defect.effect)
				case config == "faint" && f.struck:
					names = []string{"faint: " + f.defect.limit}
				case config == "faint":
					names = []string{"faint, and struck no canary"}
				}
				if f.defect.app != nil && len(f.apps) > 1 {
					names = append(names, "bad, for one of several applications")
				}
				if bad && s.outcome == Finished {
					t.Errorf("fleet %d: a config was promoted with the effect %q %s", seed, f.defect.effect, f.defect.timing)
				}
				for cause := range f.outages {
					names = append(names, config+", outage: "+cause)
				}
				if f.outages[byReplacement] {
					t.Errorf("fleet %d: a %s config took a service's last instance after a canary had failed", seed, config)
				}
				if config == "good" && s.outcome != Finished {
					names = append(names, fmt.Sprint("good, but ", cmp.Or(s.outcome, "refused"), " ", s.code))
				}
				mu.Lock()
				for _, name := range names {
					rows[name] = append(rows[name], s)
				}
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	share := func(name string, outcome State) float64 {
		others := slices.DeleteFunc(slices.Clone(rows[name]), func(s score) bool { return s.outcome == outcome })
		return 100 - 100*float64(len(others))/float64(len(rows[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		median := func(of func(score) int) int {
			slices.SortFunc(rows[name], func(a, b score) int { return of(a) - of(b) })
			return of(rows[name][len(rows[name])/2])
		}
		exposed := 0
		for _, s := range rows[name] {
			exposed += s.exposed
		}
		t.Logf("%-64s %5d runs: %6.2f%% promoted, %6.2f%% rolled back, %6.2f%% wait, %5.2f%% refused; median %3d s, %2d addresses; mean %4.1f processes",
			name, len(rows[name]), share(name, Finished), share(name, RolledBack), share(name, Paused), share(name, ""),
			median(func(s score) int { return s.seconds }), median(func(s score) int { return s.reached }), float64(exposed)/float64(len(rows[name])))
	}
	if share("good", RolledBack) > 1 || share("good", Finished) < 88 {
		t.Error("of the good configs, at most 1% may be rolled back, and 88% must finish without a person")
	}
	if share("bad", RolledBack) < 75 || share("bad", "") > 2 {
		t.Error("of the bad configs, 75% must be rolled back without a person, and at most 2% refused")
	}
}
