package system

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nactor/test/proctest"
)

// A node that cannot write leaves config queries and persistent instances to the others, reports
// why, and recovers by itself. The test moves its database file away, which has the same effect as
// a full disk.
func TestNodeThatCannotWriteBecomesUnready(t *testing.T) {
	t.Parallel()
	servers := proctest.StartCluster(t, 3)
	degraded, healthy := newClient(t, servers[2].Addr), newClient(t, servers[0].Addr)
	const configs, instances, readiness = "/nacos/v1/cs/configs", "/nacos/v1/ns/instance", "/nacos/v1/console/health/readiness"
	config := url.Values{"dataId": {"a"}, "group": {"G"}}
	publish := func(content string) {
		healthy.must(http.MethodPost, configs, url.Values{"dataId": {"a"}, "group": {"G"}, "content": {content}})
	}
	awaitContent := func(want string) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, "the node serves the content "+want, func() error {
			if code, body, err := degraded.do(http.MethodGet, configs, config); code != http.StatusOK || body != want {
				return fmt.Errorf("%d %s %v", code, body, err)
			}
			return nil
		})
	}
	publish("old")
	awaitContent("old")
	longPoll := make(chan string, 1)
	go func() { longPoll <- awaitChange(servers[2].Addr) }()

	database := filepath.Join(servers[2].Home, "data", "nactor.db")
	if err := os.Rename(database, database+".away"); err != nil {
		t.Fatal(err)
	}
	publish("new")
	proctest.Eventually(t, proctest.Timeout, "the node is unready and reports why", func() error {
		if code, body, err := degraded.do(http.MethodGet, readiness, nil); code != http.StatusServiceUnavailable || !strings.Contains(body, "was deleted") {
			return fmt.Errorf("%d %s %v", code, body, err)
		}
		return nil
	})
	if code, body, _ := degraded.do(http.MethodGet, configs, config); code != http.StatusServiceUnavailable {
		t.Errorf("query for a possibly stale config: %d %s", code, body)
	}
	proctest.Eventually(t, proctest.Timeout, "the other nodes report its problem", func() bool {
		return strings.Contains(healthy.must(http.MethodGet, "/nacos/v1/core/cluster/nodes", nil), servers[2].Addr+" rejects persistent writes")
	})
	for i := range 20 { // enough that the degraded node would own some
		service := fmt.Sprint("s", i)
		proctest.Eventually(t, proctest.Timeout, "a persistent instance is accepted", func() error {
			code, body, err := healthy.do(http.MethodPost, instances, instance(service, 1, "ip", "127.0.0.1", "ephemeral", "false"))
			if code != http.StatusOK {
				return fmt.Errorf("%s: %d %s %v", service, code, body, err)
			}
			return nil
		})
	}
	degraded.must(http.MethodPost, instances, instance("e", 1)) // some clients know this node only
	select {
	case resp := <-longPoll:
		if !strings.HasPrefix(resp, "503") {
			t.Error("the long poll ended with", resp)
		}
	case <-time.After(proctest.Timeout):
		t.Error("a long poll is still pending on a node that receives no changes")
	}

	if err := os.Rename(database+".away", database); err != nil {
		t.Fatal(err)
	}
	proctest.Eventually(t, proctest.Timeout, "the node is ready again", func() bool {
		code, _, _ := degraded.do(http.MethodGet, readiness, nil)
		return code == http.StatusOK
	})
	awaitContent("new")
}

// awaitChange long-polls a config that never changes, and returns the response status or the error.
func awaitChange(addr string) string {
	list := url.Values{"Listening-Configs": {"b\x02G\x02\x01"}}
	r, err := http.NewRequest(http.MethodPost, "http://"+addr+"/nacos/v1/cs/configs/listener", strings.NewReader(list.Encode()))
	if err != nil {
		return err.Error()
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Long-Pulling-Timeout", "60000")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	return resp.Status
}
