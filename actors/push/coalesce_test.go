package push

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors/replica"
	"nactor/internal/naming"
)

func TestCoalescer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type flush struct {
			at time.Duration
			n  int
		}
		begin := time.Now()
		var flushes []flush
		c := newCoalescer(500*time.Millisecond, func(n []replica.Notice) { flushes = append(flushes, flush{time.Since(begin), len(n)}) })
		key, sub := naming.Key{Namespace: "public", Group: "g", Name: "s"}, naming.Subscriber{Addr: netip.MustParseAddrPort("127.0.0.1:1")}
		for range 10 { // a burst: the first immediately, the rest coalesced 500 ms later
			c.Add(replica.Notice{Key: key})
			time.Sleep(10 * time.Millisecond)
		}
		c.Add(replica.Notice{Key: key, New: &sub}) // at 100 ms
		c.Add(replica.Notice{Key: key, New: &sub})
		c.Add(replica.Notice{Key: key, New: &naming.Subscriber{Addr: sub.Addr, Clusters: "other"}}) // another subscription
		time.Sleep(600 * time.Millisecond)
		c.Add(replica.Notice{Key: key}) // 200 ms after the last flush: coalesced
		time.Sleep(1300 * time.Millisecond)
		c.Add(replica.Notice{Key: key}) // at 2 s, after an idle period
		time.Sleep(time.Second)
		c.Add(replica.Notice{Key: key})
		c.Add(replica.Notice{Key: key})
		c.Close()
		time.Sleep(time.Second)
		ms := time.Millisecond
		want := []flush{{0, 1}, {500 * ms, 1}, {600 * ms, 2}, {1000 * ms, 1}, {2000 * ms, 1}, {3000 * ms, 1}}
		if fmt.Sprint(flushes) != fmt.Sprint(want) {
			t.Errorf("%v, want %v", flushes, want)
		}
	})
}
