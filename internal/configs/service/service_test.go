package service

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
	"nactor/internal/naming"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var key = configs.Key{Group: "G", DataID: "a"}

// started is the service of a node whose store is shared with others.
func started(t *testing.T, store configs.Store, change ...func(*Config)) *Service {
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

func publish(t *testing.T, s *Service, v configs.Variant, text string, ips ...string) {
	t.Helper()
	if err := s.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key, Variant: v}, Content: text, IPs: ips}); err != nil {
		t.Fatal(err)
	}
}

// client is a listener that notes what it is told.
type client struct {
	*Listener
	told chan configs.Key
}

func listen(s *Service, who configs.Caller) client {
	c := client{told: make(chan configs.Key, 16)}
	c.Listener = s.Listen(who, func(k configs.Key) { c.told <- k })
	return c
}

func (c client) add(t *testing.T, md5 string, differs bool) {
	t.Helper()
	if got, err := c.Add(key, md5); got != differs || err != nil {
		t.Fatalf("with %q: differs %t, %v", md5, got, err)
	}
}

func (c client) quiet(t *testing.T, when string) {
	t.Helper()
	select {
	case k := <-c.told:
		t.Errorf("%s: told of %v", when, k)
	default:
	}
}

// A release that does not say its type is of that of its configuration.
func TestTypeOfARelease(t *testing.T) {
	s := started(t, &configstest.Memory{})
	json := "json"
	if err := s.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "{}", Type: &json}); err != nil {
		t.Fatal(err)
	}
	publish(t, s, configs.Beta, `{"a":1}`, "1.1.1.1")
	publish(t, s, configs.TagRelease("blue"), `{"a":2}`)
	for _, who := range []configs.Caller{{}, {IP: "1.1.1.1"}, {Tag: "blue"}} {
		if c, err := s.Get(key, who); err != nil || c.Type != json {
			t.Errorf("%+v is given %+v, %v", who, c, err)
		}
	}
}

// Listeners on every node are told of what any node changes, and only of what is another text for
// them.
func TestListeners(t *testing.T) {
	store := &configstest.Memory{}
	here, there := started(t, store), started(t, store)
	everybody, tester := listen(there, configs.Caller{IP: "1.1.1.1"}), listen(there, configs.Caller{IP: "2.2.2.2"})
	everybody.add(t, "", false)
	tester.add(t, "", false)

	publish(t, here, configs.Main, "one")
	if c, err := here.Get(key, configs.Caller{}); err != nil || c == nil || c.Content != "one" {
		t.Fatalf("not shown when it is acknowledged: %+v, %v", c, err)
	}
	<-everybody.told
	<-tester.told
	everybody.add(t, configs.MD5("one"), false)
	tester.add(t, configs.MD5("one"), false)

	publish(t, here, configs.Beta, "beta", "2.2.2.2")
	<-tester.told
	tester.add(t, configs.MD5("one"), true)
	tester.add(t, configs.MD5("beta"), false)
	publish(t, here, configs.Main, "two")
	<-everybody.told
	everybody.add(t, configs.MD5("two"), false)
	everybody.quiet(t, "a beta release for others")
	tester.quiet(t, "a change under its beta release")

	if err := here.Remove(t.Context(), configs.Name{Key: key}, configs.Author{}); err != nil {
		t.Fatal(err)
	}
	<-everybody.told
	<-tester.told
	everybody.Remove(key)
	tester.Close()
	if n := there.Listened(); n != 0 || len(there.topics) != 0 {
		t.Errorf("%d are listened to by nobody", n)
	}
}

// A change that came while a node was not told, as within a snapshot, is found.
func TestAnythingMayHaveChanged(t *testing.T) {
	store := &deaf{}
	s := started(t, store)
	l := listen(s, configs.Caller{})
	l.add(t, "", false)
	p := configs.Publish{Name: configs.Name{Key: key}, Content: "x"}
	if err := store.Change(t.Context(), []configs.Name{p.Name}, func([]*configs.Config) (configs.Changes, error) { return p.Apply(nil, 1) }); err != nil {
		t.Fatal(err)
	}
	store.f(nil)
	<-l.told
}

// What could not be read when it changed is shown, and its listeners are told, as soon as it can be.
func TestUnreadableForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &configstest.Memory{}
		broken := &unreadable{Store: store}
		here, there := started(t, store), started(t, broken)
		l := listen(there, configs.Caller{})
		l.add(t, "", false)
		broken.now.Store(true)
		const changes = 50
		for i := range changes {
			publish(t, here, configs.Main, strconv.Itoa(i))
			time.Sleep(time.Millisecond)
		}
		time.Sleep(3 * readAgain)
		if n := broken.tried.Load(); n > changes+3 {
			t.Errorf("it was tried %d times", n)
		}
		l.quiet(t, "while nothing can be read")
		if err := there.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "two"}); err == nil {
			t.Error("it was acknowledged before it is shown")
		}
		broken.now.Store(false)
		<-l.told
		if c, err := there.Get(key, configs.Caller{}); err != nil || c == nil || c.Content != "two" {
			t.Errorf("%+v, %v", c, err)
		}
	})
}

// One damaged text does not keep changes of others from being shown.
func TestNotAllCanBeRead(t *testing.T) {
	store := &configstest.Memory{}
	damaged := &unreadable{Store: store}
	there, err := New(Config{Store: damaged})
	if err != nil {
		t.Fatal(err)
	}
	publish(t, started(t, store), configs.Main, "one")
	there.changes.note(nil)
	damaged.part.Store(true)
	unread := changes{keys: map[configs.Key]bool{}}
	if there.follow(&unread); there.Entry(key) == nil || !unread.all {
		t.Errorf("it shows %+v, and is to read all again: %t", there.Entry(key), unread.all)
	}
}

// unreadable is a store that does not tell at times what is published.
type unreadable struct {
	configs.Store
	now   atomic.Bool
	part  atomic.Bool // some of it
	tried atomic.Int32
}

func (u *unreadable) Load() (map[configs.Key]*configs.Entry, error) {
	if u.part.Load() {
		return nil, errors.New("a text is damaged")
	}
	return u.Store.Load()
}

func (u *unreadable) Entry(k configs.Key) (*configs.Entry, error) {
	if u.now.Load() {
		u.tried.Add(1)
		return nil, errors.New("the disk does not answer")
	}
	return u.Store.Entry(k)
}

// deaf is a store that tells nothing by itself.
type deaf struct {
	configstest.Memory
	f func([]configs.Key)
}

func (d *deaf) OnChange(f func([]configs.Key)) { d.f = f }

// A node has as many listeners as it can hold; those that are there stay.
func TestTooManyListeners(t *testing.T) {
	s := started(t, &configstest.Memory{}, func(c *Config) { c.MaxListened = 1 })
	first, second := listen(s, configs.Caller{}), listen(s, configs.Caller{})
	first.add(t, "", false)
	first.add(t, "", false)
	if _, err := second.Add(key, ""); naming.KindOf(err) != naming.KindUnavailable {
		t.Errorf("one too many: %v", err)
	}
	first.Close()
	second.add(t, "", false)
}

// A store that cannot write refuses, and reading goes on.
func TestRefusal(t *testing.T) {
	store := &configstest.Memory{}
	s := started(t, store)
	publish(t, s, configs.Main, "one")
	store.Refuse(naming.Unavailable("disk is full"))
	err := s.Publish(t.Context(), &configs.Publish{Name: configs.Name{Key: key}, Content: "two"})
	if naming.KindOf(err) != naming.KindUnavailable {
		t.Errorf("written to a full disk: %v", err)
	}
	if c, err := s.Get(key, configs.Caller{}); err != nil || c.Content != "one" {
		t.Errorf("%+v, %v", c, err)
	}
}

// What operators let a scope hold counts, unless the node is told otherwise.
func TestLimits(t *testing.T) {
	store := &configstest.Memory{}
	limited, unlimited := started(t, store), started(t, store, func(c *Config) { c.Unlimited = true })
	if err := limited.SetCapacity(t.Context(), configs.Scope{Group: key.Group}, configs.Capacity{MaxSize: 3}); err != nil {
		t.Fatal(err)
	}
	long := &configs.Publish{Name: configs.Name{Key: key}, Content: "long"}
	if err := limited.Publish(t.Context(), long); naming.KindOf(err) != naming.KindRejected {
		t.Errorf("a text that is too long: %v", err)
	}
	if err := unlimited.Publish(t.Context(), long); err != nil {
		t.Error(err)
	}
}

// However many write at once, a scope holds what it may, and a change of what is there is no addition.
func TestLimitsWithManyWriters(t *testing.T) {
	const writers, quota = 128, 10
	s := started(t, &configstest.Memory{})
	if err := s.SetCapacity(t.Context(), configs.Scope{Group: key.Group}, configs.Capacity{Quota: quota}); err != nil {
		t.Fatal(err)
	}
	write := func(name func(i int) string) (refused int64) {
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
	if refused := write(func(int) string { return "same" }); refused != 0 || s.Total() != 1 {
		t.Errorf("%d changes of one configuration refused, %d there", refused, s.Total())
	}
	if refused := write(strconv.Itoa); refused != writers-quota+1 || s.Total() != quota {
		t.Errorf("%d additions refused, %d there, %d allowed", refused, s.Total(), quota)
	}
}
