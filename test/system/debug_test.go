//go:build ci || full

package system

import (
	"archive/zip"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nactor/internal/auth/firstadmin"
	"nactor/test/harness/proctest"
)

// debugArchive runs nactor debug, and returns the files by their base names.
func debugArchive(t *testing.T, args ...string) map[string]string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "a.zip")
	runCLI(t, 0, "", append([]string{"debug", "--cpu", "1s", "-o", path}, args...)...)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Fatal(info, err)
	}
	z, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	files := map[string]string{}
	for _, f := range z.File {
		content, err := fs.ReadFile(z, f.Name)
		if err != nil {
			t.Fatal(err)
		}
		files[filepath.Base(f.Name)] += string(content)
	}
	return files
}

func TestDebugArchive(t *testing.T) {
	t.Parallel()
	s := proctest.Start(t, t.TempDir(), "--set", "nactor.webhook.url=http://127.0.0.1:1/s3cret", "--set", "nactor.webhook.kinds=node")
	check := func(files map[string]string, want ...string) {
		t.Helper()
		for _, name := range want {
			if files[name] == "" {
				t.Errorf("no %s; missing: %s", name, files["missing.txt"])
			}
		}
		for name, content := range files {
			if strings.Contains(content, "s3cret") {
				t.Errorf("%s has the secret", name)
			}
		}
	}
	files := debugArchive(t, "--server", s.Addr)
	check(files, "doctor.txt", "members.json", "events.json", "settings.txt",
		"metrics.txt", "nacos.log", "cpu.pprof", "heap.pprof", "goroutine.txt")
	if files["missing.txt"] != "" {
		t.Error(files["missing.txt"])
	}
	if err := proctest.OK(proctest.Send(s.Addr, "", "GET", "/debug/pprof/heap", "")); err != nil {
		t.Error("outside the context path:", err)
	}
	s.Stop(proctest.Timeout)
	check(debugArchive(t, "--home", s.Home), "doctor.txt", "nacos.log", "nodes.jsonl", "missing.txt")
}

func TestDebugArchiveLacksTheSetupCode(t *testing.T) {
	t.Parallel()
	key := strings.TrimSpace(runCLI(t, 0, "", "secret"))
	s := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true",
		"--set", "nacos.core.auth.plugin.nacos.token.secret.key="+key)
	proctest.Eventually(t, proctest.Timeout, "the code's file is logged", func() bool { return strings.Contains(s.Log("nacos.log"), firstadmin.CodeFile) })
	code, err := os.ReadFile(filepath.Join(s.Home, "data", firstadmin.CodeFile))
	if err != nil {
		t.Fatal(err)
	}
	files := debugArchive(t, "--home", s.Home)
	for name, content := range files {
		if strings.Contains(content, strings.TrimSpace(string(code))) || strings.Contains(content, key) {
			t.Errorf("%s has a secret", name)
		}
	}
	if !strings.Contains(files["nacos.log"], firstadmin.CodeFile) || !strings.Contains(files["missing.txt"], "nactor login") {
		t.Error(files["nacos.log"], files["missing.txt"])
	}
}
