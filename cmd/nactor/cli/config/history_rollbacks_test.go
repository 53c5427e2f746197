package config

import (
	"testing"
	"time"

	"nactor/internal/events"
	"nactor/internal/nacosclient/admin"
)

func TestCauseOfChange(t *testing.T) {
	event := func(second int64, cause events.Cause, details events.Details) events.Event {
		return events.Event{Time: time.Unix(second, 0), Origin: events.Origin{Cause: cause}, Details: &details}
	}
	publications := []events.Event{
		event(13, events.Rollback, events.Details{PreviousMD5: "b", MD5: "a", Gray: "tag/blue"}),
		event(12, events.Request, events.Details{PreviousMD5: "b", MD5: "a"}),
		event(10, events.Rollback, events.Details{PreviousMD5: "b", MD5: "a"}),
		event(9, events.Import, events.Details{MD5: "b"}),
	}
	for _, tt := range []struct {
		second     int64
		kind, gray string
		want       events.Cause
	}{
		{10, "updated", "", events.Rollback},
		{13, "updated", "", events.Request},
		{12, "updated", "tag_blue", events.Rollback},
		{10, "created", "", events.Import},
		{10, "deleted", "", ""},
		{1, "updated", "", ""},
	} {
		entry := &admin.HistoryEntry{Config: admin.Config{MD5: "b"}}
		c := change{Time: time.Unix(tt.second, 0), Kind: tt.kind, Gray: tt.gray, entry: entry}
		if got := c.causeIn(publications); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
