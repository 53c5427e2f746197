package observer

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
)

// A Java node that has just come back may not have all configurations: it is asked last.
func TestAskedLast(t *testing.T) {
	now := time.Now()
	o := &Observer{}
	old := []Seat{{Address: "a", Kind: Refused}, {Address: "b", Kind: Java, came: now.Add(-time.Hour)}}
	o.seats.Store(&old)
	o.lead.Note(Lead{Java: true}, 1)
	o.wake = make(chan struct{}, 1)
	o.Logger = slog.New(slog.DiscardHandler)
	o.remember([]Seat{{Address: "a", Kind: Java, came: now}, {Address: "b", Kind: Java, came: now.Add(time.Second)}})
	if got := o.For(naming.Key{}); !slices.Equal(got, []string{"b", "a"}) {
		t.Errorf("asked are %v", got)
	}
}
