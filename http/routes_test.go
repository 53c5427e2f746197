package http

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// testdata/routes.txt lists every route with its access level. It is deliberately maintained by
// hand.
func TestRoutes(t *testing.T) {
	var b strings.Builder
	for _, rt := range routes() {
		fmt.Fprintf(&b, "%-7s%-35s %s\n", rt.method, rt.path, rt.access)
	}
	want, err := os.ReadFile("testdata/routes.txt")
	if err != nil {
		t.Fatal(err)
	}
	if got := b.String(); got != string(want) {
		t.Errorf("testdata/routes.txt should be:\n%s", got)
	}
	for _, rt := range routes() {
		if rt.method != "GET" && rt.access == public && !isLogin(rt) && rt.path != firstAdminPath && rt.path != "/v3/auth/user/admin" {
			t.Errorf("%s %s changes something and is public", rt.method, rt.path)
		}
	}
}

func isLogin(rt route) bool {
	return strings.HasSuffix(rt.path, "/login") || rt.path == "/v1/auth/oidc/token"
}
