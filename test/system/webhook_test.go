//go:build ci || full

package system

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// receiver is a webhook in the JSON format.
type receiver struct {
	mu       sync.Mutex
	messages [][]string // the kinds of each
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	var m struct{ Events []struct{ Kind string } }
	if err := json.NewDecoder(req.Body).Decode(&m); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var kinds []string
	for _, e := range m.Events {
		kinds = append(kinds, e.Kind)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.messages = append(r.messages, kinds)
}

func (r *receiver) count(kind string) (events, messages int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, kinds := range r.messages {
		n := len(slices.DeleteFunc(slices.Clone(kinds), func(k string) bool { return k != kind }))
		events, messages = events+n, messages+min(n, 1)
	}
	return events, messages
}

func (r *receiver) await(t *testing.T, kind string, want int) {
	t.Helper()
	proctest.Eventually(t, 3*time.Minute, kind, func() bool {
		events, _ := r.count(kind)
		return events >= want
	})
}

// A config is published, 10,000 instances expire at once, a node is killed, and a service recovers.
// It runs alone: starved nodes take over each other's services, and that postpones their timeouts.
func TestWebhooksOfACluster(t *testing.T) {
	tier.Full(t)
	const services, instances = 1000, 10_000
	hook := &receiver{}
	server := httptest.NewServer(hook)
	t.Cleanup(server.Close)
	nodes := proctest.StartCluster(t, 3, "--set", "nactor.webhook.url="+server.URL, "--set", "nactor.webhook.unavailable-delay=5000")
	post := func(node int, path string, form url.Values) error {
		return proctest.OK(proctest.Send(nodes[node].Addr, "", "POST", "/nacos/v1"+path, form.Encode()))
	}
	register := func(i int, until time.Time) error {
		ms := max(time.Until(until).Milliseconds(), 6000)
		return post(i%3, "/ns/instance", url.Values{
			"serviceName": {fmt.Sprint("s", i%services)}, "ip": {"127.0.0.1"}, "port": {fmt.Sprint(1 + i)},
			"metadata": {fmt.Sprintf("preserved.heart.beat.timeout=%d,preserved.ip.delete.timeout=%d", ms, ms+1000)},
		})
	}
	cliFor(t, nodes[0].Addr)("", "webhook test", 0, "sent")

	expiry := time.Now().Add(time.Minute)
	var g errgroup.Group
	g.SetLimit(32)
	for i := range instances {
		g.Go(func() error { return register(i, expiry) })
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	if err := post(1, "/cs/configs", url.Values{"dataId": {"bad.yaml"}, "group": {"G"}, "content": {"a"}}); err != nil {
		t.Fatal(err)
	}
	hook.await(t, "service.unavailable", services)
	if out := cliFor(t, nodes[2].Addr)("", "events --config bad.yaml --json", 0); !strings.Contains(out, "config.published") {
		t.Errorf("the config write is not found: %s", out)
	}

	nodes[0].Kill()
	hook.await(t, "node.lost", 1)
	if err := register(1, time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	hook.await(t, "service.recovered", 1) // any duplicate was queued before it
	for kind, want := range map[string]int{"config.published": 1, "service.unavailable": services, "node.lost": 1, "service.recovered": 1} {
		events, messages := hook.count(kind)
		t.Logf("%s: %d events in %d messages", kind, events, messages)
		if events != want || messages > 5 {
			t.Errorf("%s: want %d events in at most 5 messages", kind, want)
		}
	}
}

func TestWebhookForNamespaceNames(t *testing.T) {
	t.Parallel()
	const id = "7b1f3c52-9d0e-4a67-8c21-5e4f6a7b8c9d"
	gone := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) }))
	t.Cleanup(gone.Close)
	s := proctest.Start(t, t.TempDir(), "--set", "nactor.webhook.url="+gone.URL, "--set", "nactor.webhook.namespaces=prod,staging")
	run := cliFor(t, s.Addr)
	form := "customNamespaceId=" + id + "&namespaceName=prod"
	if err := proctest.OK(proctest.Send(s.Addr, "", "POST", "/nacos/v1/console/namespaces", form)); err != nil {
		t.Fatal(err)
	}
	run("a: 0", "config put a.yaml -n prod", 0)
	run("a: 1", "config propose a.yaml -n prod --reason why", 0)
	const warning = `no namespace has the ID or name "staging"`
	run("", "webhook test", 1, warning)
	run("", "doctor", 0, warning)
	proctest.Eventually(t, proctest.Timeout, "the proposal is given up", func() bool {
		return strings.Contains(run("", "events", 0), "(namespace prod): webhook gave up on 1 rollout.proposed events: the target returned 410")
	})
	if out := run("", "events", 0); strings.Contains(out, id) {
		t.Errorf("the events show the ID:\n%s", out)
	}
	run("", "events --json", 0, `"namespace":"`+id, `"namespaceName":"prod"`)
}
