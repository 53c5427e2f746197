package center

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
)

// racingStore lets another node write at a chosen moment. Each hook runs once.
type racingStore struct {
	configs.Store
	beforeChange, afterEntry func()
}

func runHook(hook *func()) {
	if f := *hook; f != nil {
		*hook = nil
		f()
	}
}

func (r *racingStore) Change(ctx context.Context, names []configs.Name, f func([]*configs.Config) (configs.Changes, error)) error {
	runHook(&r.beforeChange)
	return r.Store.Change(ctx, names, f)
}

func (r *racingStore) Entry(k configs.Key) (*configs.Entry, error) {
	defer runHook(&r.afterEntry)
	return r.Store.Entry(k)
}

// wantVisible checks the MD5 with which listeners are compared.
func wantVisible(t *testing.T, s *Service, content string) {
	t.Helper()
	if _, got := s.Entry(key).Choose(configs.Caller{}); got == nil || got.MD5 != configs.MD5(content) {
		t.Errorf("the node has %+v, want the MD5 of %q", got, content)
	}
}

// Another node's change becomes visible at once, whatever this node is doing with the config.
func TestRemoteChangeIsNotMissed(t *testing.T) {
	for _, during := range []string{"a write", "a rejected write", "a reload"} {
		t.Run("during "+during, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &racingStore{Store: &configstest.Memory{}}
				remote := start(t, store.Store)
				publish(t, remote, configs.Main, "first")
				local := start(t, store)
				overtake := func() { publish(t, remote, configs.Main, "last") }
				switch during {
				case "a write":
					store.afterEntry = overtake
					publish(t, local, configs.Main, "second")
				case "a rejected write":
					store.beforeChange = overtake
					err := local.RemoveIf(t.Context(), configs.Name{Key: key}, configs.MD5("first"), configs.Author{})
					if !errors.Is(err, configs.ErrStale) {
						t.Errorf("error %v, want %v", err, configs.ErrStale)
					}
				case "a reload":
					store.afterEntry = overtake
					publish(t, remote, configs.Main, "second")
				}
				synctest.Wait()
				wantVisible(t, local, "last")
			})
		})
	}
}

// Sync and Import do not leave their work to Run, which does not run here.
func TestVisibleOnReturn(t *testing.T) {
	store := &mutedStore{}
	remote := start(t, &store.Memory)
	local, err := New(Config{Store: store})
	if err != nil {
		t.Fatal(err)
	}
	var policy configs.Policy // there is no conflict
	if _, err := local.Import(t.Context(), []*configs.Publish{{Name: configs.Name{Key: key}, Content: "imported"}}, policy); err != nil {
		t.Fatal(err)
	}
	wantVisible(t, local, "imported")
	for content, changed := range map[string][]configs.Key{"one key has changed": {key}, "all keys have changed": nil} {
		local.dirty.take()
		publish(t, remote, configs.Main, content)
		store.f(changed)
		if err := local.Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantVisible(t, local, content)
	}
}

// A stored change becomes visible once reads work again, without another change.
func TestFailedReloadCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		muted := &mutedStore{}
		store := &flakyStore{Store: muted}
		local := start(t, store)
		catchesUp := func(content string) {
			t.Helper()
			time.Sleep(retryDelay + time.Second) // the first retry fails too
			store.failEntry.Store(false)
			store.failLoad.Store(false)
			time.Sleep(retryDelay)
			wantVisible(t, local, content)
		}
		store.failEntry.Store(true)
		if err := local.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "local"}); err == nil {
			t.Error("a write was acknowledged before it was visible")
		}
		catchesUp("local")

		store.failLoad.Store(true)
		publish(t, start(t, &muted.Memory), configs.Main, "restored")
		muted.f(nil)
		catchesUp("restored")
	})
}

// A condition is evaluated on the store, not on this node's outdated copy.
func TestConditionSeesStoredConfig(t *testing.T) {
	store := &mutedStore{}
	local := start(t, store)
	publish(t, local, configs.Main, "first")
	publish(t, start(t, &store.Memory), configs.Main, "unseen")
	unchanged := func(main, _ *configs.Summary) bool { return main.MD5 == configs.MD5("first") }
	err := local.PublishWhile(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "stale"}, configs.Beta, unchanged)
	if !errors.Is(err, configs.ErrStale) {
		t.Errorf("error %v, want %v", err, configs.ErrStale)
	}
	wantVisible(t, local, "unseen")
}
