package records

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence/file"
)

func settings(t *testing.T, l *testLog, onChange ...func(*naming.Switches)) *Settings {
	t.Helper()
	s, err := NewSettings(l, func(*Settings) {}, onChange)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSwitches(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	b := open(t, dir)
	var seen []*naming.Switches
	s := settings(t, b, func(sw *naming.Switches) { seen = append(seen, sw) })
	set := func(entry, value string, debug bool) {
		t.Helper()
		if err := s.SetSwitch(ctx, entry, value, debug); err != nil {
			t.Fatal(err)
		}
		if len(seen) == 0 || seen[len(seen)-1] != s.Switches() {
			t.Error("the hook did not see the change")
		}
	}
	set("check", "false", false)
	set("lightBeatEnabled", "false", true)
	set("healthCheckTimes", "7", false)
	set("nonsense", "7", false)
	if set("nonsense", "7", true); len(s.debug) != 1 {
		t.Errorf("%q is kept, want only the known switch", s.debug)
	}
	if err := s.SetSwitch(ctx, "pushCacheMillis", "1", false); errdefs.KindOf(err) != errdefs.KindInvalid {
		t.Errorf("bad value: %v", err)
	}
	if sw := s.Switches(); sw.HealthCheckEnabled || sw.LightBeatEnabled || sw.CheckTimes != 7 || len(seen) != 4 {
		t.Errorf("switches %+v, %d calls", sw, len(seen))
	}
	closeLog(t, b)
	if sw := settings(t, open(t, dir)).Switches(); sw.HealthCheckEnabled || sw.CheckTimes != 7 {
		t.Errorf("after a restart: %+v", sw)
	} else if !sw.LightBeatEnabled {
		t.Error("a debug value was persisted")
	}
}

func TestNamespaces(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	b := open(t, dir)
	s := settings(t, b)
	for _, c := range []struct {
		id   string
		want bool
	}{
		{"dev", true}, {"dev", false}, {"_-9", true}, {"", true}, {"", true},
		{"bad id", false}, {"a\n", false}, {"ü", false}, {"public", false},
		{strings.Repeat("x", 128), true}, {strings.Repeat("x", 129), false},
	} {
		if ok, err := s.CreateNamespace(ctx, naming.Namespace{ID: c.id, Name: "n"}); ok != c.want || err != nil {
			t.Errorf("create %q: %v %v", c.id, ok, err)
		}
	}
	for _, ns := range []naming.Namespace{{Name: strings.Repeat("n", 129)}, {Description: strings.Repeat("n", 257)}} {
		if ok, err := s.CreateNamespace(ctx, ns); ok || err != nil {
			t.Errorf("create %+v: %v %v", ns, ok, err)
		}
		ns.ID = "dev"
		if err := s.UpdateNamespace(ctx, ns); errdefs.KindOf(err) != errdefs.KindInvalid {
			t.Errorf("update %+v: %v", ns, err)
		}
	}
	if ok, err := s.CreateNamespace(ctx, naming.Namespace{Name: "\xff"}); ok || errdefs.KindOf(err) != errdefs.KindInvalid {
		t.Errorf("create with invalid UTF-8: %v %v", ok, err)
	}
	dev := naming.Namespace{ID: "dev", Name: "new", Description: "d"}
	for _, ns := range []naming.Namespace{dev, {ID: "unknown", Name: "x"}} {
		if err := s.UpdateNamespace(ctx, ns); err != nil {
			t.Fatal(err)
		}
	}
	for _, id := range []string{"_-9", "unknown"} {
		if err := s.RemoveNamespace(ctx, id); err != nil {
			t.Fatal(err)
		}
	}
	got := s.Namespaces()
	if len(got) != 4 || !slices.Contains(got, dev) || !slices.IsSortedFunc(got, func(a, b naming.Namespace) int { return strings.Compare(a.ID, b.ID) }) {
		t.Errorf("%+v", got)
	}
	closeLog(t, b)
	if again := settings(t, open(t, dir)).Namespaces(); !slices.Equal(again, got) {
		t.Errorf("after a restart: %+v, were %+v", again, got)
	}
}

// A caller that times out gets an error. The write continues, and its result is still published.
func TestSettingsTimeout(t *testing.T) {
	b := open(t, t.TempDir())
	changed := make(chan struct{}, 1)
	s := settings(t, b, func(*naming.Switches) { changed <- struct{}{} })
	b.writeMu.Lock() // the disk is slow
	ctx, cancel := context.WithCancel(t.Context())
	errs, submitted := make(chan error, 2), make(chan struct{})
	b.unseen = func() { close(submitted) }
	go func() { errs <- s.SetSwitch(ctx, "check", "false", false) }()
	<-submitted
	go func() {
		_, err := s.CreateNamespace(ctx, naming.Namespace{ID: "n"}) // waits for the lock
		errs <- err
	}()
	cancel()
	for range 2 {
		if err := <-errs; errdefs.KindOf(err) != errdefs.KindUnavailable || !errors.Is(err, context.Canceled) {
			t.Errorf("%v", err)
		}
	}
	if !s.Switches().HealthCheckEnabled {
		t.Error("the change took effect before it was written")
	}
	b.writeMu.Unlock()
	<-changed
	if s.Switches().HealthCheckEnabled || len(s.Namespaces()) != 0 {
		t.Errorf("%+v %+v", s.Switches(), s.Namespaces())
	}
}

func TestRejectedChangeChangesNothing(t *testing.T) {
	b := open(t, t.TempDir())
	s := settings(t, b, func(*naming.Switches) { t.Error("published") })
	closeLog(t, b)
	if err := s.SetSwitch(t.Context(), "check", "false", false); errdefs.KindOf(err) != errdefs.KindUnavailable {
		t.Error(err)
	}
	if ok, err := s.CreateNamespace(t.Context(), naming.Namespace{ID: "n"}); ok || errdefs.KindOf(err) != errdefs.KindUnavailable {
		t.Error(ok, err)
	}
	if !s.Switches().HealthCheckEnabled || len(s.Namespaces()) != 0 {
		t.Error("changed")
	}
}

// A debug value lasts until the same entry is set for all nodes, on this node or another.
func TestDebugSwitches(t *testing.T) {
	ctx := t.Context()
	b := open(t, t.TempDir())
	for _, c := range []struct {
		name         string
		debug, then  [2]string
		remote, lost bool
	}{
		{"another entry", [2]string{"check", "false"}, [2]string{"healthCheckTimes", "5"}, false, false},
		{"another entry on another node", [2]string{"check", "false"}, [2]string{"healthCheckTimes", "6"}, true, false},
		{"the same entry", [2]string{"check", "false"}, [2]string{"check", "true"}, false, true},
		{"the same entry on another node", [2]string{"healthCheckTimes", "9"}, [2]string{"healthCheckTimes", "7"}, true, true},
		{"a debug batch masks any entry", [2]string{"batch", `{"checkTimes":9}`}, [2]string{"pushEnabled", "false"}, true, true},
		{"a batch that leaves the entry unchanged", [2]string{"lightBeatEnabled", "false"}, [2]string{"batch", `{"checkTimes":3}`}, true, false},
		{"a batch that changes the entry", [2]string{"healthCheckTimes", "9"}, [2]string{"batch", `{"checkTimes":4}`}, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, other := settings(t, b), settings(t, b)
			set := func(s *Settings, entry [2]string, debug bool) {
				t.Helper()
				if err := s.SetSwitch(ctx, entry[0], entry[1], debug); err != nil {
					t.Fatal(err)
				}
			}
			set(s, c.debug, true)
			if c.remote {
				set(other, c.then, false)
				if err := s.Reload(ctx); err != nil {
					t.Fatal(err)
				}
			} else {
				set(s, c.then, false)
			}
			if lost := len(s.debug) == 0; lost != c.lost {
				t.Errorf("lost: %v", lost)
			}
			want, err := settings(t, b).Switches(), error(nil)
			if !c.lost {
				if want, err = want.Set(c.debug[0], c.debug[1]); err != nil {
					t.Fatal(err)
				}
			}
			if !reflect.DeepEqual(s.Switches(), want) {
				t.Errorf("%+v, want %+v", s.Switches(), want)
			}
		})
	}
}

// replicatedLog applies each batch to a second replica too.
type replicatedLog struct {
	*testLog
	other *testLog
}

func (l replicatedLog) Submit(b file.Batch, done func(error)) {
	l.other.Submit(b, func(error) { l.testLog.Submit(b, done) })
}

func TestChangeReachesReplicaThatWasBuiltSeparately(t *testing.T) {
	for _, aligns := range []bool{false, true} {
		log := replicatedLog{open(t, t.TempDir()), open(t, t.TempDir())}
		for l, times := range map[*testLog]string{log.testLog: "4", log.other: "5"} {
			if err := settings(t, l).SetSwitch(t.Context(), "healthCheckTimes", times, false); err != nil {
				t.Fatal(err)
			}
		}
		s, err := NewSettings(log, func(*Settings) {}, nil)
		if aligns {
			s.AlignAtNextChange()
		}
		if err := errors.Join(err, s.SetSwitch(t.Context(), "check", "false", false)); err != nil {
			t.Fatal(err)
		}
		if equal := reflect.DeepEqual(settings(t, log.other).Switches(), s.Switches()); equal != aligns {
			t.Errorf("aligned: %t, but the replicas are equal: %t", aligns, equal)
		}
	}
}
