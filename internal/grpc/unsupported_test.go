package grpc

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestUnsupportedModules(t *testing.T) {
	var log bytes.Buffer
	synctest.Test(t, func(t *testing.T) { // the server has stopped when this returns
		r := newMemRig(t, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		p := r.dial()
		time.AfterFunc(setupTimeout/2, p.setup) // the first request overtakes it
		for request, want := range map[string]string{
			"QueryPromptRequest": "QueryPromptResponse", "BatchAgentEndpointRequest": "AgentEndpointResponse",
		} {
			kind, body := p.call(request, `{}`)
			if kind != want || !strings.Contains(body, `"errorCode":501`) || !strings.Contains(body, "keep a Nacos 3 server") {
				t.Errorf("%s: %s %s", request, kind, body)
			}
		}
		lock := r.dial()
		lock.open()
		lock.send(typeSetup, `{"abilityTable":{},"labels":{"module":"lock"}}`)
		lock.awaitPush()
	})
	if text := log.String(); strings.Count(text, "serves only MCP") != 1 || strings.Count(text, "no distributed locks") != 1 {
		t.Error(text)
	}
}
