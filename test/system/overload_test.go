//go:build ci || full

package system

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// An application fills a node's memory. The webhook, the timeline, the log and doctor all name it.
func TestOverloadIsReported(t *testing.T) {
	t.Parallel()
	hook := &receiver{}
	server := httptest.NewServer(hook)
	t.Cleanup(server.Close)
	s := proctest.StartAll(t, []proctest.Spec{{
		Mode: "standalone", Addr: proctest.Host() + ":" + proctest.Port, Home: t.TempDir(), Env: []string{"GOMEMLIMIT=96MiB"},
		Args: []string{"--set", "nactor.webhook.url=" + server.URL},
	}})[0]
	cli := cliFor(t, s.Addr)
	cli("", "doctor", 0, "rejects new clients from", "more 2.x clients")

	for i := 0; ; i++ {
		form := fmt.Sprintf("serviceName=job-%d&ip=127.0.0.9&port=80&metadata=m%%3D%s%d", i, strings.Repeat("m", 30_000), i)
		r, err := proctest.Send(s.Addr, "", "POST", "/nacos/v1/ns/instance", form)
		if r.Code == http.StatusServiceUnavailable {
			break
		}
		if err := proctest.OK(r, err); err != nil || i > 10_000 {
			t.Fatalf("registration %d: %v", i, err)
		}
	}
	const culprit = "127.0.0.1 (100%)"
	hook.await(t, "node.overloaded", 1)
	cli("", "events --kind node", 0, "is overloaded (memory); heaviest clients: "+culprit)
	cli("", "doctor", 1, "has been overloaded (memory)", culprit)
	if log := s.Log("nacos.log"); strings.Count(log, "this node is overloaded") != 1 || !strings.Contains(log, culprit) {
		t.Errorf("nacos.log:\n%s", log)
	}

	req, _ := http.NewRequest("GET", "http://"+s.Addr+"/nacos/v1/console/server/state?checks=true", nil)
	req.Header.Set("X-Forwarded-For", "127.0.0.9") // no administrator
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if state, _ := io.ReadAll(resp.Body); !strings.Contains(string(state), `"resource":"memory"`) || strings.Contains(string(state), "heaviest") {
		t.Errorf("others see %s", state)
	}
}
