package center

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/audit"
	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
	"nactor/internal/errdefs"
	"nactor/test/harness/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

var key = configs.Key{Group: "G", DataID: "a"}

// start runs the service of a node whose store may be shared with others.
func start(t *testing.T, store configs.Store, change ...func(*Config)) *Service {
	t.Helper()
	cfg := Config{Store: store}
	for _, f := range change {
		f(&cfg)
	}
	s, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	return s
}

func publish(t *testing.T, s *Service, v configs.Variant, content string, ips ...string) {
	t.Helper()
	if err := s.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key, Variant: v}, Content: content, IPs: ips}); err != nil {
		t.Fatal(err)
	}
}

// client is a listener that records its notifications.
type client struct {
	*Listener
	notified chan configs.Key
}

func listen(s *Service, caller configs.Caller) client {
	c := client{notified: make(chan configs.Key, 16)}
	c.Listener = s.Listen(caller, func(k configs.Key) { c.notified <- k })
	return c
}

func (c client) add(t *testing.T, md5 string, differs bool) {
	t.Helper()
	if got, err := c.Add(key, md5); got != differs || err != nil {
		t.Fatalf("with %q: differs %t, %v", md5, got, err)
	}
}

func (c client) wantNoNotification(t *testing.T, when string) {
	t.Helper()
	select {
	case k := <-c.notified:
		t.Errorf("%s: notified of %v", when, k)
	default:
	}
}

// A gray release without a type inherits that of the main config.
func TestGrayReleaseInheritsType(t *testing.T) {
	s := start(t, &configstest.Memory{})
	json := "json"
	if err := s.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "{}", Type: &json}); err != nil {
		t.Fatal(err)
	}
	publish(t, s, configs.Beta, `{"a":1}`, "1.1.1.1")
	publish(t, s, configs.TagVariant("blue"), `{"a":2}`)
	for _, caller := range []configs.Caller{{}, {IP: "1.1.1.1"}, {Tag: "blue"}} {
		if c, err := s.Get(key, caller); err != nil || c.Type != json {
			t.Errorf("%+v gets %+v, %v", caller, c, err)
		}
	}
}

// A client that is told "not found" discards its copy, so it gets the config even if this node has
// not yet learned that its beta release has ended.
func TestFetchOfEndedBetaRelease(t *testing.T) {
	store := &mutedStore{}
	stale, other := start(t, store), start(t, store)
	publish(t, stale, configs.Main, "main")
	publish(t, stale, configs.Beta, "beta", "1.1.1.1")
	always := func(_, _ *configs.Summary) bool { return true }
	if err := other.RemoveWhile(t.Context(), configs.Name{Key: key, Variant: configs.Beta}, configs.Author{}, always); err != nil {
		t.Fatal(err)
	}
	if c, err := stale.Get(key, configs.Caller{IP: "1.1.1.1"}); c == nil || c.Content != "main" {
		t.Errorf("got %+v, %v", c, err)
	}
}

// Listeners on every node are notified of changes made on any node, but only if their own content
// changes.
func TestMaxContent(t *testing.T) {
	s := start(t, &configstest.Memory{}, func(c *Config) { c.MaxContent = 3 })
	publish(t, s, configs.Main, "abc")
	if err := s.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "abcd"}); err == nil || err.Error() != "invalid content, over 3 bytes" {
		t.Error(err)
	}
}

func TestRemoveIf(t *testing.T) {
	s := start(t, &configstest.Memory{})
	publish(t, s, configs.Main, "new")
	if err := s.RemoveIf(t.Context(), configs.Name{Key: key}, configs.MD5("old"), configs.Author{}); !errors.Is(err, configs.ErrStale) || s.Total() != 1 {
		t.Errorf("with a stale MD5: %v", err)
	}
	if err := s.RemoveIf(t.Context(), configs.Name{Key: key}, configs.MD5("new"), configs.Author{}); err != nil || s.Total() != 0 {
		t.Errorf("with the current MD5: %v", err)
	}
}

func TestListeners(t *testing.T) {
	store := &configstest.Memory{}
	local, remote := start(t, store), start(t, store)
	regular, betaClient := listen(remote, configs.Caller{IP: "1.1.1.1"}), listen(remote, configs.Caller{IP: "2.2.2.2"})
	regular.add(t, "", false)
	betaClient.add(t, "", false)

	publish(t, local, configs.Main, "one")
	if c, err := local.Get(key, configs.Caller{}); err != nil || c == nil || c.Content != "one" {
		t.Fatalf("not visible when acknowledged: %+v, %v", c, err)
	}
	<-regular.notified
	<-betaClient.notified
	regular.add(t, configs.MD5("one"), false)
	betaClient.add(t, configs.MD5("one"), false)

	publish(t, local, configs.Beta, "beta", "2.2.2.2")
	<-betaClient.notified
	betaClient.add(t, configs.MD5("one"), true)
	betaClient.add(t, configs.MD5("beta"), false)
	publish(t, local, configs.Main, "two")
	<-regular.notified
	regular.add(t, configs.MD5("two"), false)
	regular.wantNoNotification(t, "a beta release for others")
	betaClient.wantNoNotification(t, "a change to the main config while it has a beta release")

	if err := local.Remove(t.Context(), configs.Name{Key: key}, configs.Author{}); err != nil {
		t.Fatal(err)
	}
	<-regular.notified
	<-betaClient.notified
	regular.Remove(key)
	betaClient.Close()
	if n := remote.ListenCount(); n != 0 || len(remote.topics) != 0 {
		t.Errorf("%d listeners remain", n)
	}
}

// A change that the store does not report by key, as after a snapshot, is found by a full reload.
func TestFullReload(t *testing.T) {
	store := &mutedStore{}
	s := start(t, store)
	l := listen(s, configs.Caller{})
	l.add(t, "", false)
	p := configs.Publish{Name: configs.Name{Key: key}, Content: "x"}
	if err := store.Change(t.Context(), []configs.Name{p.Name}, func([]*configs.Config) (configs.Changes, error) { return p.Apply(nil, 1) }); err != nil {
		t.Fatal(err)
	}
	store.f(nil)
	<-l.notified
}

// A change that failed to reload becomes visible, and listeners are notified, once the store
// recovers.
func TestReloadIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &configstest.Memory{}
		broken := &flakyStore{Store: store}
		local, remote := start(t, store), start(t, broken)
		l := listen(remote, configs.Caller{})
		l.add(t, "", false)
		broken.failEntry.Store(true)
		const changes = 50
		for i := range changes {
			publish(t, local, configs.Main, strconv.Itoa(i))
			time.Sleep(time.Millisecond)
		}
		time.Sleep(3 * retryDelay)
		if n := broken.tried.Load(); n > changes+3 {
			t.Errorf("the reload was attempted %d times", n)
		}
		l.wantNoNotification(t, "while nothing can be read")
		if err := remote.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "two"}); err == nil {
			t.Error("acknowledged before it was visible")
		}
		broken.failEntry.Store(false)
		<-l.notified
		if c, err := remote.Get(key, configs.Caller{}); err != nil || c == nil || c.Content != "two" {
			t.Errorf("%+v, %v", c, err)
		}
	})
}

// One corrupt config does not keep changes to the others from becoming visible.
func TestFullReloadFails(t *testing.T) {
	store := &configstest.Memory{}
	damaged := &flakyStore{Store: store}
	remote, err := New(Config{Store: damaged})
	if err != nil {
		t.Fatal(err)
	}
	publish(t, start(t, store), configs.Main, "one")
	remote.dirty.mark(nil)
	damaged.failLoad.Store(true)
	failed := dirtySet{keys: map[configs.Key]bool{}}
	if remote.reloadDirty(&failed); remote.Entry(key) == nil || !failed.all {
		t.Errorf("entry %+v, full reload pending: %t", remote.Entry(key), failed.all)
	}
}

// flakyStore is a store whose reads can be made to fail.
type flakyStore struct {
	configs.Store
	failEntry atomic.Bool
	failLoad  atomic.Bool
	tried     atomic.Int32
}

func (u *flakyStore) Load() (map[configs.Key]*configs.Entry, error) {
	if u.failLoad.Load() {
		return nil, errors.New("a config is corrupt")
	}
	return u.Store.Load()
}

func (u *flakyStore) Entry(k configs.Key) (*configs.Entry, error) {
	if u.failEntry.Load() {
		u.tried.Add(1)
		return nil, errors.New("the disk does not respond")
	}
	return u.Store.Entry(k)
}

// mutedStore is a store that reports no changes by itself.
type mutedStore struct {
	configstest.Memory
	f func([]configs.Key)
}

func (d *mutedStore) OnChange(f func([]configs.Key)) { d.f = f }

// Listeners over the limit are rejected; existing ones stay.
func TestTooManyListeners(t *testing.T) {
	s := start(t, &configstest.Memory{}, func(c *Config) { c.MaxListens = 1 })
	first, second := listen(s, configs.Caller{}), listen(s, configs.Caller{})
	first.add(t, "", false)
	first.add(t, "", false)
	if _, err := second.Add(key, ""); errdefs.KindOf(err) != errdefs.KindUnavailable {
		t.Errorf("one too many: %v", err)
	}
	first.Close()
	second.add(t, "", false)
}

// When the store cannot write, publishing fails and reads still work.
func TestWriteFailure(t *testing.T) {
	store := &configstest.Memory{}
	s := start(t, store)
	publish(t, s, configs.Main, "one")
	store.FailWrites(errdefs.Unavailable("disk is full"))
	err := s.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "two"})
	if errdefs.KindOf(err) != errdefs.KindUnavailable {
		t.Errorf("written to a full disk: %v", err)
	}
	if c, err := s.Get(key, configs.Caller{}); err != nil || c.Content != "one" {
		t.Errorf("%+v, %v", c, err)
	}
}

// Capacity limits are enforced unless Unlimited is set.
func TestLimits(t *testing.T) {
	store := &configstest.Memory{}
	limited, unlimited := start(t, store), start(t, store, func(c *Config) { c.Unlimited = true })
	if err := limited.SetCapacity(t.Context(), configs.Scope{Group: key.Group}, configs.Capacity{MaxSize: 3}); err != nil {
		t.Fatal(err)
	}
	long := &configs.Publish{Name: configs.Name{Key: key}, Content: "long"}
	if err := limited.Publish(t.Context(), long); errdefs.KindOf(err) != errdefs.KindRejected {
		t.Errorf("content over the limit: %v", err)
	}
	if err := unlimited.Publish(t.Context(), long); err != nil {
		t.Error(err)
	}
	if err := unlimited.SetCapacity(t.Context(), configs.Scope{Group: key.Group}, configs.Capacity{}); err != nil {
		t.Fatal(err)
	}
	if err := limited.Publish(t.Context(), long); err != nil {
		t.Errorf("after another node removed the limit: %v", err)
	}
}

// Concurrent writers cannot exceed a quota, and updates do not count as additions.
func TestLimitsWithManyWriters(t *testing.T) {
	const writers, quota = 128, 10
	s := start(t, &configstest.Memory{})
	if err := s.SetCapacity(t.Context(), configs.Scope{Group: key.Group}, configs.Capacity{Quota: quota}); err != nil {
		t.Fatal(err)
	}
	write := func(name func(i int) string) (rejected int64) {
		var n atomic.Int64
		var all sync.WaitGroup
		for i := range writers {
			all.Go(func() {
				k := configs.Key{Group: key.Group, DataID: name(i)}
				if s.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: k}, Content: strconv.Itoa(i)}) != nil {
					n.Add(1)
				}
			})
		}
		all.Wait()
		return n.Load()
	}
	if rejected := write(func(int) string { return "same" }); rejected != 0 || s.Total() != 1 {
		t.Errorf("%d changes of one config rejected, %d configs exist", rejected, s.Total())
	}
	if rejected := write(strconv.Itoa); rejected != writers-quota+1 || s.Total() != quota {
		t.Errorf("%d additions rejected, %d configs exist, %d allowed", rejected, s.Total(), quota)
	}
}

// Beta lists and listener searches match an address in any spelling.
func TestAddressSpellings(t *testing.T) {
	for _, spellings := range [][]string{
		{"2001:db8::a", "[2001:db8::a]", "2001:DB8:0:0:0:0:0:A", "[2001:db8:0:0:0:0:0:a%eth0]"},
		{"10.0.0.1", "::ffff:10.0.0.1", "[::FFFF:a00:1]"},
	} {
		for _, typed := range spellings {
			s, err := New(Config{Store: &configstest.Memory{}})
			if err != nil {
				t.Fatal(err)
			}
			key := configs.Key{Group: "G", DataID: "a"}
			beta := &configs.Publish{Name: configs.Name{Key: key, Variant: configs.Beta}, Content: "beta"}
			beta.IPs = configs.SplitAddresses("::1, " + typed)
			if err := s.Publish(t.Context(), beta); err != nil {
				t.Fatal(err)
			}
			for _, reported := range spellings {
				l := s.Listen(configs.Caller{IP: reported}, func(configs.Key) {})
				if differs, err := l.Add(key, configs.MD5("beta")); differs || err != nil {
					t.Errorf("%s is not in the beta list %s: %v", reported, typed, err)
				}
				if len(s.ListenedBy(typed)) != 1 || s.Listeners(key)[reported] == "" {
					t.Errorf("a search for %s does not find the listener %s", typed, reported)
				}
				l.Close()
			}
			if c, _ := s.Get(key, configs.Caller{IP: "2001:db8::b"}); c != nil {
				t.Errorf("another address is in the beta list %s", typed)
			}
		}
	}
}

// A client may send back an attribute that came with an import, although it could not set it.
func TestLongAttributeCanBeRolledBack(t *testing.T) {
	s, err := New(Config{Store: &configstest.Memory{}})
	if err != nil {
		t.Fatal(err)
	}
	name, long := configs.Name{Key: configs.Key{Group: "G", DataID: "a"}}, strings.Repeat("x", 200)
	editor := s.Editor(configs.Author{}, func(audit.Action) {})
	if _, err := editor.Import(t.Context(), []*configs.Publish{{Name: name, Content: "1", Desc: &long}}, configs.Abort); err != nil {
		t.Fatal(err)
	}
	for _, desc := range []string{long, "short", long, long + "y"} {
		err := editor.Publish(t.Context(), &configs.Publish{Name: name, Content: "2", Desc: &desc, FromClient: true})
		if isNew := len(desc) > len(long); isNew != (err != nil) {
			t.Errorf("a description of %d characters: %v", len(desc), err)
		}
	}
}
