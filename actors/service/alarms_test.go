package service

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/naming"
)

func TestAlarms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		now := func() naming.Instant { return naming.Instant(time.Since(begun)) }
		woken := make(chan string, 9)
		a := newAlarms(now, func(of *handle) { woken <- of.key.Name })
		set := func(id string, after time.Duration) naming.Instant {
			return a.set(now().Add(after), &handle{key: naming.Key{Name: id}})
		}

		set("late", 3*time.Second)
		set("one", time.Second)
		set("another at the same time", time.Second)
		leaving := &handle{key: naming.Key{Name: "dropped"}}
		dropped := a.set(now().Add(time.Second), leaving)
		set("first", time.Millisecond)
		a.drop(dropped, leaving)
		a.drop(set("not its own", time.Second), leaving)
		time.Sleep(5 * time.Millisecond)
		for _, want := range [][]string{{"first"}, {"one", "another at the same time", "not its own"}, nil, {"late"}} {
			synctest.Wait()
			var got []string
			for len(woken) > 0 {
				got = append(got, <-woken)
			}
			if !slices.Equal(got, want) {
				t.Errorf("after %v: woken %q, want %q", time.Duration(now()), got, want)
			}
			time.Sleep(time.Second)
		}
	})
}
