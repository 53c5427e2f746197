package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nactor/cmd/nactor/node"
	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/test/harness/proctest"
)

// startServer runs a server in this process until the test ends, and returns its address.
func startServer(t *testing.T, o settings.Options) string {
	t.Helper()
	o.Home = t.TempDir()
	o.Environ = []string{}
	cfg, err := settings.Load(o)
	if err != nil {
		t.Fatal(err)
	}
	logs, err := logging.Open(cfg.LogDir(), cfg.Logging)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { logs.Close() })
	addr := ""
	n, err := node.Start(t.Context(), node.Options{Config: cfg, Logs: logs, Serving: func(at string) error { addr = at; return nil }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return addr
}

// The commands for daily work reach a server and change it. test/system has their variants.
func TestDailyCommands(t *testing.T) {
	addr := startServer(t, settings.Options{Mode: "standalone", Set: []string{
		"server.port=0", "server.address=127.0.0.1",
		"nactor.admission.enabled=false", // a busy machine must not cause rejections
	}})
	t.Chdir(t.TempDir())
	run := func(line, want string) {
		t.Helper()
		code, stdout, stderr := runCLI(append(strings.Fields(line), "--server", addr)...)
		if code != 0 || !strings.Contains(stdout, want) {
			t.Fatalf("nactor %s: got exit code %d, want 0 and %q in:\n%s%s", line, code, want, stdout, stderr)
		}
	}
	write := func(path, content string) {
		t.Helper()
		if err := os.WriteFile(filepath.FromSlash(path), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run("namespace create prod", "")
	run("namespace list", "prod")

	write("first", "pool: 1\n")
	run("config put orders.yaml first -n prod", "")
	run("config pull configs -n prod", "")
	write("configs/DEFAULT_GROUP/orders.yaml", "pool: 2\n")
	run("config apply configs -n prod --dry-run", "+pool: 2")
	run("config get orders.yaml -n prod", "pool: 1")
	run("config apply configs -n prod", "")
	run("config get orders.yaml -n prod", "pool: 2")
	run("config rollback orders.yaml -n prod", "")
	run("config get orders.yaml -n prod", "pool: 1")
	run("search orders", "orders.yaml")
	run("search orders -n public --json", "[]")
	run("search --content POOL -n prod", "1: pool: 1")
	run("search --content POOL -n public --json", "[]")
	run("search --content POOL", "1: pool: 1")
	if code, _, stderr := runCLI("config", "list", "orders", "-n", "prod", "--server", addr); code != 0 || !strings.Contains(stderr, "nactor search") {
		t.Errorf("config list without a match: got exit code %d and %q, want 0 and a hint at nactor search", code, stderr)
	}

	for _, port := range []string{"80", "81"} {
		resp, err := proctest.Send(addr, "", "POST", "/nacos/v1/ns/instance?serviceName=orders&ip=127.0.0.1&port="+port, "")
		if err != nil || resp.Body != "ok" {
			t.Fatalf("register an instance: %v, %v", resp, err)
		}
	}
	run("instance offline orders 127.0.0.1:80", "")
	run("service show orders", "offline")
}
