//go:build ci || full

package system

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// The benchmarks run against real servers without a failed request. Their figures are not judged.
func TestBenchmarks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	program := filepath.Join(dir, "nactor-bench")
	if out, err := exec.Command("go", "build", "-o", program, "nactor/cmd/nactor-bench").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	run := func(t *testing.T, args string, more ...string) []byte {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), program, append(append(strings.Fields(args), more...), "--nactor", proctest.Binary(t))...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", args, err, out)
		}
		return out
	}
	t.Run("given server", func(t *testing.T) {
		t.Parallel()
		testBenchmarksOfGivenServer(t, program)
	})
	t.Run("requests and chart", func(t *testing.T) {
		t.Parallel()
		file := filepath.Join(dir, "results.json")
		out := run(t, "--auth --services 10 --connections 2 --rounds 1 --time 20ms --json", file)
		var results struct{ Rows []struct{ Server string } }
		if b, err := os.ReadFile(file); err != nil || json.Unmarshal(b, &results) != nil {
			t.Fatalf("%s: %v", b, err)
		}
		const requests, servers = 14, 3 // with and without authentication, and the bare one
		if len(results.Rows) != requests*servers {
			t.Errorf("%d rows, want %d:\n%s", len(results.Rows), requests*servers, out)
		}
		var svg struct {
			Rects []struct{} `xml:"rect"`
		}
		const others = 1 + servers // the background and the legend
		if err := xml.Unmarshal(run(t, "chart", file), &svg); err != nil || len(svg.Rects) != len(results.Rows)+others {
			t.Errorf("%d bars for %d rows: %v", len(svg.Rects)-others, len(results.Rows), err)
		}
	})
	t.Run("compare", func(t *testing.T) {
		t.Parallel()
		out := run(t, "compare --bare --nodes 1 --rows http-beat,grpc-new"+briefComparison, "new="+proctest.Binary(t))
		if len(comparedRatio.FindAll(out, -1)) != 2 {
			t.Errorf("want a ratio in each of two rows:\n%s", out)
		}
	})
	t.Run("compare on three nodes", func(t *testing.T) {
		tier.Full(t)
		if out := run(t, "compare --bare --nodes 3"+briefComparison, "new="+proctest.Binary(t)); len(comparedRatio.FindAll(out, -1)) != 5 {
			t.Errorf("want a ratio in each of five rows:\n%s", out)
		}
	})
	t.Run("fleet", func(t *testing.T) {
		// A list of 60 instances has over 16 KiB before compression.
		out := run(t, "fleet --clients 120 --services 2 --subscriptions 2 --rate 20 --time 1s")
		if !regexp.MustCompile(`\npushes +[1-9]\d*\n.*\nmissed changes +0\nbytes per push +\d{3,4}\n`).Match(out) {
			t.Errorf("want pushes of less than 10,000 bytes, and no missed changes:\n%s", out)
		}
	})
	t.Run("heartbeat with a killed node", func(t *testing.T) {
		tier.Full(t)
		t.Parallel()
		if out := run(t, "heartbeat --instances 2000 --kill"); !regexp.MustCompile(`(?s)\nkilled .*\nheld 2000 instances`).Match(out) {
			t.Errorf("%s", out)
		}
	})
	t.Run("interrupted", func(t *testing.T) {
		tmp := t.TempDir()
		b := startBenchmark(t, program, "heartbeat --instances 10 --nactor "+proctest.Binary(t), "TMPDIR="+tmp)
		b.await(`registered 10 `)
		b.end(os.Interrupt)
		if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
			t.Errorf("left behind: %v, %v", left, err)
		}
	})
	t.Run("fanout", func(t *testing.T) { run(t, "fanout --clients 50 --stalled 2 --rounds 1") })
	t.Run("reconnect", func(t *testing.T) {
		tier.Full(t)
		run(t, "reconnect --services 20")
	})
}

const briefComparison = " --starts 2 --rounds 2 --requests 20 --connections 2 --services 2 --settle 50ms"

var comparedRatio = regexp.MustCompile(`(?m)^ +new .* \d+\.\d{3} \([\d.]+–[\d.]+\)$`)

// benchmark is a running nactor-bench.
type benchmark struct {
	t   *testing.T
	cmd *exec.Cmd
	log string
}

func startBenchmark(t *testing.T, program, args string, env ...string) benchmark {
	t.Helper()
	b := benchmark{t, exec.CommandContext(t.Context(), program, strings.Fields(args)...), filepath.Join(t.TempDir(), "output")}
	log, err := os.Create(b.log)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	b.cmd.Stdout, b.cmd.Stderr, b.cmd.Env = log, log, append(os.Environ(), env...)
	if err := proctest.StartChild(b.cmd); err != nil {
		t.Fatal(err)
	}
	return b
}

func (b benchmark) output() string {
	out, _ := os.ReadFile(b.log)
	return string(out)
}

// await waits for output that matches a pattern, and returns the pattern's last group.
func (b benchmark) await(pattern string) string {
	b.t.Helper()
	var match []string
	proctest.Eventually(b.t, proctest.Timeout, pattern, func() error {
		if match = regexp.MustCompile(pattern).FindStringSubmatch(b.output()); match == nil {
			return fmt.Errorf("%s: %s", b.cmd, b.output())
		}
		return nil
	})
	return match[len(match)-1]
}

// end sends a signal, unless it is nil, and waits. Only a signal may cause a failure.
func (b benchmark) end(signal os.Signal) {
	b.t.Helper()
	want := 0
	if signal != nil {
		want = 1
		b.cmd.Process.Signal(signal)
	}
	if b.cmd.Wait(); b.cmd.ProcessState.ExitCode() != want || strings.Contains(b.output(), "could not delete") {
		b.t.Errorf("%s: %v\n%s", b.cmd, b.cmd.ProcessState, b.output())
	}
}

// Benchmarks that share a server delete all their own data and no other, however they end.
func testBenchmarksOfGivenServer(t *testing.T, program string) {
	server := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", "nactor.auth.admin-password="+adminPassword,
		"--set", tokenKey+"="+base64.StdEncoding.EncodeToString([]byte(rand.Text()+rand.Text())))
	var session struct{ AccessToken string }
	send := func(method, target, body string) string {
		t.Helper()
		resp, err := proctest.Send(server.Addr, "test", method, "/nacos/v1"+target+"&accessToken="+session.AccessToken, body)
		if err := proctest.OK(resp, err); err != nil {
			t.Fatalf("%s: %v", target, err)
		}
		return resp.Body
	}
	if err := json.Unmarshal([]byte(send("POST", "/auth/login?username=nacos", "password="+adminPassword)), &session); err != nil {
		t.Fatal(err)
	}
	send("POST", "/auth/users?username=app", "password="+adminPassword)
	send("POST", "/auth/roles?username=app&role=app", "")
	send("POST", "/auth/permissions?role=app&resource=:*:*&action=rw", "")
	send("POST", "/cs/configs?group=bench&dataId=bench-config-0&content=foreign", "")
	send("POST", "/ns/instance?serviceName=bench-0&ip=127.0.0.1&port=1&ephemeral=false", "")
	contents := func() string { return send("GET", "/console/namespaces?", "") + send("GET", "/ns/service/names?", "") }
	before := contents()

	start := func(user, args string) benchmark {
		return startBenchmark(t, program, args+" --server "+server.Addr+" --user "+user, "NACTOR_PASSWORD="+adminPassword)
	}
	const small = " --services 10 --instances 2 --connections 2 --rounds 1 --time 20ms"
	heartbeat := start("nacos", "heartbeat --instances 20 --time 1h")
	endless := start("app", "--only published --connections 2 --time 1h")
	endless.await(`working in namespace public\n.*may not create`)
	proctest.Eventually(t, proctest.Timeout, "a config is published", func() bool {
		return !strings.Contains(send("GET", "/cs/configs?search=accurate&group=bench&dataId=&pageNo=1&pageSize=1", ""), `"totalCount":1,`)
	})
	endless.end(syscall.SIGTERM)
	for _, b := range []benchmark{
		start("app", small), start("nacos", "--persistent --only registration"+small), start("app", "register --instances 50"),
		start("nacos", "fleet --clients 10 --services 5 --subscriptions 2 --time 400ms"),
	} {
		b.end(nil)
	}

	// The next heartbeat repairs the instance, and queries come only every 30 s.
	namespace := heartbeat.await(`(?s)namespace (\S+)\n.*over gRPC.*registered 20 `)
	service := regexp.MustCompile(`bench-[0-9a-f]+-0`).FindString(send("GET", "/ns/service/names?namespaceId="+namespace, ""))
	send("POST", "/ns/instance?ip=10.0.0.3&port=8080&healthy=false&namespaceId="+namespace+"&serviceName="+service, "")
	heartbeat.await(`; 1 unhealthy, 0 removed`)
	heartbeat.end(os.Interrupt)
	if after := contents(); after != before {
		t.Errorf("before: %s\nafter: %s", before, after)
	}
}
