package migrate

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nactor/cmd/nactor/exit"
)

func TestRepairReplicasOnlyWhereNeeded(t *testing.T) {
	for _, c := range []struct {
		version, mode string
		code          int
		output        string
	}{
		{"2.3.0", "cluster", exit.OK, "needs no repair"},
		{"2.2.3", "standalone", exit.OK, "needs no repair"},
		{"2.2.3", "cluster", exit.Failure, "no members"},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/nacos/v1/console/server/state" {
				http.Error(w, "no members", http.StatusInternalServerError)
				return
			}
			fmt.Fprintf(w, `{"version":%q,"startup_mode":%q}`, c.version, c.mode)
		}))
		defer s.Close()
		if code, stdout, stderr := runCLI("upgrade", "repair-replicas", s.URL); code != c.code || !strings.Contains(stdout+stderr, c.output) {
			t.Errorf("%s %s: exit %d, %s%s", c.version, c.mode, code, stdout, stderr)
		}
	}
}
