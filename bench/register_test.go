package bench

import (
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"nactor/internal/naming"
	"nactor/internal/sys/network"
)

func TestRegisterWithDubboMetadata(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip(errNeedsLinux)
	}
	c := newFakeCluster(t, network.Network{}, "127.0.0.1")
	var byNode [2]int
	registered := map[naming.Metadata]int{}
	c.mu.Lock()
	c.intercept = func(node int, _ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/instance") {
			metadata, err := naming.ParseMetadata(r.FormValue("metadata"))
			if err != nil || metadata.Len() != 21 {
				t.Errorf("metadata %v: %v", metadata, err)
			}
			byNode[node]++
			registered[metadata]++
		}
		return false
	}
	c.mu.Unlock()
	cmd := Command()
	cmd.SetOut(io.Discard)
	cmd.SetArgs([]string{"register", "--dubbo", "--instances", "20", "--connections", "2", "--server", strings.Join(c.addrs, ",")})
	if err := cmd.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	if left := c.left(); len(left) > 0 {
		t.Errorf("left %v", left)
	}
	if byNode != [2]int{20, 20} || len(registered) != 20 { // each instance is registered twice
		t.Errorf("%v registrations by node, with %d sets of metadata", byNode, len(registered))
	}
}
