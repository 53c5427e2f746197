package main

import (
	"strings"
	"testing"

	"nactor/cmd/nactor/cli/clitest"
	"nactor/cmd/nactor/exit"
	"nactor/internal/settings"
	"nactor/test/harness/proctest"
)

func TestRegisterAndDeregister(t *testing.T) {
	addr := startServer(t, settings.Options{Mode: "standalone", Set: []string{"server.port=0", "server.address=127.0.0.1"}})
	run := func(line string, wantCode int, want ...string) {
		t.Helper()
		code, stdout, stderr := runCLI(append(strings.Fields(line), "-g", "SHOP", "--server", addr)...)
		for _, text := range want {
			if code != wantCode || !strings.Contains(clitest.Squeeze(stdout+stderr), text) {
				t.Errorf("%s: exit %d, want %d and %q\n%s%s", line, code, wantCode, text, stdout, stderr)
			}
		}
	}
	request := func(method, path, want string) {
		t.Helper()
		resp, err := proctest.Send(addr, "", method, "/nacos/v1/ns/"+path+"&serviceName=SHOP@@db", "")
		if err != nil || !strings.Contains(resp.Body, want) {
			t.Errorf("%s: want %s, got %+v, %v", path, want, resp, err)
		}
	}
	for _, bad := range []string{
		"127.0.0.1", "::1:80", "127.0.0.1:0", "http://localhost:80", "127.0.0.1:80 --weight -1", "127.0.0.1:80 --metadata role",
		"127.0.0.1:80 --check ping", "127.0.0.1:80 --check tcp --check-path /", "127.0.0.1:80 --check-path health", "127.0.0.1:80 --check-port 81",
	} {
		run("instance register db "+bad, exit.Usage, "nactor")
	}
	run("instance deregister db 127.0.0.1:80", exit.NotFound, "no service")

	run("instance register db 127.0.0.1:80 --weight 0.5 --metadata dsn=a=1,b&c --check-path /health --check-port 81 --json", 0,
		`"weight":0.5`, `"ephemeral":false`, `"dsn":"a=1,b`)
	request("GET", "catalog/service?", `"path":"/health"`)
	run("instance register db [0::1]:80 --check-path /health --check-port 81", 0, "[::1]:80 is registered in SHOP@@db")
	run("instance register db 127.0.0.2:80 --check none", exit.Conflict, "nothing was changed")
	run("instance deregister db 127.0.0.2:80", exit.NotFound, "no persistent instance")
	run("instance register db 127.0.0.2:80", 0, "is registered")
	request("GET", "catalog/service?", `"path":"/health"`)
	run("instance register db 127.0.0.2:80 --check none --force", 0, "is registered")

	request("PUT", "health?ip=127.0.0.2&port=80&healthy=false", "ok")
	run("instance register db 127.0.0.2:80 --weight 3 --json", 0, `"healthy":false`, `"weight":3`)
	run("instance register db 127.0.0.2:80 --check none --json", 0, `"healthy":false`)
	run("instance register db 127.0.0.2:80 --check tcp --force --json", 0, `"healthy":false`)
	run("instance register db 127.0.0.2:80 --check none --force --json", 0, `"healthy":true`)
	request("PATCH", "instance?ip=127.0.0.2&port=80&weight=7&ephemeral=false", "ok")
	run("instance register db 127.0.0.2:80 --weight 4", 0, "override takes precedence")

	request("POST", "instance?ip=127.0.0.3&port=80", "ok")
	run("instance deregister db 127.0.0.3:80", exit.NotFound, "instance offline")
	for _, address := range []string{"127.0.0.1:80", "[0:0::1]:80", "127.0.0.2:80"} {
		run("instance deregister db "+address, 0, "is deregistered")
	}
	request("GET", "catalog/instances?clusterName=DEFAULT&pageNo=1&pageSize=9", `"count":1`)
}
