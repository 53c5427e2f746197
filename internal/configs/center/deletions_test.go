package center

import (
	"context"
	"testing"
	"time"

	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
)

func remove(t *testing.T, s *Service, v configs.Variant) {
	t.Helper()
	if err := s.Remove(t.Context(), configs.Name{Key: key, Variant: v}, configs.Author{}); err != nil {
		t.Fatal(err)
	}
}

func (c client) wantNotification(t *testing.T, when string) {
	t.Helper()
	select {
	case <-c.notified:
	default:
		t.Errorf("%s: no notification", when)
	}
}

func TestEmptyStoreAnnouncesNoDeletion(t *testing.T) {
	s := start(t, &configstest.Memory{})
	c := listen(s, configs.Caller{})
	c.add(t, configs.MD5("mine"), false)
	if c.Stale(key) {
		t.Error("the listener would be notified again and again")
	}
	remove(t, s, configs.Main)
	c.wantNoNotification(t, "a deletion of nothing")
	publish(t, s, configs.Beta, "for others", "1.1.1.1")
	c.wantNoNotification(t, "a beta release for others")
	publish(t, s, configs.Main, "mine")
	c.wantNoNotification(t, "the restore")
	remove(t, s, configs.Main)
	c.wantNotification(t, "the deletion")
}

// copiedStore is its own local copy.
type copiedStore struct{ configstest.Memory }

func (s *copiedStore) LocalCopy() configs.Store                   { return s }
func (s *copiedStore) HasVanished(configs.Key) bool               { return false }
func (s *copiedStore) SaveVanishedAccounts(context.Context) error { return nil }

func TestLossOfACopyIsNoDeletion(t *testing.T) {
	s := start(t, &copiedStore{})
	publish(t, s, configs.Main, "mine")
	c := listen(s, configs.Caller{})
	c.add(t, configs.MD5("mine"), false)
	removeWithoutHistory(t, s)
	c.wantNoNotification(t, "a loss")
	publish(t, s, configs.Main, "mine")
	remove(t, s, configs.Main)
	c.wantNotification(t, "a deletion")
}

func removeWithoutHistory(t *testing.T, s *Service) {
	t.Helper()
	names := []configs.Name{{Key: key}}
	if err := s.change(t.Context(), names, func([]*configs.Config, int64) (configs.Changes, error) {
		return configs.Changes{Remove: names}, nil
	}); err != nil {
		t.Fatal(err)
	}
}

// A node that has never had a config reads its end in the history: at its start, or from a snapshot.
func TestMissedDeletionIsAnnounced(t *testing.T) {
	caller := configs.Caller{IP: "1.1.1.1"}
	for name, withdraw := range map[string]func(*Service){
		"config":       func(s *Service) { publish(t, s, configs.Main, "mine"); remove(t, s, configs.Main) },
		"beta release": func(s *Service) { publish(t, s, configs.Beta, "mine", caller.IP); remove(t, s, configs.Beta) },
		"dropped address": func(s *Service) {
			publish(t, s, configs.Beta, "mine", caller.IP)
			publish(t, s, configs.Beta, "mine", "2.2.2.2")
		},
	} {
		store := &mutedStore{}
		snapshot, lagging := start(t, store), start(t, store)
		waiting := []client{listen(snapshot, caller), listen(lagging, caller)}
		for _, c := range waiting {
			c.add(t, configs.MD5("mine"), false)
		}
		withdraw(start(t, store))
		if err := snapshot.reloadAll(); err != nil {
			t.Fatal(err)
		}
		if err := lagging.reload(key); err != nil {
			t.Fatal(err)
		}
		for _, c := range waiting {
			c.wantNotification(t, name)
		}
		returning := listen(start(t, store), caller)
		returning.add(t, configs.MD5("mine"), true)
		returning.add(t, "", false)
	}
}

// A deletion is announced before its history is written, and is forgotten with the history.
func TestDeletionWithoutHistory(t *testing.T) {
	store := &configstest.Memory{}
	s := start(t, store, func(c *Config) { c.HistoryRetention = -time.Hour })
	publish(t, s, configs.Main, "mine")
	removeWithoutHistory(t, s)
	c := listen(s, configs.Caller{})
	c.add(t, configs.MD5("mine"), true)
	s.forgetWithdrawals()
	c.add(t, configs.MD5("mine"), false)
}
