//go:build full && linux

package apps

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A node of Nacos 1.x marks the instances as unhealthy that their owner's status report lacks. If a report
// overtakes a deregistration, or lags behind a registration, the node serves a wrong list but loses no write.

// healTime is how long that can last, until a subscriber's next query.
const healTime = visible + 10*time.Second

// lostWrites audits the fleet at the end of a phase.
func (f *fleet) lostWrites(t *testing.T) []mismatch {
	began := time.Now()
	found := f.audit(t, f.anyNode)
	if list, err := f.query(f.anyNode(), f.services[0]); err != nil || !list.nacos1 {
		return found
	}
	return confirmUnhealthy(t, found, began, func() (all []mismatch) {
		for _, addr := range f.servers.addrs {
			all = append(all, f.audit(t, func() string { return addr })...)
		}
		return all
	})
}

// confirmUnhealthy keeps an instance that was unhealthy while it changed only if a later audit finds it wrong too.
func confirmUnhealthy(t *testing.T, found []mismatch, began time.Time, auditAllNodes func() []mismatch) []mismatch {
	var lost, suspects []mismatch
	for _, m := range found {
		if strings.HasSuffix(m.got, unhealthy) && m.entry.writtenSince(began.Add(-healTime)) {
			suspects = append(suspects, m)
		} else {
			lost = append(lost, m)
		}
	}
	if len(suspects) == 0 {
		return lost
	}
	time.Sleep(healTime)
	later := auditAllNodes()
	for _, m := range suspects {
		if slices.ContainsFunc(later, func(l mismatch) bool { return l.entry == m.entry }) {
			lost = append(lost, m)
		} else {
			t.Logf("unhealthy only while it changed: %v", m)
		}
	}
	return lost
}

func TestConfirmUnhealthy(t *testing.T) {
	const sick = plain + ", " + unhealthy
	for name, c := range map[string]struct {
		got         string
		age         time.Duration // of the last write
		lasts, lost bool
	}{
		"while it changes":  {got: sick, age: time.Second},
		"ever since":        {got: sick, age: time.Second, lasts: true, lost: true},
		"without a change":  {got: sick, age: time.Minute, lost: true},
		"another deviation": {got: unlisted, age: 5 * time.Second, lost: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				found := []mismatch{{entry: &entry{writes: []write{{plain, time.Now().Add(-c.age)}}}, got: c.got}}
				lost := confirmUnhealthy(t, found, time.Now(), func() []mismatch {
					if c.lasts {
						return found
					}
					return nil
				})
				if (len(lost) == 1) != c.lost {
					t.Errorf("lost: %v", lost)
				}
			})
		})
	}
}
