package connections

import (
	"testing"
	"testing/synctest"
	"time"

	"nactor/actors/query"
	"nactor/internal/naming"
)

func TestInspect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t)
		conn := n.connect("c1")
		n.connect("c10")
		conn.Subscribe(key(2), "")
		if err := conn.Publish(t.Context(), key(1), []*naming.Instance{instance(1)}); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the first inspection is not counted
			synctest.Wait()
			row, state, _ := n.Clients.Inspect(t.Context(), "c1")
			if _, exists := n.Clients.cfg.System.ProcessRegistry.GetLocal(row.PID); !exists || !row.Active || row.Handled != 2 || row.Node != "a" {
				t.Errorf("row %+v, process exists: %v", row, exists)
			}
			if len(state.GetPublications()) != 1 || state.Publications[0].Addr.Naming() != instance(1).Addr() ||
				len(state.Subscriptions) != 1 || state.Subscriptions[0].Naming() != key(2) {
				t.Errorf("state %v", state)
			}
		}
		if row, _, found := n.Clients.Inspect(t.Context(), "c"); found {
			t.Errorf("a partial identity finds %+v", row)
		}
		for _, c := range []struct {
			query.Filter
			total, listed int
		}{
			{query.Filter{Limit: 1}, 2, 1},
			{query.Filter{}, 2, 1},
			{query.Filter{Name: "10", Active: new(true), Limit: 5}, 1, 1},
			{query.Filter{Active: new(false), Limit: 5}, 0, 0},
		} {
			if l := n.Clients.Actors(t.Context(), c.Filter); l.Total != c.total || len(l.Actors) != c.listed {
				t.Errorf("%+v: %+v", c.Filter, l)
			}
		}
		busy := n.connect("c2")
		time.AfterFunc(time.Second/2, func() { busy.Publish(t.Context(), key(1), []*naming.Instance{instance(2)}) })
		if l := n.Clients.Actors(t.Context(), query.Filter{Sort: "rate", Limit: 2}); l.Actors[0].Identity != "c2" || l.Actors[0].Rate == 0 ||
			l.Actors[1].Rate != 0 {
			t.Errorf("by rate: %+v", l)
		}
		busy.Close()
		synctest.Wait()
		if l := n.Clients.Actors(t.Context(), query.Filter{Limit: 5}); l.Total != 2 {
			t.Errorf("after a connection has closed: %+v", l)
		}
	})
}
