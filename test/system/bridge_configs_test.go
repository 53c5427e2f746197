//go:build ci || full

package system

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
)

// config returns a config as the local server serves it to clients.
func (s *bridgeTest) config(dataID string, more ...string) string {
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

// awaitConfig waits until both sides have the same content; "" means no config.
func (s *bridgeTest) awaitConfig(dataID, want string) {
	s.Helper()
	proctest.Eventually(s, proctest.Timeout, dataID+" to be "+want+" on both sides", func() error {
		remote := ""
		if x := s.remote.Config(dataID); x != nil {
			remote = x.Content
		}
		if text := s.config(dataID); remote != want || text != want && !(want == "" && strings.Contains(text, "not exist")) {
			return fmt.Errorf("local %q, remote %q", text, remote)
		}
		return nil
	})
}

// testConfigs changes configs on both sides.
func (s *bridgeTest) testConfigs() {
	s.Helper()
	s.awaitConfig("old", "a: 1")
	s.awaitConfig("new", "b: 1")
	if x := s.remote.Config("new"); x.Desc != "ours" {
		s.Errorf("the remote copy is %+v", x)
	}
	s.remote.PutConfig("new", "b: 1") // clears the description
	proctest.Eventually(s, proctest.Timeout, "the description to be cleared", func() bool { return !strings.Contains(s.config("new", "all"), "ours") })
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"new"}, "group": {"g"}, "content": {"b: 1"}, "desc": {"ours again"}, "type": {"yaml"}})
	proctest.Eventually(s, proctest.Timeout, "type and description to be synced", func() bool {
		x := s.remote.Config("new")
		return x.Desc == "ours again" && x.Type == "yaml"
	})
	s.testGrayReleases()

	s.remote.PutConfig("new", "b: 2")
	s.awaitConfig("new", "b: 2")
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"old"}, "group": {"g"}, "content": {"a: 2"}})
	s.awaitConfig("old", "a: 2")
	s.remote.RemoveConfig("new", false)
	s.awaitConfig("new", "")
	s.remote.RemoveConfig("old", true)
	s.awaitConfig("old", "a: 2")
	s.local.must("DELETE", "/nacos/v1/cs/configs", url.Values{"dataId": {"old"}, "group": {"g"}})
	s.awaitConfig("old", "")

	// Clients may use a namespace that was never created. Its configs are copied only once.
	before := s.remote.ConfigWrites()
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"tenant": {"nowhere"}, "dataId": {"n"}, "group": {"g"}, "content": {"n: 1"}})
	proctest.Eventually(s, proctest.Timeout, "the copy", func() bool { return s.remote.ConfigWrites() > before })
	time.Sleep(3 * time.Second) // the bridge syncs every second
	if n := s.remote.ConfigWrites() - before; n != 1 {
		s.Errorf("a config was written %d times remotely", n)
	}
	s.testMassDeletion()
}

// testGrayReleases creates, changes and deletes beta and tag gray releases on both sides.
func (s *bridgeTest) testGrayReleases() {
	s.Helper()
	both := func(name, remote, want string) {
		s.Helper()
		proctest.Eventually(s, proctest.Timeout, name+" to be "+want+" on both sides", func() error {
			if gotLocal, gotRemote := s.stored("new", name).gray(), s.remote.Gray("new", remote); gotLocal != want || gotRemote != want {
				return fmt.Errorf("local %q, remote %q", gotLocal, gotRemote)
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
	s.awaitConfig("new", main)
	s.remote.PutGray("new", "beta", "another", "127.0.0.7")
	both("beta", "beta", "another 127.0.0.7")
	s.remote.RemoveConfig("new", true)
	s.awaitConfig("new", main)
	both("beta", "beta", "another 127.0.0.7")
}

// testMassDeletion deletes many remote configs at once, twice. The operator's decision applies only
// to the first deletion.
func (s *bridgeTest) testMassDeletion() {
	s.Helper()
	const many = 12
	local := func() int {
		var page struct{ TotalCount int }
		if err := json.Unmarshal([]byte(s.local.must("GET", "/nacos/v1/cs/configs", url.Values{"search": {"blur"}, "group": {"g"}, "dataId": {"many*"}, "pageNo": {"1"}, "pageSize": {"1"}})), &page); err != nil {
			s.Fatal(err)
		}
		return page.TotalCount
	}
	createAndDelete := func() {
		for i := range many {
			s.remote.PutConfig(fmt.Sprint("many", i), "a: 1")
		}
		proctest.Eventually(s, proctest.Timeout, "all configs to be copied locally", func() bool { return local() == many })
		for i := range many {
			s.remote.RemoveConfig(fmt.Sprint("many", i), true)
		}
		proctest.Eventually(s, proctest.Timeout, "the bridge to ask for a decision", func() bool {
			out, err := nactor(s.T, "bridge", "status", "--server", s.local.addr)
			return err == nil && strings.Contains(out, "12 configs disappeared")
		})
	}
	createAndDelete()
	if out, err := nactor(s.T, "bridge", "missing", "removed", "--server", s.local.addr); err != nil {
		s.Fatal(out)
	}
	proctest.Eventually(s, proctest.Timeout, "the local copies to be deleted", func() bool { return local() == 0 })
	createAndDelete()
	if n := local(); n != many {
		s.Errorf("%d local configs, want %d", n, many)
	}
	if out, err := nactor(s.T, "bridge", "missing", "lost", "--server", s.local.addr); err != nil {
		s.Fatal(out)
	}
	proctest.Eventually(s, proctest.Timeout, "the remote configs to be restored", func() bool { return s.remote.Config("many0") != nil })
}

// Deleting a local config deletes its gray releases. Nacos would keep them.
func TestBridgeDeletesGrayReleasesWithConfig(t *testing.T) {
	t.Parallel()
	s := &bridgeTest{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, "2.0.3")}
	s.remote.PutConfig("a", "1")
	s.start()
	s.awaitConfig("a", "1")
	s.local.must("POST", "/nacos/v1/cs/configs", url.Values{"dataId": {"a"}, "group": {"g"}, "content": {"2"}, "tag": {"blue"}})
	proctest.Eventually(t, proctest.Timeout, "the gray release to be synced", func() bool { return s.remote.Gray("a", "tag_blue") == "2" })
	s.local.must("DELETE", "/nacos/v1/cs/configs", url.Values{"dataId": {"a"}, "group": {"g"}})
	s.awaitConfig("a", "")
	if left := s.remote.Gray("a", "tag_blue"); left != "" {
		t.Errorf("the gray release still exists remotely: %q", left)
	}
}

// Copying many configs is slow, but must not delay later changes by a multiple of that time.
func TestBridgeAfterManyConfigs(t *testing.T) {
	t.Parallel()
	s := &bridgeTest{t, newClient(t, proctest.Start(t, t.TempDir()).Addr), nacostest.Start(t, "2.5.1")}
	for i := range 16 {
		s.remote.PutConfig(fmt.Sprint("c", i), "a: 1")
	}
	s.remote.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("show") {
			time.Sleep(time.Second)
		}
		return false
	})
	s.start()
	s.awaitConfig("c0", "a: 1")
	s.remote.Intercept(nil)
	s.remote.PutConfig("c0", "a: 2")
	s.awaitConfig("c0", "a: 2")
}
