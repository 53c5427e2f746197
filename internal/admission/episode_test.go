package admission

import (
	"net/netip"
	"testing"
	"time"

	"nactor/internal/events"
)

// episodeClock drives episodes tick by tick.
type episodeClock struct {
	episodes
	now time.Time
}

// pass lets some time go by, in each tick of which requests wait that long and each is called.
func (c *episodeClock) pass(d, waited time.Duration, each func()) (changed []Episode) {
	for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(tick) {
		each()
		changed = append(changed, c.observe(c.now, waited, func() []Share { return nil })...)
	}
	return changed
}

func TestEpisodeOfWaits(t *testing.T) {
	c := &episodeClock{now: time.Now()}
	requests := func(user string, n int) func() {
		return func() {
			for conn := range n {
				c.episodes[CPU].count(Client{User: user, Addr: netip.IPv6Loopback(), Conn: conn})
			}
		}
	}
	if got := append(c.pass(lastingWaits/2, longWait, requests("burst", 99)), c.pass(tick, 0, func() {})...); len(got) > 0 {
		t.Fatalf("a burst began %+v", got)
	}
	got := c.pass(2*lastingWaits, longWait, requests("ann", 2))
	if len(got) != 1 || got[0].Resource != CPU || got[0].Ended || events.JoinShares(got[0].Heaviest) != "ann at ::1 (100%)" {
		t.Fatalf("lasting waits began %+v", got)
	}
	got = c.pass(2*rankEvery, longWait, requests("bob", 99))
	if _, current := c.status(); len(got) > 0 || len(current) != 1 || current[0].Heaviest[0].User != "bob" {
		t.Fatalf("a heavier client began %+v, and the current episodes are %+v", got, current)
	}
}

func TestEpisodeOfRejections(t *testing.T) {
	c := &episodeClock{now: time.Now()}
	reject := func() { c.episodes[Memory].rejected++ }
	for range 2 {
		var got []Episode
		for range 3 {
			got = append(got, c.pass(tick, 0, reject)...)
			got = append(got, c.pass(calmTime/2, 0, func() {})...)
		}
		got = append(got, c.pass(calmTime, 0, func() {})...)
		if len(got) != 2 || got[0].Resource != Memory || got[0].Ended || !got[1].Ended || got[1].Rejected != 3 {
			t.Fatalf("three rejections with short pauses: %+v", got)
		}
	}
}

func TestEpisodeNamesNoneAmongEquals(t *testing.T) {
	amounts := map[Client]int64{}
	for i := range 200 {
		amounts[Client{Addr: netip.AddrFrom4([4]byte{10, 0, 0, byte(i)})}] = 1
	}
	amounts[Client{Addr: netip.IPv6Loopback()}] = 200
	if got := events.JoinShares(largest(amounts)); got != "::1 (50%)" {
		t.Error(got)
	}
}
