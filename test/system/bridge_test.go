package system

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/migrate/bridge/nacos/nacostest"
	"nactor/test/proctest"
)

// sides is a local Nactor server or cluster and a remote Nacos, connected by a bridge.
type sides struct {
	*testing.T
	local  *client
	remote *nacostest.Nacos
}

var bridged = nacostest.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"}

// longTimeouts is metadata that keeps instances alive, since these tests send no heartbeats.
var longTimeouts = map[string]string{"preserved.heart.beat.timeout": "120000", "preserved.ip.delete.timeout": "120000"}

// app is the application at 127.0.1.i, as both servers know it.
func app(i int) nacostest.Instance {
	return nacostest.Instance{IP: fmt.Sprint("127.0.1.", i), Port: 80, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true, Cluster: "DEFAULT", Metadata: longTimeouts}
}

func (s *sides) registerRemote(i int) { s.remote.Register(fmt.Sprint("app", i), bridged, app(i)) }
func (s *sides) leaveThere(i int)     { s.remote.Register(fmt.Sprint("app", i), bridged) }

func (s *sides) registerHere(i int) {
	s.local.must("POST", "/nacos/v1/ns/instance", url.Values{"serviceName": {"s"}, "ip": {app(i).IP}, "port": {"80"}, "metadata": {"preserved.heart.beat.timeout=120000,preserved.ip.delete.timeout=120000"}})
}

func (s *sides) leaveHere(i int) {
	s.local.must("DELETE", "/nacos/v1/ns/instance", url.Values{"serviceName": {"s"}, "ip": {app(i).IP}, "port": {"80"}})
}

func (s *sides) listedHere() string {
	var out []string
	for _, h := range s.local.list("s") {
		one := fmt.Sprint(h.IP, ":", h.Port)
		if !h.Healthy {
			one += "-"
		}
		out = append(out, one)
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// show waits until both sides list the same applications.
func (s *sides) show(applications ...int) {
	s.Helper()
	var want []string
	for _, i := range applications {
		want = append(want, fmt.Sprint(app(i).IP, ":80"))
	}
	all := strings.Join(want, " ")
	proctest.Eventually(s, proctest.Timeout, "both sides to list "+all, func() error {
		if here, there := s.listedHere(), s.remote.Listed(bridged); here != all || there != all {
			return fmt.Errorf("here %q, there %q", here, there)
		}
		return nil
	})
}

// steady looks at the lists of the sides that are asked for, again and again until it is ended: an application has to be listed once in each.
func (s *sides) steady(i int, here, there func() bool) (end func()) {
	want := app(i).IP + ":80"
	return watch(func() bool {
		if here() {
			if list := s.listedHere(); strings.Count(list, want) != 1 {
				s.Errorf("here %s is not listed once: %q", want, list)
				return false
			}
		}
		if list := s.remote.Listed(bridged); there() && strings.Count(list, want) != 1 {
			s.Errorf("there %s is not listed once: %q", want, list)
			return false
		}
		return true
	})
}

// registered looks whether an application is registered there at any time.
func (s *sides) registered(i int) (end func()) {
	return watch(func() bool {
		is := s.remote.Registered(bridged, app(i).IP)
		if !is {
			s.Errorf("%s was not registered there for a moment", app(i).IP)
		}
		return is
	})
}

// watch looks again and again, until it is ended or look returns false.
func watch(look func() bool) (end func()) {
	quit, over := make(chan struct{}), sync.WaitGroup{}
	over.Go(func() {
		for look() {
			select {
			case <-time.After(2 * time.Millisecond):
			case <-quit:
				return
			}
		}
	})
	return func() { close(quit); over.Wait() }
}

func always() bool { return true }
func never() bool  { return false }

func (s *sides) start(more ...string) {
	s.Helper()
	if out, err := nactor(s.T, append([]string{"bridge", "start", "--to", "http://" + s.remote.Addr, "--server", s.local.addr}, more...)...); err != nil {
		s.Fatal(out)
	}
}

// Applications move from one server to the other and back, and are always listed by both.
func TestBridge(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"1.4.2", "2.0.3", "2.5.1", "3.0.3"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			server := proctest.Start(t, t.TempDir())
			s := &sides{t, newClient(t, server.Addr), nacostest.Start(t, version)}
			s.registerRemote(1)
			s.registerHere(2)
			s.remote.PutConfig("old", "a: 1")
			s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"new"}, "group": {"g"}, "content": {"b: 1"}, "desc": {"ours"}})
			proctest.Eventually(t, proctest.Timeout, "the old server to list its application", func() bool { return s.remote.Listed(bridged) != "" })
			out, err := nactor(t, "bridge", "start", "--to", s.remote.Addr, "--server", s.local.addr, "--preview")
			if err != nil || !strings.Contains(out, "mirrored to this server\n  public@@DEFAULT_GROUP@@s: 1\n") || !strings.Contains(out, "copied to this server\n  public/g/old\n") || s.remote.Config("new") != nil {
				t.Errorf("%v %s", err, out)
			}
			s.start()
			s.show(1, 2)

			end := s.steady(1, always, always)
			s.registerHere(1)
			s.leaveThere(1)
			time.Sleep(2 * nacostest.Lag) // what was wrong would be seen by then
			s.registerRemote(1)
			s.leaveHere(1)
			time.Sleep(2 * nacostest.Lag)
			end()
			out, err = nactor(t, "bridge", "status", "--server", s.local.addr)
			if err != nil || !strings.Contains(out, "1 only on the remote server\n  public@@DEFAULT_GROUP@@s") {
				t.Errorf("%v %s", err, out)
			}

			s.persistent()
			s.configurations()

			s.registerHere(3)
			s.show(1, 2, 3)
			s.leaveThere(1)
			s.leaveHere(3)
			s.show(2)
			s.registerRemote(1)
			s.show(1, 2)

			// The local server restarts; migrated instances stay listed remotely.
			end = s.steady(2, never, always)
			if code := server.Stop(proctest.Timeout); code != 0 {
				t.Error("exit code", code)
			}
			server.Restart()
			time.Sleep(2 * nacostest.Lag)
			end()
			s.show(1, 2)

			// Other settings.
			end = s.registered(2)
			s.start("--namespaces", "public")
			time.Sleep(2 * nacostest.Lag)
			end()
			s.show(1, 2)

			// Nacos starts again, with nothing registered. Meanwhile a configuration changes on both sides.
			s.remote.PutConfig("contested", "1")
			s.both("contested", "1")
			end = s.steady(1, always, never)
			s.remote.Stop()
			s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"contested"}, "group": {"g"}, "content": {"earlier"}})
			s.remote.PutConfig("contested", "later")
			s.remote.Restart()
			proctest.Eventually(t, proctest.Timeout, "the copies to be back", func() bool {
				return s.remote.Listed(bridged) == "127.0.1.2:80"
			})
			s.registerRemote(1)
			s.show(1, 2)
			end()
			s.both("contested", "later")

			// It ends when it has just registered something there, which lists do not show yet.
			kept := nacostest.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: "kept"}
			s.local.must("POST", "/nacos/v1/ns/instance", url.Values{"serviceName": {"kept"}, "ip": {app(8).IP}, "port": {"80"}, "ephemeral": {"false"}})
			proctest.Eventually(t, proctest.Timeout, "the copy to be registered", func() bool { return s.remote.Registered(kept, app(8).IP) })
			if out, err := nactor(t, "bridge", "stop", "--server", s.local.addr); err != nil {
				t.Error(out)
			}
			proctest.Eventually(t, proctest.Timeout, "each side to list its own", func() bool {
				return s.listedHere() == "127.0.1.2:80" && s.remote.Listed(bridged) == "127.0.1.1:80" && s.remote.Listed(kept) == "" && len(s.local.list("kept")) == 2
			})

			// It begins again. What has changed meanwhile is copied, and nothing is removed.
			s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"many0"}, "group": {"g"}, "content": {"a: 2"}})
			s.remote.RemoveConfig("many1", false)
			s.local.must("DELETE", "/nacos/v1/cs/configs", url.Values{"dataId": {"many2"}, "group": {"g"}})
			s.start()
			s.both("many0", "a: 2")
			s.both("many1", "a: 1")
			s.both("many2", "a: 1")
		})
	}
}

// persistent has a persistent instance registered and deregistered in all orders. Health is each server's own matter.
func (s *sides) persistent() {
	s.Helper()
	service := nacostest.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: "kept"}
	in := app(7)
	in.Ephemeral = false
	here := func(method string) {
		s.local.must(method, "/nacos/v1/ns/instance", url.Values{"serviceName": {"kept"}, "ip": {in.IP}, "port": {"80"}, "ephemeral": {"false"}, "metadata": {"a=b"}})
	}
	both := func(want int) {
		s.Helper()
		proctest.Eventually(s, proctest.Timeout, fmt.Sprintf("both sides to list it %d times", want), func() error {
			if list, there := s.local.list("kept"), s.remote.Listed(service); len(list) != want || strings.Count(there, in.IP) != want {
				return fmt.Errorf("here %v, there %q", list, there)
			}
			return nil
		})
	}
	here("POST")
	both(1)
	if held := s.remote.Persistent(service, in); held == nil || held.Metadata["a"] != "b" {
		s.Errorf("the copy is %+v", held)
	}
	time.Sleep(3 * nacostest.Lag) // the bridge has seen it, too
	end := watch(func() bool {
		if list := s.local.list("kept"); len(list) != 1 {
			s.Errorf("a persistent instance is listed %d times here", len(list))
			return false
		}
		return true
	})
	s.remote.RegisterPersistent(service, in)
	here("DELETE")
	time.Sleep(4 * nacostest.Lag) // what was wrong would be seen by then
	both(1)
	here("POST")
	misses := watch(func() bool { // from 2.2 on a server tells soon enough that an application has left
		list := s.remote.Listed(service)
		if s.remote.Version != "2.0.3" && strings.Count(list, in.IP) != 1 {
			s.Errorf("a persistent instance that has moved is not listed once there: %q", list)
			return false
		}
		return true
	})
	s.remote.DeregisterPersistent(service, in)
	time.Sleep(4 * nacostest.Lag)
	misses()
	both(1)
	end()
	here("DELETE")
	both(0)
	s.remote.RegisterPersistent(service, in)
	both(1)
	s.remote.DeregisterPersistent(service, in)
	both(0)
	here("POST")
	both(1)
}

// The remote side rejects a persistent instance because its service has ephemeral ones. The bridge
// reports that as long as the instance is registered.
func TestBridgeReportsRejectedPersistentInstance(t *testing.T) {
	t.Parallel()
	s := &sides{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, "2.5.1")}
	s.registerRemote(1)
	s.start()
	s.show(1)
	told := func(want bool) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, fmt.Sprint("that the bridge has a problem to be ", want), func() bool {
			out, err := nactor(t, "bridge", "status", "--server", s.local.addr)
			return err == nil && strings.Contains(out, "a persistent instance of service public@@DEFAULT_GROUP@@s cannot") == want
		})
	}
	in := url.Values{"serviceName": {"s"}, "ip": {app(2).IP}, "port": {"80"}, "ephemeral": {"false"}}
	s.local.must("POST", "/nacos/v1/ns/instance", in)
	told(true)
	s.local.must("DELETE", "/nacos/v1/ns/instance", in)
	told(false)
}

// config returns a configuration, as clients of this side are given it.
func (s *sides) config(dataID string, more ...string) string {
	s.Helper()
	query := url.Values{"dataId": {dataID}, "group": {"g"}}
	if len(more) > 0 {
		query["show"] = more
	}
	_, text, err := s.local.do("GET", "/nacos/v1/cs/configs", query)
	if err != nil {
		s.Fatal(err)
	}
	return text
}

// both waits until both sides have the same content; "" means no config.
func (s *sides) both(dataID, want string) {
	s.Helper()
	proctest.Eventually(s, proctest.Timeout, dataID+" to be "+want+" on both sides", func() error {
		there := ""
		if x := s.remote.Config(dataID); x != nil {
			there = x.Content
		}
		if text := s.config(dataID); there != want || text != want && !(want == "" && strings.Contains(text, "not exist")) {
			return fmt.Errorf("here %q, there %q", text, there)
		}
		return nil
	})
}

// A migrated application stops after the bridge has stopped syncing its service. No mirrored
// instance replaces it.
func TestBridgeLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*sides){
		"ended":          func(s *sides) { s.local.must("DELETE", "/nacos/v1/core/ops/bridge", nil) },
		"other services": func(s *sides) { s.start("--services", "other") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &sides{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, "2.5.1")}
			s.registerRemote(1)
			s.registerRemote(2)
			s.start()
			s.show(1, 2)
			s.registerHere(1)
			end(s)
			proctest.Eventually(t, proctest.Timeout, "only what has moved to be listed", func() bool { return s.listedHere() == "127.0.1.1:80" })
			s.leaveHere(1)
			proctest.Eventually(t, proctest.Timeout, "nothing to be listed", func() bool { return s.listedHere() == "" })
		})
	}
}

// A bridge that points at its own server leaves no permanent duplicates.
func TestBridgeToItself(t *testing.T) {
	t.Parallel()
	addr := proctest.Start(t, t.TempDir()).Addr
	if out, err := nactor(t, "bridge", "start", "--to", addr, "--server", addr); err != nil {
		t.Fatal(out)
	}
	proctest.Eventually(t, proctest.Timeout, "the status to say so", func() bool {
		out, err := nactor(t, "bridge", "status", "--server", addr)
		return err == nil && strings.Contains(out, "points to itself")
	})
}

// configurations changes some on both sides.
func (s *sides) configurations() {
	s.Helper()
	s.both("old", "a: 1")
	s.both("new", "b: 1")
	if x := s.remote.Config("new"); x.Desc != "ours" {
		s.Errorf("the copy is %+v", x)
	}
	s.remote.PutConfig("new", "b: 1") // which takes away the description
	proctest.Eventually(s, proctest.Timeout, "the description to go", func() bool { return !strings.Contains(s.config("new", "all"), "ours") })
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"new"}, "group": {"g"}, "content": {"b: 1"}, "desc": {"ours again"}, "type": {"yaml"}, "use": {"ours only"}})
	proctest.Eventually(s, proctest.Timeout, "type and description to be there", func() bool {
		x := s.remote.Config("new")
		return x.Desc == "ours again" && x.Type == "yaml"
	})
	s.releases()

	// The other side has encrypted a config. It changes only locally.
	s.remote.PutConfig("cipher-a", "secret")
	s.both("cipher-a", "secret")
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"cipher-a"}, "group": {"g"}, "content": {"another secret"}})
	s.both("cipher-a", "another secret")
	if out, err := nactor(s.T, "bridge", "status", "--server", s.local.addr); err != nil || strings.Contains(out, "cipher-a") {
		s.Errorf("%v %s", err, out)
	}
	s.remote.PutConfig("new", "b: 2")
	s.both("new", "b: 2")
	if text := s.config("new", "all"); !strings.Contains(text, "ours only") {
		s.Errorf("what the other side does not tell is lost here: %s", text)
	}
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"old"}, "group": {"g"}, "content": {"a: 2"}})
	s.both("old", "a: 2")
	s.remote.RemoveConfig("new", false)
	s.both("new", "")
	s.remote.RemoveConfig("old", true)
	s.both("old", "a: 2")
	s.local.must("DELETE", "/nacos/v1/cs/configs", url.Values{"dataId": {"old"}, "group": {"g"}})
	s.both("old", "")

	// Clients may use a namespace that nobody has created. What is there is copied once.
	before := s.remote.ConfigWrites()
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"tenant": {"nowhere"}, "dataId": {"n"}, "group": {"g"}, "content": {"n: 1"}})
	proctest.Eventually(s, proctest.Timeout, "the copy", func() bool { return s.remote.ConfigWrites() > before })
	time.Sleep(3 * time.Second) // the bridge compares each second
	if n := s.remote.ConfigWrites() - before; n != 1 {
		s.Errorf("a configuration was written %d times there", n)
	}
	s.missing()
}

// releases has beta releases and releases for tags begin, change and end on both sides.
func (s *sides) releases() {
	s.Helper()
	here := func(dataID, name string) string {
		for line := range strings.Lines(s.local.must("GET", "/nacos/v1/core/ops/contents", url.Values{"kind": {"configurations"}})) {
			var page struct {
				Data []struct {
					Configuration struct {
						DataID, Release, Content string
						BetaIPs                  []string
					}
				}
			}
			if err := json.Unmarshal([]byte(line), &page); err != nil {
				s.Fatal(err)
			}
			for _, o := range page.Data {
				if c := o.Configuration; c.DataID == dataID && c.Release == name {
					return strings.TrimSpace(c.Content + " " + strings.Join(c.BetaIPs, ","))
				}
			}
		}
		return ""
	}
	both := func(name, there, want string) {
		s.Helper()
		proctest.Eventually(s, proctest.Timeout, name+" to be "+want+" on both sides", func() error {
			if ours, theirs := here("new", name), s.remote.Gray("new", there); ours != want || theirs != want {
				return fmt.Errorf("here %q, there %q", ours, theirs)
			}
			return nil
		})
	}
	main := s.remote.Config("new").Content
	s.remote.PutGray("new", "beta", "theirs", "127.0.0.7")
	both("beta", "beta", "theirs 127.0.0.7")
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"new"}, "group": {"g"}, "content": {"ours"}, "tag": {"blue"}})
	both("tag/blue", "tag_blue", "ours")
	s.remote.PutGray("new", "tag_blue", "their own", "")
	both("tag/blue", "tag_blue", "their own")
	s.local.must("DELETE", "/nacos/v1/cs/configs", url.Values{"dataId": {"new"}, "group": {"g"}, "tag": {"blue"}})
	both("tag/blue", "tag_blue", "")
	s.local.must("DELETE", "/nacos/v1/cs/configs", url.Values{"dataId": {"new"}, "group": {"g"}, "beta": {"true"}})
	both("beta", "beta", "")
	s.both("new", main)
	s.remote.PutGray("new", "beta", "theirs", "127.0.0.7")
	both("beta", "beta", "theirs 127.0.0.7")
	s.remote.RemoveConfig("new", true)
	s.both("new", main)
	both("beta", "beta", "theirs 127.0.0.7")
}

// missing deletes many remote configs at once, twice. The operator's decision applies only to the
// first time.
func (s *sides) missing() {
	s.Helper()
	const many = 12
	here := func() int {
		var page struct{ TotalCount int }
		if err := json.Unmarshal([]byte(s.local.must("GET", "/nacos/v1/cs/configs", url.Values{"search": {"blur"}, "group": {"g"}, "dataId": {"many*"}, "pageNo": {"1"}, "pageSize": {"1"}})), &page); err != nil {
			s.Fatal(err)
		}
		return page.TotalCount
	}
	vanish := func() {
		for i := range many {
			s.remote.PutConfig(fmt.Sprint("many", i), "a: 1")
		}
		proctest.Eventually(s, proctest.Timeout, "all configurations to be here", func() bool { return here() == many })
		for i := range many {
			s.remote.RemoveConfig(fmt.Sprint("many", i), true)
		}
		proctest.Eventually(s, proctest.Timeout, "the bridge to ask", func() bool {
			out, err := nactor(s.T, "bridge", "status", "--server", s.local.addr)
			return err == nil && strings.Contains(out, "12 configs disappeared")
		})
	}
	vanish()
	if out, err := nactor(s.T, "bridge", "missing", "removed", "--server", s.local.addr); err != nil {
		s.Fatal(out)
	}
	proctest.Eventually(s, proctest.Timeout, "them to go here too", func() bool { return here() == 0 })
	vanish()
	if n := here(); n != many {
		s.Errorf("%d configurations are here, want %d", n, many)
	}
	if out, err := nactor(s.T, "bridge", "missing", "lost", "--server", s.local.addr); err != nil {
		s.Fatal(out)
	}
	proctest.Eventually(s, proctest.Timeout, "them to be there again", func() bool { return s.remote.Config("many0") != nil })
}

// While the remote side is down, a config is changed on one side and deleted on the other, and a
// gray release is changed on both. The bridge reports which change won.
func TestBridgeReportsConflicts(t *testing.T) {
	t.Parallel()
	s := &sides{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, "2.5.1")}
	for _, dataID := range []string{"a", "b", "c"} {
		s.remote.PutConfig(dataID, "1")
	}
	s.start()
	for _, dataID := range []string{"a", "b", "c"} {
		s.both(dataID, "1")
	}
	release := url.Values{"dataId": {"c"}, "group": {"g"}, "content": {"first"}, "tag": {"blue"}}
	s.local.must("POST", "/nacos/v1/cs/configs", release)
	proctest.Eventually(t, proctest.Timeout, "the release to be there", func() bool { return s.remote.Gray("c", "tag_blue") == "first" })
	s.remote.PutConfig("a", "2") // once this is here, the comparison that has copied the release is over
	s.both("a", "2")

	s.remote.Stop()
	s.remote.RemoveConfig("a", false)
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"a"}, "group": {"g"}, "content": {"ours"}})
	s.remote.PutConfig("b", "theirs")
	s.local.must("DELETE", "/nacos/v1/cs/configs", url.Values{"dataId": {"b"}, "group": {"g"}})
	s.remote.PutGray("c", "tag_blue", "theirs", "")
	release.Set("content", "ours")
	s.local.must("POST", "/nacos/v1/cs/configs", release)
	s.remote.Restart()
	s.both("a", "ours")
	s.both("b", "theirs")
	for _, want := range []string{"g/a: the local change wins", "g/b: the remote change wins", "g/c, release tag/blue: the remote change wins"} {
		proctest.Eventually(t, proctest.Timeout, "the status to say "+want, func() bool {
			out, err := nactor(t, "bridge", "status", "--server", s.local.addr)
			return err == nil && strings.Contains(out, want) && strings.Count(out, "changed on both sides") == 3
		})
	}
}

// Deleting a local config deletes its gray releases. Nacos would keep them.
func TestBridgeRemovesReleasesWithConfiguration(t *testing.T) {
	t.Parallel()
	s := &sides{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, "2.0.3")}
	s.remote.PutConfig("a", "1")
	s.start()
	s.both("a", "1")
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"a"}, "group": {"g"}, "content": {"2"}, "tag": {"blue"}})
	proctest.Eventually(t, proctest.Timeout, "the release to be there", func() bool { return s.remote.Gray("a", "tag_blue") == "2" })
	s.local.must("DELETE", "/nacos/v1/cs/configs", url.Values{"dataId": {"a"}, "group": {"g"}})
	s.both("a", "")
	if left := s.remote.Gray("a", "tag_blue"); left != "" {
		t.Errorf("the release is still there: %q", left)
	}
}

// Copying many configs is slow, but must not delay later changes by a multiple of that time.
func TestBridgeAfterManyConfigurations(t *testing.T) {
	t.Parallel()
	s := &sides{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, "2.5.1")}
	for i := range 16 {
		s.remote.PutConfig(fmt.Sprint("c", i), "a: 1")
	}
	s.remote.SlowConfigs(time.Second)
	s.start()
	s.both("c0", "a: 1")
	s.remote.SlowConfigs(0)
	s.remote.PutConfig("c0", "a: 2")
	s.both("c0", "a: 2")
}

// A node that leads the bridge is killed. Nobody notices.
func TestBridgeLeaderFailover(t *testing.T) {
	t.Parallel()
	nodes := proctest.StartCluster(t, 3)
	s := &sides{t, newClient(t, nodes[0].Addr), nacostest.Start(t, "2.5.1")}
	s.registerRemote(1)
	s.registerHere(2)
	s.start()
	s.show(1, 2)
	end := s.registered(2)
	s.start("--namespaces", "public")
	time.Sleep(2 * nacostest.Lag)
	end()
	out, err := nactor(t, "bridge", "status", "--server", nodes[0].Addr, "--json")
	if err != nil {
		t.Fatal(out)
	}
	t.Log(out)
	for _, n := range nodes {
		var led struct{ Data struct{ Leader string } }
		if err := json.Unmarshal([]byte(newClient(t, n.Addr).must("GET", "/nacos/v1/core/ops/bridge", nil)), &led); err != nil {
			t.Fatal(err)
		}
		if led.Data.Leader != "" {
			continue
		}
		for _, other := range nodes {
			if other != n {
				s.local = newClient(t, other.Addr)
			}
		}
		kept := url.Values{"serviceName": {"kept"}, "ip": {app(7).IP}, "port": {"80"}, "ephemeral": {"false"}}
		isKept := func(want bool) {
			proctest.Eventually(t, proctest.Timeout, fmt.Sprintf("the persistent instance to be there: %v", want), func() error {
				if s.remote.Registered(nacostest.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: "kept"}, app(7).IP) != want {
					return errors.New("it is not so")
				}
				return nil
			})
		}
		s.local.must("POST", "/nacos/v1/ns/instance", kept)
		isKept(true)
		ends := []func(){s.steady(1, always, always), s.steady(2, always, always)}
		n.Kill()
		time.Sleep(6 * time.Second) // the others give it up, and its connections
		for _, end := range ends {
			end()
		}
		s.registerRemote(3)
		s.show(1, 2, 3)
		s.local.must("DELETE", "/nacos/v1/ns/instance", kept) // the next leader knows who has made the record there
		isKept(false)
		return
	}
	t.Error("no node leads the bridge")
}

// One of the servers of a cluster of Nacos dies, and another one is used.
func TestBridgeUsesAnotherServer(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"1.4.2", "2.5.1"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			s := &sides{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, version)}
			next := &sides{t, s.local, nacostest.Start(t, version)}
			s.registerRemote(1)
			s.registerHere(2)
			if out, err := nactor(t, "bridge", "start", "--to", s.remote.Addr+", "+next.remote.Addr, "--server", s.local.addr); err != nil {
				t.Fatal(out)
			}
			s.show(1, 2)
			end := s.steady(1, always, never)
			s.remote.Stop()
			next.registerRemote(1) // its clients go there, too
			next.show(1, 2)
			end()
		})
	}
}
