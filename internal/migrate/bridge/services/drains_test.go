package services

import (
	"testing"

	"nactor/internal/naming"
)

// drainedBehindBridge returns a plain bridge that has copied the drain of the remote's only instance.
func drainedBehindBridge(t *testing.T) *takeover {
	w := newTakeover(t)
	w.TakeOver, w.Batches = false, false
	offline := entry("a")
	offline.Enabled = false
	w.Offline = []*naming.Instance{offline}
	w.settle()
	for _, in := range Unprotected(w.local.View(), w.Offline) {
		w.do(CopyDrain(w.local.View(), in, 0))
	}
	return w
}

func (w *takeover) isOnline() bool { return w.local.View().Registered()[0].Enabled }

func TestCopiedDrainOutlastsTheMirroredInstance(t *testing.T) {
	w := drainedBehindBridge(t)
	warmingUp := w.Offline[0]
	w.Offline = nil
	w.settle()
	for _, in := range []*naming.Instance{warmingUp, entry("a")} {
		if w.publish(in); w.isOnline() {
			t.Errorf("a registration with enabled=%t ends the drain", in.Enabled)
		}
	}
	w.Listed(w.now, []*naming.Instance{entry("a")})
	if w.settle(); w.isOnline() {
		t.Error("a list of the remote ends the drain of an application that has moved")
	}
}

func TestCopiedDrainEndsWithTheRemotes(t *testing.T) {
	for _, confirmed := range []bool{false, true} {
		w := drainedBehindBridge(t)
		if confirmed { // by an operator of this cluster
			w.do(naming.Patch{Addr: entry("a").Addr(), Enabled: new(false)})
		}
		w.Offline = nil
		w.Listed(w.now, []*naming.Instance{entry("a")})
		w.settle()
		if overrides := w.local.View().Overrides; w.isOnline() == confirmed || (len(overrides) > 0) != confirmed {
			t.Errorf("confirmed %t: online is %t, with the overrides %v", confirmed, w.isOnline(), overrides)
		}
	}
}
