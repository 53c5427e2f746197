package config

import (
	"cmp"
	"context"
	"strings"
	"time"

	"nactor/internal/configs"
	"nactor/internal/events"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
)

// maxEventSkew bounds the time between a history entry and the event of the same write.
const maxEventSkew = 5 * time.Second

// markRollbacks marks the rollbacks among changes, which are sorted newest first. The history does not
// record why a config was published, but the timeline does.
func (s *configScope) markRollbacks(ctx context.Context, k configs.Key, changes []*change) {
	filter := admin.EventFilter{
		Namespace: cmp.Or(k.Namespace, naming.DefaultNamespace), Group: k.Group, DataID: k.DataID,
		Kinds: string(events.ConfigPublished), Since: changes[len(changes)-1].Time.Add(-maxEventSkew),
	}
	page, err := s.Client().LatestEvents(ctx, filter, "", events.MaxLimit)
	if err != nil {
		return // Nacos has no timeline, and the history is complete without it
	}
	for _, c := range changes {
		c.Rollback = c.causeIn(page.Events) == events.Rollback
	}
}

// causeIn returns the cause of the change's event, or "" if the publications lack it.
func (c *change) causeIn(publications []events.Event) (cause events.Cause) {
	nearest := maxEventSkew
	for _, e := range publications {
		if distance := e.Time.Sub(c.Time).Abs(); distance < nearest && c.matches(e) {
			nearest = distance
			cause = e.Cause
		}
	}
	return cause
}

// matches reports whether a publication has the variant and the checksum of the change's entry.
func (c *change) matches(e events.Event) bool {
	if e.Details == nil || strings.Replace(e.Gray, "/", "_", 1) != c.Gray {
		return false
	}
	if c.Kind == "created" {
		return e.PreviousMD5 == "" && e.MD5 == c.entry.MD5
	}
	return c.Kind == "updated" && e.PreviousMD5 == c.entry.MD5
}
