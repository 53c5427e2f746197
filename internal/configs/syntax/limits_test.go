package syntax

import (
	"fmt"
	"runtime"
	"runtime/metrics"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// Each of these texts of a few kilobytes would take over 50 MB.
func TestSmallTextTakesLittleMemory(t *testing.T) {
	repeat, long := strings.Repeat, strings.Repeat("a", 30_000)
	for name, tc := range map[string]struct{ kind, text string }{
		"indentation":           {"json", repeat("[", 6000) + repeat("]", 6000)},
		"dotted key":            {"toml", repeat("a.", 4000) + "a = 1"},
		"dotted header":         {"toml", "[" + repeat("a.", 4000) + "a]"},
		"dotted inline key":     {"toml", "a = [1.5, {" + repeat("a.", 4000) + "a = 1}]"},
		"key without a value":   {"toml", repeat("a.", 4000) + "a\n= 1"},
		"unclosed header":       {"toml", "[" + repeat("a.", 4000) + "a"},
		"long table":            {"toml", "[[" + long + "]]\n" + numbered("k%d = 1\n", 2000)},
		"long inline table":     {"toml", `"]` + long + `" = [{` + numbered("k%d = '}',", 2000) + "z = 1}]"},
		"brackets in strings":   {"toml", "a = " + repeat(`{"}" = `, 4000) + "1" + repeat("}", 4000)},
		"tag prefix":            {"yaml", "%TAG ! " + long + "\n---\n[" + repeat("!a ,", 2000) + "]"},
		"aliases of binary":     {"yaml", "a: &a !!binary " + long + "\nb: [" + repeat("*a,", 2000) + "]"},
		"duplicate nested keys": {"yaml", "{" + repeat("[]: 1,", 1500) + "}"},
		"alias cycle":           {"yaml", "a: &a [*a, *a]"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		Format(tc.kind, tc.text)
		AddedKeys(tc.kind, tc.text, "") // it runs Check too
		runtime.ReadMemStats(&after)
		if took := (after.TotalAlloc - before.TotalAlloc) >> 20; took > 20 {
			t.Errorf("%s: %d bytes took %d MiB", name, len(tc.text), took)
		}
	}
}

func TestLargeTextIsWithinLimits(t *testing.T) {
	const n = 3000
	for kind, text := range map[string]string{
		"toml": numbered("[services.orders.route%d] # {\nurl = \"http://a.b.c/[\"\nlimits = {rate = 1.5, hosts = ['a', 'b']}\n", n) +
			"[last]\nall = [\n" + numbered("  %d.5, # [\n", 10*n) + "]\n",
		"yaml": "%TAG ! tag:example.com,2000:app/\n---\nbase: &base {a: 1}\n" + numbered("k%d: !route {<<: *base}\n", n),
		"json": `{"a":{"b":{"c":[` + numbered("[%d],", n) + "0]}}}",
	} {
		if p := Check("", kind, text); p != nil {
			t.Errorf("%s: %v", kind, p)
		}
		if _, formatted := Format(kind, text); formatted != (kind == "json") {
			t.Errorf("%s: formatted is %v", kind, formatted)
		}
	}
}

// The dot in a number implies no key.
func TestTOMLNumbersAreNoKeys(t *testing.T) {
	text := "[recommendation.ranking.model.layers]\nweights = [" + strings.Repeat("0.5,", 50_000) + "]\n"
	if p := Check("", "toml", text); p != nil {
		t.Error(p)
	}
}

// No request reserves memory for listing keys, so concurrent listings must not add up.
func TestConcurrentKeyListings(t *testing.T) {
	text := "a: &a {" + numbered("k%060d: 1,", 50) + "}\n" + numbered("b%d: *a\n", 300) // about 2 MiB of keys
	liveMiB := func() uint64 {
		runtime.GC()
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		return live[0].Value.Uint64() >> 20
	}
	var running atomic.Int32
	for range 20 {
		running.Add(1)
		go func() {
			defer running.Add(-1)
			AddedKeys("yaml", text, text)
		}()
	}
	var most uint64
	for running.Load() > 0 {
		most = max(most, liveMiB())
		time.Sleep(20 * time.Millisecond)
	}
	if most > 15 {
		t.Errorf("the listings took %d MiB at once, want at most 15", most)
	}
}
