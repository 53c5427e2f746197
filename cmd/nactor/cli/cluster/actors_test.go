package cluster

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nactor/cmd/nactor/exit"
)

func TestActors(t *testing.T) {
	var requested string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/nacos/") { // after a 404, the client looks for the API at the root
			http.NotFound(w, r)
			return
		}
		requested = r.URL.String()
		switch r.URL.Query().Get("identity") {
		case "none":
			http.Error(w, "service none has no actor on this node", http.StatusNotFound)
		case "ord":
			http.Error(w, `identity "ord" is not of the form namespace@@group@@service`, http.StatusBadRequest)
		case "":
			if r.URL.Query().Get("sort") == "rate" {
				w.Write([]byte(`{"data":{"sort":"rate","actors":[{"identity":"x","pid":"p","rate":7}],"incomplete":[{"node":"n3"}]}}`))
				return
			}
			w.Write([]byte(listResponse))
		default:
			w.Write([]byte(`{"identity":"x","handled":7}`))
		}
	}))
	defer s.Close()
	addr := strings.TrimPrefix(s.URL, "http://")
	for _, tt := range []struct {
		args, requested, out, errors string
		code                         int
	}{
		{"--kind service --node n1 --name or --page 2 --size 5", "/nacos/v1/core/ops/actors?kind=service&name=or&node=n1&pageNo=2&pageSize=5", "public@@g@@orders", "", 0},
		{"--state active", "/nacos/v1/core/ops/actors?pageNo=1&pageSize=50&state=active", "public@@g@@orders", "", 0},
		{"--json", "/nacos/v1/core/ops/actors?pageNo=1&pageSize=50", "  \"code\": 200,\n", "", 0},
		{"public@@g@@x", "/nacos/v1/core/ops/actors/detail?identity=public%40%40g%40%40x", "handled   7", "", 0},
		{"ord", "/nacos/v1/core/ops/actors?name=ord&pageNo=1&pageSize=50", "public@@g@@orders", "", 0},
		{"--sort rate", "/nacos/v1/core/ops/actors?pageNo=1&pageSize=50&sort=rate", "x         7\n\nincomplete:\nNODE\nn3\n", "", 0},
		{"none", "/nacos/v1/core/ops/actors/detail?identity=none", "", "there is no actor none: see nactor actors", exit.Failure},
	} {
		code, stdout, stderr := runCLI(append([]string{"actors", "--server", addr}, strings.Fields(tt.args)...)...)
		if code != tt.code || requested != tt.requested || !strings.Contains(stdout, tt.out) || !strings.Contains(stderr, tt.errors) {
			t.Errorf("%s: exit %d, requested %s\n%s%s", tt.args, code, requested, stdout, stderr)
		}
	}
	// --server also accepts a URL with the context path.
	if code, _, stderr := runCLI("actors", "--server", s.URL+"/nacos/"); code != 0 {
		t.Error(stderr)
	}
	s.Close()
	if code, _, stderr := runCLI("actors", "--server", addr); code != exit.Failure || !strings.Contains(stderr, "connection refused") {
		t.Error(code, stderr)
	}
}
