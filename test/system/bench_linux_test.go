package system

import (
	"encoding/json"
	"encoding/xml"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"nactor/test/proctest"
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
	t.Run("requests and chart", func(t *testing.T) {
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
	t.Run("fleet", func(t *testing.T) {
		out := run(t, "fleet --clients 60 --services 20 --subscriptions 2 --rate 20 --time 1s")
		if !regexp.MustCompile(`\npushes +[1-9]\d*\n.*\nmissed changes +0\n`).Match(out) {
			t.Errorf("no pushes, or missed changes:\n%s", out)
		}
	})
	t.Run("fanout", func(t *testing.T) { run(t, "fanout --clients 50 --stalled 2 --rounds 1") })
	t.Run("reconnect", func(t *testing.T) {
		proctest.Long(t)
		run(t, "reconnect --services 20")
	})
}
