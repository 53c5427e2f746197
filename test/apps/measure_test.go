//go:build full && linux

package apps

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

const (
	// observation is how long a round goes on after its action. Dubbo applies a list up to 5 s late.
	observation = 6 * time.Second
	lateConfig  = 3 * time.Second
)

// result is what the consumers saw in a scene.
type result struct {
	scene                string
	callers              []string
	calls                int
	failed               map[string]int // by caller
	fewest               []int          // providers that the first caller used, in each round
	configs, lateConfigs int
	slowestConfig        time.Duration
}

var results []fmt.Stringer

func (r *result) String() string {
	var failed []string
	for _, caller := range r.callers {
		failed = append(failed, fmt.Sprint(caller, " ", r.failed[caller]))
	}
	return fmt.Sprintf("%s: %d rounds, %d calls; failed: %s; fewest providers %v; late configs %d of %d, slowest %.1f s",
		r.scene, len(r.fewest), r.calls, strings.Join(failed, ", "), r.fewest, r.lateConfigs, r.configs, r.slowestConfig.Seconds())
}

// scene is an action that is repeated while the consumers call.
type scene struct {
	name        string
	providers   int // online before each round
	rounds      int
	action      func(t *testing.T, round int)
	mayFail     map[string]int // calls per round, by caller
	serverFault bool           // configs may be late, but must arrive
}

// play runs a scene as a subtest.
func (l *lab) play(s scene) {
	l.owner.Run(s.name, func(t *testing.T) {
		r := &result{scene: t.Name(), callers: l.callers(), failed: map[string]int{}}
		results = append(results, r)
		for round := range s.rounds {
			l.serveWith(t, s.providers)
			began := time.Now()
			s.action(t, round)
			time.Sleep(observation)
			l.awaitTraffic(t, 2*proctest.Timeout)
			l.countConfigs(t, r, began)
			l.countCalls(t, r, began)
		}
		t.Log(r)
		if !foreign() {
			s.check(t, r)
		}
	})
}

func (s scene) check(t *testing.T, r *result) {
	for caller, failed := range r.failed {
		if limit := s.mayFail[caller] * s.rounds; failed > limit {
			t.Errorf("%s: %d calls failed, want at most %d", caller, failed, limit)
		}
	}
	if r.lateConfigs > 0 && !s.serverFault {
		t.Errorf("%d configs took longer than %v", r.lateConfigs, lateConfig)
	}
}

func (l *lab) countCalls(t *testing.T, r *result, began time.Time) {
	r.fewest = append(r.fewest, fewestProviders(l.log.since(r.callers[0], began)))
	for _, caller := range r.callers {
		calls := l.log.since(caller, began)
		failed := failures(calls)
		r.calls += len(calls)
		r.failed[caller] += len(failed)
		if len(failed) > 0 {
			t.Logf("round %d, %s: %d failed, the first after %.1f s: %s", len(r.fewest), caller, len(failed), failed[0].at.Sub(began).Seconds(), failed[0].value)
		}
	}
}

// countConfigs waits until the consumers have read the round's configs, of which there is at least one.
func (l *lab) countConfigs(t *testing.T, r *result, began time.Time) {
	proctest.Eventually(t, proctest.Timeout, "a config is written", func() bool { return len(l.log.since(configWriter, began)) > 0 })
	for _, write := range l.log.since(configWriter, began) {
		for _, p := range l.projects {
			var delay time.Duration
			proctest.Eventually(t, proctest.Timeout, "a config arrives", func() (err error) {
				delay, err = l.log.configDelay(p.configReader(), write)
				return err
			})
			r.configs++
			r.slowestConfig = max(r.slowestConfig, delay)
			if delay > lateConfig {
				r.lateConfigs++
			}
		}
	}
}
