package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// A change is acknowledged once enough nodes have merged it, or no node is left that could.
func TestFeedWaitsForCopies(t *testing.T) {
	for name, tt := range map[string]struct {
		minAcks, copies        int
		then                   func(f *feed, a, b *link) // a and b have merged nothing yet
		waits, underReplicated bool
	}{
		"nobody has it":                 {minAcks: 1, waits: true},
		"one has it":                    {minAcks: 1, then: func(f *feed, a, _ *link) { f.ack(a, 1) }},
		"one of two":                    {minAcks: 2, then: func(f *feed, a, _ *link) { f.ack(a, 1) }, waits: true},
		"the forwarder has it":          {minAcks: 1, copies: 1},
		"the forwarder counts once":     {minAcks: 2, copies: 1, then: func(f *feed, a, _ *link) { f.ack(a, 1) }, waits: true},
		"the forwarder and one more":    {minAcks: 2, copies: 1, then: func(f *feed, a, b *link) { f.ack(a, 1); f.ack(b, 1) }},
		"one is suspect, the other not": {minAcks: 1, then: func(f *feed, a, _ *link) { f.setSuspect(a, true) }, waits: true},
		"both are suspect": {minAcks: 1, then: func(f *feed, a, b *link) {
			f.setSuspect(a, true)
			f.setSuspect(b, true)
		}, underReplicated: true},
		"one is suspect, the other gone": {minAcks: 1, then: func(f *feed, a, b *link) {
			f.setSuspect(a, true)
			f.leave(b)
		}, underReplicated: true},
		"one that joined later does not count": {minAcks: 1, then: func(f *feed, _, _ *link) {
			c := &link{}
			f.join(c)
			f.ack(c, 1)
		}, waits: true},
		"a lagging node does not count": {minAcks: 1, then: func(f *feed, a, _ *link) { f.ack(a, f.skip(a)-1) }, waits: true},
		"nobody has it in time": {minAcks: 1, then: func(f *feed, _, _ *link) {
			time.Sleep(timeouts.AckTimeout + time.Millisecond)
			f.sweep()
		}, underReplicated: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, a, b := newFeed(tt.minAcks), &link{}, &link{}
				f.join(a)
				f.join(b)
				acked := false
				f.await(f.append(change{}), tt.copies, func() { acked = true })
				if tt.then != nil {
					tt.then(f, a, b)
				}
				if acked == tt.waits || tt.underReplicated != (f.underReplicated == 1) {
					t.Errorf("acked: %v, %d under-replicated", acked, f.underReplicated)
				}
			})
		})
	}
}

// awaitAll waits neither for a suspect node nor for one that catches up through anti-entropy.
func TestFeedWaitsForAll(t *testing.T) {
	for name, tt := range map[string]struct {
		then  func(f *feed, b *link) // b is the node that lacks the change
		waits bool
	}{
		"one lacks it":   {func(*feed, *link) {}, true},
		"both have it":   {func(f *feed, b *link) { f.ack(b, 1) }, false},
		"one is suspect": {func(f *feed, b *link) { f.setSuspect(b, true) }, false},
		"one is new":     {func(f *feed, b *link) { f.join(&link{}); f.leave(b) }, false},
		"one is slow":    {func(f *feed, _ *link) { time.Sleep(timeouts.AckTimeout + time.Millisecond); f.sweep() }, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, a, b := newFeed(1), &link{}, &link{}
				f.join(a)
				f.join(b)
				f.append(change{})
				acked := false
				f.awaitAll(func() { acked = true })
				f.ack(a, 1)
				if tt.then(f, b); acked == tt.waits {
					t.Errorf("acked: %v", acked)
				}
			})
		})
	}
}

// The feed drops what all nodes have merged, and what a slow node lacks once that exceeds the
// limit.
func TestFeedIsBounded(t *testing.T) {
	f, fast, slow := newFeed(0), &link{}, &link{}
	f.append(change{})
	if len(f.changes) != 0 {
		t.Error("a feed without links keeps changes")
	}
	f.join(fast)
	next := f.join(slow)
	for i := range maxLag/2 + 10 {
		f.append(change{key: naming.Key{Name: "s"}, registrations: make([]naming.Registration, 2)})
		f.ack(fast, uint64(i)+2)
	}
	if len(f.changes) != maxLag/2 {
		t.Errorf("%d changes of two instances are kept, not %d", len(f.changes), maxLag/2)
	}
	if _, missed := f.read(nil, next, 1); !missed {
		t.Error("read reports no missed changes to a node that is too far behind")
	}
	next = f.skip(slow)
	f.sweep()
	if all, missed := f.read(nil, next, 1); missed || len(all) != 0 || len(f.changes) != 0 {
		t.Errorf("after that node skipped ahead it reads %d changes, missed: %v; %d are kept", len(all), missed, len(f.changes))
	}
	f.append(change{})
	if all, missed := f.read(nil, next, 5); missed || len(all) != 1 {
		t.Errorf("then it reads %d changes, missed: %v", len(all), missed)
	}
}
