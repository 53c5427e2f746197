// Package pushhold decides which instance lists wait before they are pushed.
//
// Applications deregister and register again to change their metadata, and a provider may leave just
// before its successor arrives. Nacos hides such gaps, because it delays every push. Clients rely on
// that: Dubbo applies one list at once, and the next only 5 s later.
//
// So a list that has lost more than half of its available instances waits for the push window, and a
// recovery replaces it. Smaller losses do not wait, so that callers stop using a dead provider at once.
package pushhold

import (
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// Available counts the instances that a subscriber to a comma list of clusters can call. v may be nil.
func Available(v *naming.View, clusters string) int {
	if v == nil {
		return 0
	}
	return v.CountAvailable(wire.SplitClusters(clusters))
}

// Hold tracks the successive lists of a subscription. The zero value is ready to use.
type Hold struct {
	pushed   int       // available instances in the last list that passed
	peak     int       // those before the current loss, whose steps within a window count as one
	peakAt   time.Time // when that loss began; zero before the first list
	until    time.Time // end of the current wait; zero if there is none
	wasEmpty bool      // a list of that wait had no available instance
}

// Delay returns how long a list must still wait. If that is 0, the caller must deliver it.
// changedAt is when the list last changed, or now if that is unknown.
func (h *Hold) Delay(available int, changedAt, now time.Time, window time.Duration) time.Duration {
	if h.peakAt.IsZero() {
		h.pushed = 1 // a new subscriber may have cached instances
	}
	waiting := !h.until.IsZero()
	losing := h.pushed < h.peak && now.Sub(h.peakAt) < window
	if !waiting && !losing {
		h.peak = h.pushed
		h.peakAt = now
	}
	if lostMost := 2*available < h.peak; lostMost {
		// An empty list gets a whole window, but only once, so that flapping cannot hold it forever.
		turnedEmpty := available == 0 && !h.wasEmpty
		if !waiting || turnedEmpty {
			h.until = changedAt.Add(window)
			h.wasEmpty = turnedEmpty
		}
		if now.Before(h.until) {
			return h.until.Sub(now)
		}
		h.peak = available
	}
	*h = Hold{pushed: available, peak: max(h.peak, available), peakAt: h.peakAt}
	return 0
}
