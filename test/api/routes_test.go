//go:build ci || full

package api

import (
	"os"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// readRoutes returns the server's routes, such as "GET /v1/ns/service". A test in package http
// keeps the file up to date.
func readRoutes(t *testing.T) []string {
	t.Helper()
	b, err := os.ReadFile("../../http/testdata/routes.txt")
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for line := range strings.Lines(string(b)) {
		if strings.Contains(line, "?") { // a variant of the route before it
			continue
		}
		f := strings.Fields(line)
		if len(f) >= 2 && (!strings.HasPrefix(f[1], "/v2/") || strings.HasPrefix(f[1], "/v2/core/loader/")) &&
			!strings.HasPrefix(f[1], "/debug/pprof/") &&
			!strings.HasPrefix(f[1], "/prometheus") && !strings.HasPrefix(f[1], "/v3/") && !strings.HasPrefix(f[1], "/actuator/health/") {
			list = append(list, f[0]+" "+f[1])
		}
	}
	if len(list) == 0 {
		t.Fatal("there are no routes")
	}
	return list
}

// parameter is an endpoint's parameter in docs/api/openapi.yaml.
type parameter struct {
	Ref      string `yaml:"$ref"`
	Name     string
	Required bool
	Schema   struct{ Type any }
}

// operation is an endpoint, as docs/api/openapi.yaml describes it.
type operation struct {
	Tags       []string
	Parameters []parameter
}

// readOperations returns the OpenAPI operation of each route, with references resolved.
func readOperations(t *testing.T) map[string]operation {
	t.Helper()
	b, err := os.ReadFile("../../docs/api/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var doc struct {
		Paths      map[string]map[string]operation
		Components struct{ Parameters map[string]parameter }
	}
	if err := yaml.Unmarshal(b, &doc); err != nil {
		t.Fatal(err)
	}
	out := map[string]operation{}
	for path, methods := range doc.Paths {
		for method, op := range methods {
			for i, p := range op.Parameters {
				if name, ok := strings.CutPrefix(p.Ref, "#/components/parameters/"); ok {
					op.Parameters[i] = doc.Components.Parameters[name]
				}
				if op.Parameters[i].Name == "" {
					t.Fatalf("%s %s has a parameter without a name", method, path)
				}
			}
			out[strings.ToUpper(method)+" "+path] = op
		}
	}
	return out
}
