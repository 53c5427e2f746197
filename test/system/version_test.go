//go:build ci || full

package system

import (
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

func TestMembersShowTheirVersion(t *testing.T) {
	version := strings.Fields(runCLI(t, 0, "", "version"))[1]
	nodes := proctest.StartCluster(t, 2)
	if out := runCLI(t, 0, "", "members", "--server", nodes[0].Addr); strings.Count(out, " "+version+" ") != len(nodes) {
		t.Errorf("want version %s for each node:\n%s", version, out)
	}
}
