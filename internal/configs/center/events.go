package center

import (
	"cmp"
	"context"
	"slices"
	"time"

	"nactor/internal/configs"
	"nactor/internal/events"
	"nactor/internal/sys/ipaddr"
)

// change is what has happened to one variant. before is nil if it is new, after if it was removed.
type change struct {
	configs.Name
	before, after *configs.Summary
}

// id is equal on all nodes. It has only the seconds of the time, because a database keeps no more.
func (c change) id() events.ID {
	s := cmp.Or(c.after, c.before)
	return events.Identify(string(c.kind()), c.Namespace, c.Group, c.DataID, string(c.Variant), s.MD5).And(uint64(s.Modified / 1000))
}

func (c change) kind() events.Kind {
	if c.after == nil {
		return events.ConfigRemoved
	}
	return events.ConfigPublished
}

func resourceOf(k configs.Key) events.Resource { return events.Config(k.Namespace, k.Group, k.DataID) }

func md5Of(s *configs.Summary) string {
	if s == nil {
		return ""
	}
	return s.MD5
}

func summaryOf(e *configs.Entry, n configs.Name) *configs.Summary {
	for name, summary := range e.Published(n.Key) {
		if name == n {
			return summary
		}
	}
	return nil
}

// changesOf returns the differences between two entries that clients can notice.
func changesOf(k configs.Key, old, e *configs.Entry) (list []change) {
	for name, after := range e.Published(k) {
		before := summaryOf(old, name)
		if before == nil || before.MD5 != after.MD5 || !slices.Equal(before.IPs, after.IPs) {
			list = append(list, change{name, before, after})
		}
	}
	for name, before := range old.Published(k) {
		if summaryOf(e, name) != nil {
			continue
		}
		if list = append(list, change{name, before, nil}); name.Variant == configs.Main {
			break // its gray releases go with it
		}
	}
	return list
}

// withAuthor completes an origin with the author that the history gets.
func withAuthor(origin events.Origin, by configs.Author) events.Origin {
	origin.User, origin.Operator = cmp.Or(origin.User, by.User), false
	if !origin.Source.IsValid() {
		origin.Source, _ = ipaddr.Parse(by.IP)
	}
	return origin
}

func (s *Service) record(at time.Time, c change, origin events.Origin) {
	s.cfg.Events.Record(events.Event{
		Time: at, ID: c.id(), Kind: c.kind(), Resource: resourceOf(c.Key), Origin: origin,
		Details: &events.Details{MD5: md5Of(c.after), PreviousMD5: md5Of(c.before), Gray: string(c.Variant)},
	})
}

// recordWrite records what this node has written. at is when the write began, so that the event
// precedes its deliveries. replaced has the configs that it was computed from, and nil for missing ones.
func (s *Service) recordWrite(ctx context.Context, at time.Time, replaced []*configs.Config, written configs.Changes) {
	onlySource := len(written.Write) == 1 && len(written.History) == 0 && replaced[0] != nil && replaced[0].Name == written.Write[0].Name
	if s.cfg.Events == nil || onlySource {
		return
	}
	before, origin := map[configs.Name]*configs.Summary{}, events.OriginOf(ctx)
	for _, c := range replaced {
		if c != nil {
			before[c.Name] = &c.Summary
		}
	}
	for _, c := range written.Write {
		after := &c.Summary
		if stored := summaryOf(s.Entry(c.Key), c.Name); md5Of(stored) == c.MD5 {
			after = stored // with the time as other nodes read it
		}
		s.record(at, change{c.Name, before[c.Name], after}, withAuthor(origin, configs.Author{User: c.User, IP: c.IP}))
	}
	for _, name := range written.Remove {
		if before[name] != nil {
			s.record(at, change{name, before[name], nil}, origin)
		}
	}
}

// recordFound records changes that were found in a shared store. If a Nactor node has made one, the
// timeline merges this event with that node's.
func (s *Service) recordFound(list []change) {
	if !s.cfg.SharedStore || s.cfg.Events == nil {
		return
	}
	for _, c := range list {
		var by configs.Author
		if stored, _ := s.cfg.Store.Get(c.Name); stored != nil && stored.MD5 == md5Of(c.after) { // otherwise the author is unknown
			by = configs.Author{User: stored.User, IP: stored.IP}
		}
		s.record(time.Now(), c, withAuthor(events.Origin{Cause: events.Database}, by))
	}
}

// expectDelivery begins the record of a change's delivery to the listeners that it outdates.
func (s *Service) expectDelivery(c change, outdated []notification) {
	if s.cfg.Events == nil {
		return
	}
	listeners := make([]events.Subscriber, len(outdated))
	for i, n := range outdated {
		listeners[i] = n.to
	}
	s.cfg.Events.Expect(events.Change{
		Resource: resourceOf(c.Key), ID: c.id(), MD5: md5Of(c.after), PreviousMD5: md5Of(c.before), Gray: string(c.Variant),
	}, listeners)
}
