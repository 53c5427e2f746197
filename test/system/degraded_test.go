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

// A node that cannot write leaves queries and persistent instances to the others, reports why, and
// recovers by itself. The test takes its database down, which has the same effect as a full disk.
func TestNodeThatCannotWriteBecomesUnready(t *testing.T) {
	t.Parallel()
	servers := proctest.StartCluster(t, 3)
	degraded, well := newClient(t, servers[2].Addr), newClient(t, servers[0].Addr)
	const configs, instances, readiness = "/nacos/v1/cs/configs", "/nacos/v1/ns/instance", "/nacos/v1/console/health/readiness"
	config := url.Values{"dataId": {"a"}, "group": {"G"}}
	publish := func(text string) {
		well.must(http.MethodPost, configs, url.Values{"dataId": {"a"}, "group": {"G"}, "content": {text}})
	}
	reads := func(want string) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, "it has the configuration "+want, func() error {
			if code, body, err := degraded.do(http.MethodGet, configs, config); code != http.StatusOK || body != want {
				return fmt.Errorf("%d %s %v", code, body, err)
			}
			return nil
		})
	}
	publish("old")
	reads("old")
	held := make(chan string, 1)
	go func() { held <- awaitChange(servers[2].Addr) }()

	database := filepath.Join(servers[2].Home, "data", "nactor.db")
	if err := os.Rename(database, database+".away"); err != nil {
		t.Fatal(err)
	}
	publish("new")
	proctest.Eventually(t, proctest.Timeout, "it is not ready, and says why", func() error {
		if code, body, err := degraded.do(http.MethodGet, readiness, nil); code != http.StatusServiceUnavailable || !strings.Contains(body, "was deleted") {
			return fmt.Errorf("%d %s %v", code, body, err)
		}
		return nil
	})
	if code, body, _ := degraded.do(http.MethodGet, configs, config); code != http.StatusServiceUnavailable {
		t.Errorf("a configuration that it may not have: %d %s", code, body)
	}
	proctest.Eventually(t, proctest.Timeout, "others say what is wrong with it", func() bool {
		return strings.Contains(well.must(http.MethodGet, "/nacos/v1/core/cluster/nodes", nil), servers[2].Addr+" rejects persistent writes")
	})
	for i := range 20 { // more services than chance leaves to the others
		service := fmt.Sprint("s", i)
		proctest.Eventually(t, proctest.Timeout, "a persistent instance is taken", func() error {
			code, body, err := well.do(http.MethodPost, instances, instance(service, 1, "ip", "127.0.0.1", "ephemeral", "false"))
			if code != http.StatusOK {
				return fmt.Errorf("%s: %d %s %v", service, code, body, err)
			}
			return nil
		})
	}
	degraded.must(http.MethodPost, instances, instance("e", 1)) // some clients know this node only
	select {
	case answer := <-held:
		if !strings.HasPrefix(answer, "503") {
			t.Error("who waited for a change is told", answer)
		}
	case <-time.After(proctest.Timeout):
		t.Error("a client still waits for changes that this node does not hear of")
	}

	if err := os.Rename(database+".away", database); err != nil {
		t.Fatal(err)
	}
	proctest.Eventually(t, proctest.Timeout, "it is ready again", func() bool {
		code, _, _ := degraded.do(http.MethodGet, readiness, nil)
		return code == http.StatusOK
	})
	reads("new")
}

// awaitChange waits at a server for a configuration that nobody changes, and returns what it is told.
func awaitChange(addr string) string {
	list := url.Values{"Listening-Configs": {"b\x02G\x02\x01"}}
	r, err := http.NewRequest(http.MethodPost, "http://"+addr+"/nacos/v1/cs/configs/listener", strings.NewReader(list.Encode()))
	if err != nil {
		return err.Error()
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Long-Pulling-Timeout", "60000")
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	return answer.Status
}
