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
