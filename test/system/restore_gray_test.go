//go:build ci || full

package system

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nactor/internal/backup"
	"nactor/test/harness/proctest"
)

// After a restore, a gray release is outdated if and only if it was before the backup.
func TestRestoreKeepsGrayReleasesOutdatedOrNot(t *testing.T) {
	t.Parallel()
	const count = 8 // of configs; the restore writes them concurrently
	from := proctest.Start(t, t.TempDir()).Addr
	publish := func(server, form string) {
		for i := range count {
			postForm(t, server, "/v1/cs/configs", fmt.Sprintf("group=G&dataId=c%d&%s", i, form))
		}
		last := time.Now().UnixMilli()
		proctest.Eventually(t, proctest.Timeout, "the clock moves on", func() bool { return time.Now().UnixMilli() > last })
	}
	check := func(server, when string) {
		t.Helper()
		for i := range count {
			list := cliFor(t, server)("", fmt.Sprintf("config gray list c%d -g G --json", i), 0)
			if fresh, stale, _ := strings.Cut(list, `"tag":"stale"`); strings.Contains(fresh, "outdated") || !strings.Contains(stale, "outdated") {
				t.Errorf("%s: %s", when, list)
			}
		}
	}
	for _, form := range []string{"content=1", "content=2&tag=stale", "content=3", "content=4&tag=fresh"} {
		publish(from, form)
	}
	check(from, "before the backup")
	file := filepath.Join(t.TempDir(), "backup.gz")
	cliFor(t, from)("", "backup "+file, 0)

	for when, args := range map[string]string{"without history": file + " --only configurations", "from 0.3.0": withoutOutdated(t, file)} {
		to := proctest.Start(t, t.TempDir()).Addr
		cliFor(t, to)("", "restore "+args, 0)
		check(to, when)
		cliFor(t, to)("", "restore "+args, 0, "Nothing to do")
	}
	publish(from, "content=5")
	cliFor(t, from)("", "restore --overwrite "+file, 0)
	check(from, "over a later version")
}

// withoutOutdated returns a copy of a backup as 0.3.0 writes it.
func withoutOutdated(t *testing.T, file string) string {
	in, err := os.Open(file)
	noError(t, err)
	defer in.Close()
	out, err := os.Create(file + ".old")
	noError(t, err)
	defer out.Close()
	w, err := backup.NewWriter(out, "old", time.Now())
	noError(t, err)
	for o, err := range backup.Read(in) {
		noError(t, err)
		if o.Config != nil {
			o.Config.Outdated = nil
		}
		noError(t, w.Add(o))
	}
	noError(t, w.Close())
	return out.Name()
}
