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
	found := f.audit(t, f.anyNode)
	if list, err := f.query(f.anyNode(), f.services[0]); err != nil || !list.nacos1 {
		return found
	}
	return f.journal.confirmUnhealthy(t, found, func() (all []mismatch) {
		for _, addr := range f.servers.addrs {
			all = append(all, f.audit(t, func() string { return addr })...)
		}
		return all
	})
}

// mayHeal reports whether an instance has turned unhealthy only with its last write, which is recent.
func (j *journal) mayHeal(m mismatch) bool {
	last := m.entry.lastWrite()
	recent := span{last.began, last.began.Add(healTime)}.contains(m.at)
	sincePreviousWrite := span{last.began.Add(healTime - writerEntries*writeInterval), last.began}
	lostDeregistration := m.want == last && last.state == unlisted // it would expire before the next audit
	return strings.HasSuffix(m.got, unhealthy) && recent && !lostDeregistration && !j.sawWrong(m.entry, sincePreviousWrite)
}

// confirmUnhealthy keeps a mismatch that may heal only if a later audit finds its entry wrong too.
func (j *journal) confirmUnhealthy(t *testing.T, found []mismatch, auditAllNodes func() []mismatch) []mismatch {
	var lost, suspects []mismatch
	for _, m := range found {
		if j.mayHeal(m) {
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
		written, got             string
		age                      time.Duration // of the last write
		wrongBefore, lasts, lost bool
	}{
		"being deregistered":      {written: unlisted, got: sick, age: time.Second},
		"being registered":        {written: plain, got: sick, age: time.Second},
		"just registered":         {written: plain, got: sick, age: 5 * time.Second},
		"ever since":              {written: plain, got: sick, age: time.Second, lasts: true, lost: true},
		"registered long ago":     {written: plain, got: sick, age: time.Minute, lost: true},
		"overdue deregistration":  {written: unlisted, got: sick, age: 12 * time.Second, lost: true},
		"written after the audit": {written: plain, got: sick, age: -time.Second, lost: true},
		"wrong before the write":  {written: plain, got: sick, age: time.Second, wrongBefore: true, lost: true},
		"missing":                 {written: plain, got: unlisted, age: 5 * time.Second, lost: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				now := time.Now()
				previous, at := map[string]string{plain: unlisted, unlisted: plain}[c.written], now.Add(-c.age)
				e := &entry{writes: []write{{state: previous, acked: now.Add(-time.Hour)}, {c.written, at, at}}}
				found := e.compare("node", c.got, now)
				var j journal
				if c.wrongBefore {
					j.addList(observed{at: now.Add(-time.Minute), wrong: found})
				}
				lost := j.confirmUnhealthy(t, found, func() []mismatch {
					if c.lasts {
						return found
					}
					return nil
				})
				if len(found) != 1 || (len(lost) == 1) != c.lost {
					t.Errorf("found %v, lost %v", found, lost)
				}
			})
		})
	}
}
