//go:build ci || full

package system

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"nactor/internal/backup"
	"nactor/internal/nodestate"
	"nactor/test/harness/proctest"
)

// One set of data goes from a standalone server to a cluster, through the loss of its quorum, to a
// cluster of one, and back to a standalone server.
func TestRecover(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	specs, file := proctest.Cluster(t, 3), filepath.Join(t.TempDir(), "backup.gz")
	home := specs[0].Home
	first := proctest.Start(t, home)
	fill(newClient(t, first.Addr), "")
	want := dump(t, first.Addr, backup.BackupKinds...)
	hasAll := func(servers ...*proctest.Server) {
		t.Helper()
		for _, s := range servers {
			if got := dump(t, s.Addr, backup.BackupKinds...); got != want {
				t.Fatalf("%s has\n%s\nwant\n%s", s.Addr, got, want)
			}
		}
	}
	wantOutput := func(out, text string) {
		t.Helper()
		if !strings.Contains(out, text) {
			t.Errorf("%q is missing in:\n%s", text, out)
		}
	}
	wantOutput(runCLI(t, 4, "", "recover", "--home", home, "--yes"), "stop it first")
	first.Stop(proctest.Timeout)
	wantOutput(runCLI(t, 4, "", "recover", "--home", t.TempDir(), "--yes"), "no data")
	wantOutput(runCLI(t, 2, "yes\n", "recover", "--home", home), "--yes")
	runCLI(t, 0, "", "recover", "--home", home, "--yes")
	old := proctest.StartAll(t, specs)
	hasAll(old...)

	for _, s := range old {
		s.Kill()
	}
	survivor := specs[0].Launch(t)
	proctest.Eventually(t, proctest.Timeout, "the survivor responds", func() error {
		return proctest.OK(proctest.Send(survivor.Addr, "", http.MethodGet, "/nacos/v1/core/ops/contents?kind=users&stale=true", ""))
	})
	wantOutput(runCLI(t, 0, "", "backup", file, "--server", survivor.Addr), "may be stale")
	proctest.Eventually(t, proctest.Timeout, "doctor says how to regain a quorum", func() bool {
		out, _ := nactor(t, "doctor", "--server", survivor.Addr)
		return strings.Contains(out, "→ "+nodestate.QuorumAdvice)
	})
	survivor.Kill()
	wantOutput(runCLI(t, 0, "", "backup", file, "--home", home), "last change is from")
	runCLI(t, 0, "", "recover", "--home", home, "--yes")

	// The old majority comes back first, so it has a leader when it contacts the recovered cluster.
	returned := proctest.StartAll(t, specs[1:])
	newClient(t, returned[0].Addr).must(http.MethodPost, "/nacos/v1/cs/configs", url.Values{"dataId": {"split"}, "group": {"G"}, "content": {"brain"}})
	survivor = proctest.StartAll(t, specs[:1])[0]
	for _, s := range returned {
		if code := s.Wait(proctest.Timeout); code != 4 {
			t.Errorf("an old member exited with code %d", code)
		}
	}
	hasAll(survivor)
	survivor.Kill()
	if code := specs[1].Launch(t).Wait(proctest.Timeout); code != 4 {
		t.Errorf("an old member that was started again exited with code %d", code)
	}

	specs[1].Args, specs[2].Home = append(specs[1].Args, "--replace-node"), t.TempDir()
	nodes := proctest.StartAll(t, specs)
	hasAll(nodes...)

	nodes[2].Stop(proctest.Timeout)
	proctest.Eventually(t, proctest.Timeout, "the third member is removed", func() error {
		return proctest.OK(proctest.Send(nodes[1].Addr, "", http.MethodPost, "/nacos/v1/core/cluster/server/leave", fmt.Sprintf("[%q]", nodes[2].Addr)))
	})
	runCLI(t, 0, "", "members", "remove", nodes[1].Addr, "--yes", "--server", nodes[1].Addr)
	nodes[1].Wait(proctest.Timeout)
	nodes[0].Kill()
	last := proctest.StartAll(t, specs[:1])[0]
	hasAll(last)
	last.Kill()

	runCLI(t, 0, "", "recover", "--home", home, "--standalone", "--yes")
	hasAll(proctest.Start(t, home))
	restored := proctest.Start(t, t.TempDir())
	runCLI(t, 0, "", "restore", file, "--server", restored.Addr)
	hasAll(restored)
}

func TestRecoveredHomesStayApart(t *testing.T) {
	t.Parallel()
	specs := proctest.Cluster(t, 3)
	for i, spec := range specs[:2] {
		s := proctest.Start(t, spec.Home)
		newClient(t, s.Addr).must(http.MethodPost, configs, config("whose", fmt.Sprint("home-", i)))
		s.Kill()
		runCLI(t, 0, "", "recover", "--home", spec.Home, "--yes")
	}
	first := proctest.StartAll(t, specs[:1])[0]
	second := specs[1].Launch(t)
	proctest.Eventually(t, proctest.Timeout, "the second home is unready and says why", func() bool {
		err := proctest.OK(proctest.Send(second.Addr, "", http.MethodGet, configs+"?dataId=whose&group=G", ""))
		return err != nil && strings.Contains(err.Error(), "holds the data of another cluster")
	})
	third := proctest.StartAll(t, specs[2:])[0]

	// A flag that the node has already served with does not choose between the two. A new one does.
	second.Kill()
	specs[1].Args = append(specs[1].Args, "--replace-node")
	used := filepath.Join(specs[1].Home, "data", "replace-node.used")
	if err := os.WriteFile(used, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	second = specs[1].Launch(t)
	proctest.Eventually(t, proctest.Timeout, "the flag is ignored", func() bool {
		return strings.Contains(second.Log("nacos.log"), "--replace-node is ignored")
	})
	wantArchives(t, specs, 0, 0, 0)
	second.Kill()
	if err := os.Remove(used); err != nil {
		t.Fatal(err)
	}
	second = proctest.StartAll(t, specs[1:2])[0]
	wantArchives(t, specs, 0, 1, 0)

	for _, s := range []*proctest.Server{first, second, third} {
		if got := dump(t, s.Addr, backup.BackupKinds...); !strings.Contains(got, "home-0") {
			t.Errorf("%s has %s", s.Addr, got)
		}
	}
}

// checkHistoryMoves restores config history from an embedded store into a server with a database,
// and back.
func checkHistoryMoves(t *testing.T, database *proctest.Server) {
	t.Helper()
	from, file := proctest.Start(t, t.TempDir()), filepath.Join(t.TempDir(), "backup.gz")
	for _, content := range []string{"h1", "h2", "h3"} {
		newClient(t, from.Addr).must(http.MethodPost, configs, config("history", content))
	}
	for _, to := range []*proctest.Server{database, proctest.Start(t, t.TempDir())} {
		runCLI(t, 0, "", "backup", file, "--server", from.Addr, "--only", "configurations,history")
		for range 2 {
			runCLI(t, 0, "", "restore", file, "--server", to.Addr)
		}
		_, history, _ := strings.Cut(dump(t, to.Addr, backup.Histories), `"dataId":"history"`)
		if got := regexp.MustCompile(`"h\d"`).FindAllString(history, -1); strings.Join(got, "") != `"h1""h1""h2"` {
			t.Errorf("the restored history is %s", history)
		}
		from = to
	}
}
