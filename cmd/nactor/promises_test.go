package main

import (
	"bytes"
	"flag"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"nactor/bench"
	"nactor/cmd/nactor/cli"
	"nactor/docs/api"
	"nactor/internal/settings"
)

var update = flag.Bool("update", false, "rewrite the generated files; for a release, testdata/promises.txt too")

// TestPromises checks that programs that follow the manual of the last release keep working.
// testdata/promises.txt lists the commands, flags, settings, routes with their parameters, and metrics
// that this manual documents.
func TestPromises(t *testing.T) {
	const file = "testdata/promises.txt"
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(strings.TrimSpace(string(b)), "\n")
	supported := map[string]bool{}
	add := func(words ...string) { supported[strings.Join(words, " ")] = true }
	collectCommands(rootCommand(), "nactor", add)
	collectCommands(bench.Command(), "nactor-bench", add)
	for _, k := range settings.Keys() {
		add("setting", k.Name)
	}
	collectRoutes(t, add)
	collectMetrics(t, add)
	for _, p := range released {
		if !supported[p] && !*update {
			t.Errorf("%s is gone: restore it, or delete it from %s and add its upgrade step to the changelog", p, file)
		}
	}
	if *update {
		if err := os.WriteFile(file, []byte(strings.Join(slices.Sorted(maps.Keys(supported)), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// collectCommands collects what docs/commands.md has, which is all that is not hidden.
func collectCommands(c *cobra.Command, name string, add func(...string)) {
	add("command", name)
	flags := func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		add("command", name, "--"+f.Name)
		if f.Shorthand != "" {
			add("command", name, "-"+f.Shorthand)
		}
	}
	c.LocalFlags().VisitAll(flags)
	c.InheritedFlags().VisitAll(flags)
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			collectCommands(sub, name+" "+sub.Name(), add)
		}
	}
}

// collectRoutes collects the routes from the OpenAPI spec. The tests of package http call every
// operation in it.
func collectRoutes(t *testing.T, add func(...string)) {
	type parameter struct {
		Ref  string `yaml:"$ref"`
		Name string
	}
	var doc struct {
		Paths      map[string]map[string]struct{ Parameters []parameter }
		Components struct{ Parameters map[string]parameter }
	}
	if err := yaml.Unmarshal(api.OpenAPI, &doc); err != nil {
		t.Fatal(err)
	}
	for path, methods := range doc.Paths {
		for method, op := range methods {
			add("route", strings.ToUpper(method), path)
			for _, p := range op.Parameters {
				if p.Ref != "" {
					p = doc.Components.Parameters[strings.TrimPrefix(p.Ref, "#/components/parameters/")]
				}
				add("route", strings.ToUpper(method), path, p.Name)
			}
		}
	}
}

// collectMetrics collects the metrics of Nactor that docs/metrics.md names, and all others, which that
// page covers as those of Go, of the process, and of Nacos's dashboards.
func collectMetrics(t *testing.T, add func(...string)) {
	manual, err := os.ReadFile("../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	label := regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
	for line := range bytes.Lines(scrapeMetrics(t, settings.Options{Mode: "standalone", Set: []string{"server.port=0", "server.address=127.0.0.1"}})) {
		name, rest, found := strings.Cut(string(line), "{")
		if strings.HasPrefix(name, "#") {
			continue
		}
		name, _, _ = strings.Cut(name, " ")
		if strings.HasPrefix(name, "nactor_") && !bytes.Contains(manual, []byte("`"+name+"`")) {
			continue
		}
		add("metric", name)
		if !found {
			continue
		}
		for _, l := range label.FindAllStringSubmatch(rest, -1) {
			add("metric", name, l[1])
		}
		if name == "nacos_monitor" { // the labels identify the metric
			add("metric", strings.TrimSpace(string(line[:bytes.IndexByte(line, '}')+1])))
		}
	}
}

// scrapeMetrics starts a server and scrapes it twice, so that the result includes request metrics.
func scrapeMetrics(t *testing.T, o settings.Options) []byte {
	t.Helper()
	addr := startServer(t, o)
	var err error
	var body []byte
	for range 2 {
		if body, err = cli.NewClient(addr).Metrics(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return body
}
