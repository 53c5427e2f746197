package http

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// testdata/routes.txt lists every route with its access level, area and traits. It is deliberately
// maintained by hand, so that -update cannot change a permission.
func TestRoutes(t *testing.T) {
	golden, err := os.ReadFile("testdata/routes.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(golden)), "\n")
	got := routeTable(t)
	for i, line := range got {
		if !slices.Contains(want, line) {
			t.Errorf("testdata/routes.txt lacks line %d:\n%s", i+1, line)
		}
	}
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Errorf("testdata/routes.txt has a line that matches no route:\n%s", line)
		}
	}
	if !t.Failed() && !slices.Equal(got, want) {
		t.Errorf("testdata/routes.txt should be in this order:\n%s", strings.Join(got, "\n"))
	}
}

// routeTable returns a line for each route and variant, sorted by path. The methods of a path keep
// their order, which the Allow header shows.
func routeTable(t *testing.T) (lines []string) {
	list := routes()
	slices.SortStableFunc(list, func(a, b route) int { return strings.Compare(a.path, b.path) })
	for _, rt := range list {
		lines = append(lines, routeLine(t, rt.row))
		for _, v := range rt.variants {
			lines = append(lines, routeLine(t, row{rt.method, rt.path + "?" + v.param + "=" + v.value, v.operation}))
		}
	}
	return lines
}

func routeLine(t *testing.T, r row) string {
	line := fmt.Sprintf("%-6s %-48s %-12s %-9s", r.method, r.path, r.access, areaNames[r.area])
	for trait := traits(1); trait != 0; trait <<= 1 {
		if !r.is(trait) {
			continue
		}
		if traitNames[trait] == "" {
			t.Fatalf("traitNames lacks a trait of %s %s", r.method, r.path)
		}
		line += " " + traitNames[trait]
	}
	return strings.TrimSpace(line)
}

var areaNames = [...]string{coreArea: "core", namingArea: "naming", configArea: "config", namespaceArea: "namespace", accountArea: "account"}

var traitNames = map[traits]string{
	contentBody:    "contentBody",
	backupBody:     "backupBody",
	peerBody:       "peerBody",
	audited:        "audited",
	registration:   "registration",
	servedIsolated: "servedIsolated",
	calledByNodes:  "calledByNodes",
	basicAuth:      "basicAuth",
	filtered:       "filtered",
	ungated:        "ungated",
	neverBlocked:   "neverBlocked",
	listsAll:       "listsAll",
	heartbeat:      "heartbeat",
	critical:       "critical",
	clientAPI:      "clientAPI",
	sdkAdmin:       "sdkAdmin",
	sdkConsole:     "sdkConsole",
	configSearch:   "configSearch",
	mirrored:       "mirrored",
	probe:          "probe",
	absentIn142:    "absentIn142",
	unknownToJava:  "unknownToJava",
	exportsMetrics: "exportsMetrics",
	nactorOnly:     "nactorOnly",
}

func TestNoPublicWrites(t *testing.T) {
	for _, rt := range routes() {
		if rt.method != "GET" && rt.access == public && !isLogin(rt) && rt.path != firstAdminPath && rt.path != "/v3/auth/user/admin" {
			t.Errorf("%s %s changes something and is public", rt.method, rt.path)
		}
	}
}

func isLogin(rt route) bool {
	return strings.HasSuffix(rt.path, "/login") || rt.path == "/v1/auth/oidc/token"
}
