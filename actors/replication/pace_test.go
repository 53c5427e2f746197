package replication

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

func TestResize(t *testing.T) {
	const w = 2 * minWindow
	for name, tt := range map[string]struct {
		window, size int
		took         time.Duration
		want         int
	}{
		"fast":                {w, w, time.Millisecond, 2 * w},
		"fast, but half used": {w, w / 2, time.Millisecond, w},
		"adequate":            {w, w, 700 * time.Millisecond, w},
		"slow":                {w, w, 2 * time.Second, w / 2},
		"largest":             {maxWindow, maxWindow, time.Millisecond, maxWindow},
		"smallest":            {minWindow, minWindow, time.Minute, minWindow},
	} {
		if got := resize(tt.window, tt.size, tt.took); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}

// transferFor makes a link see a slow message for d.
func transferFor(l *link, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(timeouts.AckDelay) {
		l.r.Receive(l.peer.ID, &actorpb.Merged{})
	}
}

// A message may be as late as a transfer explains.
func TestOutdatedMessages(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		transfer, silence, age time.Duration
		outdated               bool
	}{
		{20 * s, 0, 22 * s, false},
		{2 * s, 0, 22 * s, true},
		{10 * s, 10 * s, 22 * s, true},
		{70 * s, 0, 60 * s, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := connect(t, 0, "a", "b").nodes["a"]
			time.Sleep(s)
			l := a.link("b")
			transferFor(l, tt.transfer)
			time.Sleep(tt.silence)
			if got := a.outdated(l, tt.age); got != tt.outdated {
				t.Errorf("%+v: outdated is %t", tt, got)
			}
		})
	}
}

// The small messages that have queued up behind a large one are as late as it is.
func TestQueueBehindATransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := connect(t, 0, "a", "b").nodes["a"]
		l := a.link("b")
		transferFor(l, 2*maxTransit)
		for i := range 10 {
			time.Sleep(time.Second)
			if a.outdated(l, 2*maxTransit) {
				t.Fatalf("message %d is outdated", i)
			}
		}
	})
}

func TestLongTransferHoldsTombstonesEverywhere(t *testing.T) {
	for transfer, want := range map[time.Duration]bool{longTransfer / 2: false, 2 * longTransfer: true} {
		synctest.Test(t, func(t *testing.T) {
			n := connect(t, 0, "a", "b", "c")
			a := n.nodes["a"]
			time.Sleep(2 * timeouts.NewOwnerGrace)
			key, end := a.owned(), time.Now().Add(3*naming.DefaultDeleteTimeout)
			tombstone := a.publish(key, 1, naming.Expired, nil)
			transferFor(a.link("b"), transfer)
			time.Sleep(time.Until(end))
			for id, d := range n.nodes {
				d.views.Prune(0)
				if _, kept := d.views.Lookup(key, tombstone.Addr); kept != want {
					t.Errorf("after a transfer of %v, %s has the tombstone: %t", transfer, id, kept)
				}
			}
		})
	}
}

// Late messages defer the response to a digest, but a series of them does not prevent it.
func TestDigestBehindLateMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a, b := n.nodes["a"], n.nodes["b"]
		transferFor(a.link("b"), 3*maxDelay)
		service := actorpb.EncodeService(b.owned(), nil, b.cfg.Clock.Now())
		lateFor := func(d time.Duration) {
			for range d / time.Second {
				a.Receive("b", &actorpb.Changes{From: 1, Services: [][]byte{service}, Time: a.time.Now() - uint64(2*maxDelay)})
				time.Sleep(time.Second)
			}
		}
		lateFor(time.Second)
		b.Exchange()
		if lateFor(time.Second); b.SyncedWith("a") {
			t.Error("a has responded at once")
		}
		if lateFor(4 * timeouts.Request); !b.SyncedWith("a") {
			t.Error("a has not responded")
		}
	})
}

func TestResponseLostDuringATransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a := n.nodes["a"]
		time.Sleep(2 * timeouts.NewOwnerGrace)
		n.dropTo("a")
		a.Exchange()
		transferFor(a.link("b"), timeouts.RetryInterval/2)
		n.dropTo("")
		transferFor(a.link("b"), 3*timeouts.Request)
		if !a.SyncedWith("b") {
			t.Error("a still waits for the response")
		}
	})
}

// The peer pulls a skipped backlog, so a node that stops has to wait for that.
func TestNotIdleWhileABacklogIsPulled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := connect(t, 0, "a", "b").nodes["a"]
		l := a.link("b")
		transferFor(l, time.Second)
		before := a.Idle()
		l.skip()
		transferFor(l, time.Second)
		during := a.Idle()
		time.Sleep(timeouts.MaxPause)
		transferFor(l, time.Second)
		if !before || during || !a.Idle() {
			t.Errorf("idle before the skip: %t, after it: %t, in the next transfer: %t", before, during, a.Idle())
		}
	})
}

// During a transfer a digest is repeated in case it was lost, but requests no second response.
func TestDigestDuringATransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := connect(t, 0, "a", "b")
		a := n.nodes["a"]
		time.Sleep(2 * timeouts.NewOwnerGrace)
		var ids []uint64
		n.mu.Lock()
		n.onSend = func(from, _ string, m proto.Message) {
			if d, ok := m.(*actorpb.Digest); ok && from == "a" {
				ids = append(ids, d.Id)
			}
		}
		n.mu.Unlock()
		n.dropTo("b")
		a.Exchange()
		transferFor(a.link("b"), 3*timeouts.Request)
		n.dropTo("")
		transferFor(a.link("b"), timeouts.Request/2)
		n.mu.Lock()
		defer n.mu.Unlock()
		if !a.SyncedWith("b") || len(ids) < 4 || len(slices.Compact(ids[:4])) != 1 {
			t.Errorf("synced: %t, after the digests %v", a.SyncedWith("b"), ids)
		}
	})
}

// The backlog for a silent peer stays in the feed, and is sent once the peer acknowledges again.
func TestWindowLimitsChangesInFlight(t *testing.T) {
	withLargeService(t, func(t *testing.T, n *network, a, _ *node, key naming.Key) {
		size := 0
		n.mu.Lock()
		n.onSend = func(_, _ string, m proto.Message) {
			if c, ok := m.(*actorpb.Changes); ok {
				size += proto.Size(c)
			}
		}
		n.mu.Unlock()
		n.dropTo("b")
		a.Publish(key, a.views.Registrations(key.Partition())[key], false, "")
		time.Sleep(timeouts.RetryInterval / 2)
		n.dropTo("")
		n.mu.Lock()
		if size == 0 || size > 3*minWindow {
			t.Errorf("%d bytes are in flight", size)
		}
		n.mu.Unlock()
		time.Sleep(2 * timeouts.RetryInterval)
		if !a.Idle() {
			t.Error("the rest was not sent")
		}
	})
}
