// Package configstest has shared test helpers for configs: an in-memory store, and the conformance
// suite that every store must pass.
package configstest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/configs"
)

// publish publishes a config at the given time.
func publish(t *testing.T, s configs.Store, p configs.Publish, at int64) {
	t.Helper()
	if err := change(t.Context(), s, p.Name, func(now *configs.Config) (configs.Changes, error) { return p.Apply(now, at) }); err != nil {
		t.Fatal(err)
	}
}

func change(ctx context.Context, s configs.Store, n configs.Name, f func(*configs.Config) (configs.Changes, error)) error {
	return s.Change(ctx, []configs.Name{n}, func(now []*configs.Config) (configs.Changes, error) { return f(now[0]) })
}

// second is the time resolution that a store must have, in ms.
const second = 1000

// changeRecorder records the keys that a store reports as changed.
type changeRecorder struct {
	mu   sync.Mutex
	keys []configs.Key
}

func (f *changeRecorder) record(keys []configs.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.keys = append(f.keys, keys...)
}

func (f *changeRecorder) take() []configs.Key {
	f.mu.Lock()
	defer f.mu.Unlock()
	keys := f.keys
	f.keys = nil
	return keys
}

// TestStore checks an empty store against the [configs.Store] contract. open returns the store and
// a function that closes it, and is called again to reopen it.
func TestStore(t *testing.T, open func() (configs.Store, func())) {
	s, closeStore := open()
	key := configs.Key{Namespace: "dev", Group: "G", DataID: "app.yaml"}
	main := configs.Name{Key: key}
	beta, blue := configs.Name{Key: key, Variant: configs.Beta}, configs.Name{Key: key, Variant: configs.TagVariant("blue")}
	changed := &changeRecorder{}
	s.OnChange(changed.record)
	if e, err := s.Entry(key); e != nil || err != nil {
		t.Fatalf("an empty store has %+v, %v", e, err)
	}
	if c, err := s.Get(main); c != nil || err != nil {
		t.Fatalf("an empty store has %+v, %v", c, err)
	}

	// Content and attributes are stored exactly, whatever characters they have.
	content := "line\r\nanother\n\n{\"a\": \"ü\"}\x01\t🚀\n"
	tags, word := []string{"a", "b"}, "word"
	now := time.Now().Truncate(time.Second).UnixMilli()
	publish(t, s, configs.Publish{Name: main, Content: content, EncryptedDataKey: "key=", Tags: &tags, Type: &word, AppName: &word, Desc: &word, Use: &word, Effect: &word, Schema: &word,
		By: configs.Author{User: "u", IP: "10.0.0.1"}}, now)
	if keys := changed.take(); !reflect.DeepEqual(keys, []configs.Key{key}) {
		t.Errorf("OnChange reported %v", keys)
	}
	got, err := s.Get(main)
	if err != nil || got == nil {
		t.Fatal(got, err)
	}
	want := &configs.Config{
		Name: main,
		Summary: configs.Summary{
			ID: got.ID, MD5: configs.MD5(content), Type: word, AppName: word, Desc: word, Tags: tags, Modified: now, User: "u", IP: "10.0.0.1",
		},
		Content: content, Created: now, Use: word, Effect: word, Schema: word, EncryptedDataKey: "key=",
	}
	if got.ID == 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}

	// The variants of a key are independent.
	publish(t, s, configs.Publish{Name: beta, Content: "beta", IPs: []string{"1.1.1.1"}}, now+second)
	publish(t, s, configs.Publish{Name: blue, Content: "blue", EncryptedDataKey: "of blue"}, now+2*second)
	if c, err := s.Get(blue); err != nil || c.EncryptedDataKey != "of blue" {
		t.Errorf("tag release: %+v, %v", c, err)
	}
	publish(t, s, configs.Publish{Name: main, Content: "second"}, now+3*second)
	e, err := s.Entry(key)
	if err != nil || e == nil || e.Main == nil || e.Beta == nil || e.ByTag["blue"] == nil || e.Main.ID != got.ID || e.Main.MD5 != configs.MD5("second") || e.Beta.IPs[0] != "1.1.1.1" {
		t.Fatalf("%+v, %v", e, err)
	}
	// Keys that share a prefix are distinct.
	for _, other := range []configs.Key{{Group: "G", DataID: "app.yaml"}, {Namespace: "dev", Group: "G", DataID: "app.yaml2"}, {Namespace: "dev", Group: "G2", DataID: "app.yaml"}, {Namespace: "dev2", Group: "G", DataID: "app.yaml"}} {
		publish(t, s, configs.Publish{Name: configs.Name{Key: other}, Content: other.String()}, now)
	}

	checkHistory(t, s, key, got.ID, now)
	checkGrayHistory(t, s, key)
	checkConflicts(t, s, configs.Name{Key: configs.Key{Group: "G", DataID: "busy"}})
	checkSources(t, s, now)

	// The callback's error is returned.
	two := []configs.Name{{Key: configs.Key{Group: "G", DataID: "one"}}, {Key: configs.Key{Group: "G", DataID: "two"}}}
	errReject := errors.New("no")
	if err := s.Change(t.Context(), two, func([]*configs.Config) (configs.Changes, error) { return configs.Changes{}, errReject }); !errors.Is(err, errReject) {
		t.Errorf("the callback's error became %v", err)
	}

	// Limits apply to one scope.
	group, limit := configs.Scope{Group: "G"}, configs.Capacity{Quota: 5, MaxSize: 7}
	for _, edit := range []func(*configs.Capacity){
		func(c *configs.Capacity) { c.Quota = limit.Quota },
		func(c *configs.Capacity) { c.MaxSize = limit.MaxSize }, // the quota stays
		func(*configs.Capacity) {},
	} {
		if err := s.UpdateCapacity(t.Context(), group, edit); err != nil {
			t.Fatal(err)
		}
	}
	for assumed, want := range map[configs.Capacity]error{limit: nil, {}: configs.ErrLimitsChanged} {
		if err := change(t.Context(), s, main, func(*configs.Config) (configs.Changes, error) {
			return configs.Changes{Limits: map[configs.Scope]configs.Capacity{group: assumed}}, nil
		}); !errors.Is(err, want) {
			t.Errorf("a change checked against the limits %+v: %v, want %v", assumed, err, want)
		}
	}

	// Everything survives a restart.
	before, err := s.Load()
	if err != nil || len(before) != 6 {
		t.Fatalf("%d keys, %v", len(before), err)
	}
	closeStore()
	s, closeStore = open()
	defer closeStore()
	if after, err := s.Load(); err != nil || !reflect.DeepEqual(after, before) {
		t.Errorf("after a restart %+v, %v\nwant %+v", after, err, before)
	}

	unset := configs.Scope{Namespace: "G"}
	if got, err := s.Capacity(group, unset); err != nil || !maps.Equal(got, map[configs.Scope]configs.Capacity{group: limit, unset: {}}) {
		t.Errorf("limits of a group and a namespace: %+v, %v", got, err)
	}
	if got, err := s.Scopes(); !slices.Equal(got, []configs.Scope{group}) || err != nil {
		t.Errorf("scopes with limits: %+v, %v", got, err)
	}

	// Removing a config removes its gray releases and keeps its history.
	if err := change(t.Context(), s, blue, func(now *configs.Config) (configs.Changes, error) {
		return configs.Remove(blue, now, 0, configs.Author{}), nil
	}); err != nil {
		t.Fatal(err)
	}
	if e, _ := s.Entry(key); e == nil || e.Main == nil || e.Beta == nil || len(e.ByTag) > 0 {
		t.Errorf("after removing the tag release: %+v", e)
	}
	if err := change(t.Context(), s, main, func(now *configs.Config) (configs.Changes, error) {
		return configs.Remove(main, now, 0, configs.Author{}), nil
	}); err != nil {
		t.Fatal(err)
	}
	if e, _ := s.Entry(key); e != nil {
		t.Errorf("the entry still exists after removal: %+v", e)
	}
	if list, total, err := s.History(key, configs.MainHistory, 0, 1); err != nil || total != 3 || len(list) != 1 || list[0].Op != configs.Deleted {
		t.Errorf("the history of a removed config: %+v, %d, %v", list, total, err)
	}
	if keys, err := s.HistoryKeys(configs.FullHistory); err != nil || !slices.Contains(keys, key) || len(slices.Compact(slices.SortedFunc(slices.Values(keys), configs.Key.Compare))) != len(keys) {
		t.Errorf("configs with a history: %+v, %v", keys, err)
	}
	if err := s.PruneHistory(t.Context(), now+time.Hour.Milliseconds()); err != nil {
		t.Fatal(err)
	}
	if _, total, err := s.History(key, configs.FullHistory, 0, 1); err != nil || total != 0 {
		t.Errorf("%d entries are left, %v", total, err)
	}
}

// checkHistory checks the history of a config that was published and updated.
func checkHistory(t *testing.T, s configs.Store, key configs.Key, id, at int64) {
	t.Helper()
	list, total, err := s.History(key, configs.MainHistory, 0, 10)
	if err != nil || total != 2 || len(list) != 2 || list[0].Op != configs.Updated || list[1].Op != configs.Inserted || list[0].ID <= list[1].ID ||
		list[0].Modified != at+3*second || list[0].ConfigID != id || list[0].Content != "" {
		t.Fatalf("%+v, %d, %v", list, total, err)
	}
	if page, total, err := s.History(key, configs.MainHistory, 1, 10); err != nil || total != 2 || len(page) != 1 || page[0].ID != list[1].ID {
		t.Errorf("the second page: %+v, %d, %v", page, total, err)
	}
	p, err := s.HistoryEntry(key, list[0].ID)
	if err != nil || p == nil || !strings.HasPrefix(p.Content, "line\r\n") || p.Key != key || p.MD5 != configs.MD5(p.Content) || p.EncryptedDataKey != "key=" {
		t.Errorf("an entry: %+v, %v", p, err)
	}
	want := configs.ExtInfo{Type: "word", Tags: "a,b", Desc: "word", Use: "word", Effect: "word", Schema: "word", Publisher: "u"}
	if got, _ := configs.ParseExtInfo(p.ExtInfo); got != want || p.Type != "word" {
		t.Errorf("the attributes of an entry: %s, type %q", p.ExtInfo, p.Type)
	}
	if other, err := s.HistoryEntry(configs.NewKey(key.Namespace, "other", key.DataID), list[0].ID); other != nil || err != nil {
		t.Errorf("entry under another group: %+v, %v", other, err)
	}
	if q, err := s.HistoryEntry(configs.NewKey("other", key.Group, key.DataID), list[0].ID); err != nil || !reflect.DeepEqual(q, p) {
		t.Errorf("entry under another namespace: %+v, %v", q, err)
	}
	if q, err := s.Previous(key, id); err != nil || !reflect.DeepEqual(q, p) {
		t.Errorf("Previous: %+v, %v", q, err)
	}
}

// checkGrayHistory checks the entries of the gray releases that began between those two changes.
func checkGrayHistory(t *testing.T, s configs.Store, key configs.Key) {
	t.Helper()
	list, total, err := s.History(key, configs.FullHistory, 1, 2)
	if err != nil || total != 4 || len(list) != 2 || list[0].Variant.Tag() != "blue" || list[1].Variant != configs.Beta {
		t.Fatalf("the full history: %+v, %d, %v", list, total, err)
	}
	p, err := s.HistoryEntry(key, list[1].ID)
	if err != nil || p == nil || p.Variant != configs.Beta || p.Op != configs.Inserted || p.Content != "beta" {
		t.Fatalf("the start of a beta release: %+v, %v", p, err)
	}
	if info, _ := configs.ParseExtInfo(p.ExtInfo); info.GrayExpr() != "1.1.1.1" {
		t.Errorf("the rule of a beta release: %s", p.ExtInfo)
	}
}

// checkConflicts checks that concurrent changes lose no update.
func checkConflicts(t *testing.T, s configs.Store, n configs.Name) {
	t.Helper()
	const writers, rounds = 4, 10
	var group sync.WaitGroup
	for range writers {
		group.Go(func() {
			for range rounds {
				if err := change(t.Context(), s, n, func(now *configs.Config) (configs.Changes, error) {
					content := "x"
					if now != nil {
						content += now.Content
					}
					p := configs.Publish{Name: n, Content: content}
					return p.Apply(now, 1)
				}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
	if c, err := s.Get(n); err != nil || c == nil || len(c.Content) != writers*rounds {
		t.Errorf("after %d changes: %v, %v", writers*rounds, fmt.Sprint(c), err)
	}
}

// checkSources verifies that each version has its own source, and that marking it changes nothing else.
func checkSources(t *testing.T, s configs.Store, now int64) {
	name, by := configs.Name{Key: configs.Key{Group: "G", DataID: "sources"}}, configs.Author{IP: "10.0.0.1"}
	for i, step := range []struct {
		source  configs.Source
		content string
		direct  bool
		version int64
	}{
		{configs.Direct, "a", true, 0}, {configs.Applied, "b", false, 1}, {configs.Direct, "b", false, 1},
		{configs.Direct, "c", true, 3}, {configs.Copied, "c", true, 3}, {configs.Applied, "c", false, 3},
	} {
		publish(t, s, configs.Publish{Name: name, Content: step.content, Source: step.source, By: by}, now+int64(i)*second)
		c, err := s.Get(name)
		if err != nil || c.Direct != step.direct || c.IP != by.IP || c.Modified != now+step.version*second {
			t.Errorf("step %d: %+v, %v", i, c, err)
		}
	}
	for i, content := range []string{"c", "d"} { // only a change of the content makes a version direct
		for j, desc := range []string{"first", "second"} {
			publish(t, s, configs.Publish{Name: name, Content: content, Desc: &desc, Source: configs.Direct}, now+int64(6+2*i+j)*second)
			if c, err := s.Get(name); err != nil || c.Direct != (content == "d") {
				t.Errorf("content %s with the %s description: %+v, %v", content, desc, c, err)
			}
		}
	}
	if err := s.Change(t.Context(), []configs.Name{name}, func([]*configs.Config) (configs.Changes, error) {
		return configs.Changes{Remove: []configs.Name{name}}, nil
	}); err != nil {
		t.Fatal(err)
	}
}
