package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
)

func TestJavaMemberIsProbedAtItsContextPath(t *testing.T) {
	for _, tt := range []struct {
		prefix string
		first  member
	}{{"", member{}}, {"/reg", member{apiPath: "/reg"}}, {"/reg", member{apiPath: "/nacos", serverState: serverState{ContextPath: "/reg"}}}} {
		java := httptest.NewServer(http.StripPrefix(tt.prefix+"/v1/", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, `{"version":"1.4.8"}`)
		})))
		defer java.Close()
		tt.first.nodes = []admin.Member{{Address: java.Listener.Addr().String(), State: "UP"}}
		if got := fmt.Sprint(checkNodes(t.Context(), tt.first, nacosclient.Options{})); strings.Contains(got, "not ready") {
			t.Errorf("at %q: got %s, want a ready member", tt.prefix, got)
		}
	}
}

// A node that listens on all interfaces also responds at the address that its machine had before.
func TestDownMemberHasNoClock(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"default_password":"false","code":200,"data":[{"address":%q,"state":"DOWN"}]}`, r.Host)
	}))
	defer other.Close()
	down := probe(t.Context(), other.Listener.Addr().String(), nacosclient.Options{})
	down.listed = true
	down.state = "DOWN"
	if got := fmt.Sprint(runChecks(append(healthy(2), down))); strings.Contains(got, "ahead of") || !strings.Contains(got, "is DOWN") {
		t.Errorf("got %s, want a member that is down, and no clock skew", got)
	}
}
