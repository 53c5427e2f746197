//go:build ci || full

package update

import (
	"bytes"
	_ "embed"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"nactor/test/harness/proctest"
)

var (
	rounds = flag.Int("rounds", 1, "number of upgrades and rollbacks of each cluster")
	pause  = flag.Duration("pause", 0, "how long each node runs before the next one is upgraded")
)

func TestMain(m *testing.M) { os.Exit(proctest.Run(m)) }

//go:embed last-release.txt
var lastRelease string

// lastReleaseBinary builds the last release from the git history and returns the binary's path.
func lastReleaseBinary(t *testing.T) string {
	t.Helper()
	bin, err := buildOld()
	proctest.Require(t, err)
	return bin
}

var buildOld = sync.OnceValues(func() (string, error) {
	dir, err := proctest.BuildDir()
	if err != nil {
		return "", err
	}
	commit, source, bin := strings.TrimSpace(lastRelease), filepath.Join(dir, "last-release"), filepath.Join(dir, "nactor-last-release")
	if err := os.Mkdir(source, 0o755); err != nil {
		return "", err
	}
	// The checkout may belong to another account (containers).
	archive := exec.Command("git", "-c", "safe.directory=*", "archive", "--format=tar", "-o", source+".tar", commit)
	archive.Dir = "../.." // archive the whole repository
	if out, err := archive.CombinedOutput(); err != nil {
		return "", fmt.Errorf("the last release, commit %s, is not in the history: clone the repository without --depth: %w: %s", commit, err, bytes.TrimSpace(out))
	}
	if out, err := exec.Command("tar", "-xf", source+".tar", "-C", source).CombinedOutput(); err != nil {
		return "", fmt.Errorf("unpack the last release: %w: %s", err, out)
	}
	build := exec.Command("go", "build", "-o", bin, "./cmd/nactor")
	build.Dir = source
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the last release: %w: %s", err, out)
	}
	return bin, nil
})

// futureBinary builds the current code so that it supports only future versions of the peer
// protocol.
func futureBinary(t *testing.T) string {
	t.Helper()
	dir, err := proctest.BuildDir()
	if err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(dir, "nactor-later")
	out, err := exec.Command("go", "build", "-ldflags", "-X nactor/cluster/protocol.spoken=1001-1002", "-o", bin, "nactor/cmd/nactor").CombinedOutput()
	if err != nil {
		t.Fatalf("build a later release: %v: %s", err, out)
	}
	return bin
}
