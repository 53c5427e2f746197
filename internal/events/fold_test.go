package events

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// In virtual time, because a search stops folding after fillTime.
func TestImportIsOneRow(t *testing.T) { synctest.Test(t, testImportIsOneRow) }

func testImportIsOneRow(t *testing.T) {
	nodes, tl := cluster(t, 2)
	at := time.Now().Add(-time.Hour)
	record := func(after time.Duration, e Event) {
		at = at.Add(after)
		e.Time = at
		nodes[1].Record(e)
	}
	published := func(name string, cause Cause) Event {
		return Event{ID: Identify(name), Kind: ConfigPublished, Resource: Config("prod", "G", name), Origin: Origin{Cause: cause, User: "ann"}}
	}
	record(0, published("before", Request))
	record(time.Second, published("alone", Import))
	at = at.Add(time.Minute)
	for i := range 1200 {
		record(0, published(fmt.Sprint(i), Import))
	}
	record(time.Second, instance(InstanceRemoved, "meanwhile", 1))
	record(time.Second, Event{
		Kind: AdminChange, Origin: Origin{Cause: Request, User: "ann"},
		Details: &Details{Op: "backup.restore", Params: map[string]string{"import": "true"}},
	})
	for i := range 40 { // the first has failed
		e := published(fmt.Sprint(i), Import)
		record(time.Millisecond, Event{
			ID: deliveryID(ConfigDelivery, e.Resource, e.ID), Kind: ConfigDelivery, Resource: e.Resource,
			Details: &Details{Subscribers: 1, Delivered: min(i, 1)},
		})
	}
	rows := func(q Query) (list []string) {
		q.Fold = true
		for _, e := range find(t, tl, q) {
			list = append(list, fmt.Sprint(e.Kind, " ", e.Service, e.DataID, " ", e.Count, "+", e.Others))
		}
		return list
	}
	want := []string{"delivery.config 0 0+0", "bulk.change  1200+1", "instance.removed meanwhile 0+0", "config.published alone 0+0", "config.published before 0+0"}
	for _, limit := range []int{3, 50} {
		if got := rows(Query{Limit: limit}); !slices.Equal(got, want) {
			t.Errorf("in pages of %d: %q, want %q", limit, got, want)
		}
	}
	if got := rows(Query{Filter: Filter{Parts: Parts{DataID: "119"}}}); len(got) != 12 {
		t.Errorf("a search by name has %q", got)
	}
}

func TestPartsOfNames(t *testing.T) {
	nodes, tl := cluster(t, 2)
	for _, r := range nodes {
		r.Record(instance(InstanceRemoved, "my-<orders>", 1))
		r.Record(instance(InstanceRemoved, "carts", 1))
		r.Record(Event{Kind: ConfigPublished, Resource: Config("", "SHOP", "db.yaml"), Origin: Origin{User: "joanna"}})
	}
	for parts, want := range map[Parts]int{
		{Service: "<ord"}: 2, {Service: "r"}: 4, {Service: "art", DataID: "yaml"}: 4, {Group: "HO"}: 2, {User: "ann"}: 2,
		{Service: "db"}: 0, {Service: "art", Group: "HO"}: 0,
	} {
		if got := find(t, tl, Query{Filter: Filter{Parts: parts}, Limit: 1}); len(got) != want {
			t.Errorf("%+v matches %d events, want %d", parts, len(got), want)
		}
	}
	for partOfIP, want := range map[bool]int{true: 4, false: 0} {
		if got := find(t, tl, Query{Filter: Filter{IP: "10.0.", PartOfIP: partOfIP}, Limit: 1}); len(got) != want {
			t.Errorf("with PartOfIP=%t, a prefix matches %d events, want %d", partOfIP, len(got), want)
		}
	}
}
