//go:build ci || full

package system

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/backup"
	"nactor/test/harness/proctest"
	"nactor/test/harness/replaytest"
)

// fill creates one object of every kind that is migrated, on Nacos or Nactor. token is an
// administrator's, if one is needed.
func fill(c *client, token string) {
	send := func(method, path string, v url.Values) {
		c.t.Helper()
		if token != "" {
			v.Set("accessToken", token)
		}
		c.must(method, "/nacos/v1/"+path, v)
	}
	form := func(list ...string) url.Values {
		v := url.Values{}
		for i := 0; i < len(list); i += 2 {
			v.Set(list[i], list[i+1])
		}
		return v
	}
	send(http.MethodPost, "console/namespaces", form("customNamespaceId", "dev", "namespaceName", "Development", "namespaceDesc", "of the team"))
	send(http.MethodPost, "auth/users", form("username", "ann", "password", "correct horse"))
	send(http.MethodPost, "auth/roles", form("username", "ann", "role", "devs"))
	send(http.MethodPost, "auth/permissions", form("role", "devs", "resource", "dev:*:*", "action", "rw"))
	send(http.MethodPut, "ns/operator/switches", form("entry", "clientBeatInterval", "value", "6000"))
	send(http.MethodPost, "cs/configs", form("dataId", "app.properties", "group", "G", "type", "properties", "content", "a=ü\n\tb", "desc", "the app", "config_tags", "t1,t2", "appName", "shop"))
	send(http.MethodPost, "cs/configs", form("dataId", "app.json", "group", "G", "tenant", "dev", "type", "json", "content", "[1]"))
	send(http.MethodPost, "cs/configs", form("dataId", "app.json", "group", "G", "tenant", "dev", "type", "json", "content", "[2]", "tag", "blue"))
	send(http.MethodPost, "ns/service", form("serviceName", "shop@@orders", "protectThreshold", "0.5", "metadata", `{"owner":"ann"}`))
	for i := range 3 {
		send(http.MethodPost, "ns/instance", instance("shop@@orders", i, "ephemeral", "false", "clusterName", "c1", "weight", "0.5", "metadata", "rack=1"))
	}
	send(http.MethodPut, "ns/cluster", form("serviceName", "shop@@orders", "clusterName", "c1", "checkPort", "9090", "useInstancePort4Check", "false", "healthChecker", `{"type":"NONE"}`))
	send(http.MethodPost, "ns/instance", instance("walkin", 1))
}

// dump returns a server's objects of some kinds, one per line, without password hashes and instance
// health, which change.
func dump(t *testing.T, addr string, kinds ...backup.Kind) string {
	t.Helper()
	var out strings.Builder
	for _, kind := range kinds {
		a, err := proctest.Send(addr, "", http.MethodGet, "/nacos/v1/core/ops/contents?kind="+string(kind), "")
		if err := proctest.OK(a, err); err != nil {
			t.Fatal(err)
		}
		var resp struct{ Data []*backup.Object }
		if err := json.Unmarshal([]byte(a.Body), &resp); err != nil {
			t.Fatal(err)
		}
		for _, o := range resp.Data {
			switch {
			case o.User != nil:
				o.User.Hash, o.User.Binding = "", auth.Binding{} // only an import copies that
			case o.Service != nil && !o.Service.Persistent():
				continue
			case o.Service != nil:
				for i := range o.Service.Instances {
					o.Service.Instances[i].Healthy = false
				}
			}
			line, err := json.Marshal(o)
			if err != nil {
				t.Fatal(err)
			}
			out.Write(append(line, '\n'))
		}
	}
	return out.String()
}

// runCLI runs the binary with its own configuration and checks the exit code.
func runCLI(t *testing.T, code int, input string, args ...string) string {
	t.Helper()
	cmd := exec.Command(proctest.Binary(t), args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil || cmd.ProcessState.ExitCode() != code {
		t.Fatalf("nactor %v: %v, want exit code %d\n%s", args, err, code, out)
	}
	return string(out)
}

// A backup is taken under concurrent writes. Then the server is lost, and the backup restores
// everything on a new one.
func TestBackupWipeRestore(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	source := proctest.Start(t, t.TempDir())
	c := newClient(t, source.Addr)
	fill(c, "")
	file := filepath.Join(t.TempDir(), "backup.gz")

	stop, writers := make(chan struct{}), sync.WaitGroup{}
	for w := range 4 {
		writers.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				n := strconv.Itoa(i)
				if code, body, err := c.do(http.MethodPost, "/nacos/v1/cs/configs", url.Values{"dataId": {fmt.Sprint("busy", w)}, "group": {"G"}, "content": {n}, "desc": {n}}); err != nil || code != 200 {
					t.Errorf("publish: %d %s %v", code, body, err)
					return
				}
			}
		})
	}
	for range 10 {
		runCLI(t, 0, "", "backup", file, "--server", source.Addr)
		checkBackup(t, file)
	}
	close(stop)
	writers.Wait()

	runCLI(t, 0, "", "backup", file, "--server", source.Addr)
	want := dump(t, source.Addr, backup.BackupKinds...)
	source.Kill()
	target := proctest.Start(t, t.TempDir())
	if out := runCLI(t, 0, "", "restore", file, "--server", target.Addr); !strings.Contains(out, "Done") {
		t.Error(out)
	}
	if got := dump(t, target.Addr, backup.BackupKinds...); got != want {
		t.Errorf("restored\n%s\nwant\n%s", got, want)
	}
	if out := runCLI(t, 0, "", "restore", file, "--server", target.Addr, "--overwrite"); !strings.Contains(out, "Nothing to do") {
		t.Error(out)
	}
	if audit := target.Log("audit.log"); !strings.Contains(audit, "users ann") || strings.Contains(audit, "$2a$") || strings.Contains(audit, "a=ü") {
		t.Errorf("the audit log must list what was written, without password hashes or config content:\n%.2000s", audit)
	}
	// The user's password still works.
	newClient(t, target.Addr).must(http.MethodPost, "/nacos/v1/auth/users/login", url.Values{"username": {"ann"}, "password": {"correct horse"}})
}

// checkBackup checks that each config in the backup is a consistent snapshot.
func checkBackup(t *testing.T, file string) {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for o, err := range backup.Read(f) {
		if err != nil {
			t.Fatal(err)
		}
		if c := o.Config; c != nil && strings.HasPrefix(c.DataID, "busy") && c.Content != c.Desc {
			t.Errorf("%s has content %s and description %s", c.DataID, c.Content, c.Desc)
		}
	}
}

// An import resumes after it is killed, and survives a kill of the target server.
func TestImportResumes(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	const all = 2000
	old, target := proctest.Start(t, t.TempDir()), proctest.Start(t, t.TempDir())
	var b bytes.Buffer
	w, err := backup.NewWriter(&b, "a test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for i := range all {
		if err := w.Add(&backup.Object{Config: &backup.Config{Group: "G", DataID: fmt.Sprint("c", i), Content: strings.Repeat("x", 1000)}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "many.gz")
	if err := os.WriteFile(file, b.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	runCLI(t, 0, "", "restore", file, "--server", old.Addr)

	count := func() int {
		var page struct{ TotalCount int }
		a, err := proctest.Send(target.Addr, "", http.MethodGet, "/nacos/v1/cs/configs?search=blur&dataId=&group=&pageNo=1&pageSize=1", "")
		if err != nil || json.Unmarshal([]byte(a.Body), &page) != nil {
			return 0
		}
		return page.TotalCount
	}
	args := []string{"import", "--from", old.Addr, "--server", target.Addr}
	startImport := func(more int) *exec.Cmd {
		before := count()
		cmd := exec.Command(proctest.Binary(t), args...)
		cmd.Stdout, cmd.Stderr = &bytes.Buffer{}, &bytes.Buffer{}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		proctest.Eventually(t, proctest.Timeout, "some configs are imported", func() bool { return count() >= min(before+more, all) })
		return cmd
	}
	first := startImport(50)
	if err := first.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = first.Wait() // killed
	t.Logf("killed after %d of %d", count(), all)

	second := startImport(200) // more than the first may have left in flight
	t.Logf("the server is killed after %d of %d", count(), all)
	target.Kill()
	target = target.Restart()
	if err := second.Wait(); err != nil {
		t.Errorf("the import did not survive a restart: %v\n%v%v", err, second.Stdout, second.Stderr)
	}
	if n := count(); n != all {
		t.Errorf("%d of %d configs were imported", n, all)
	}
	if out := runCLI(t, 0, "", args...); !strings.Contains(out, "Nothing to do") {
		t.Error(out)
	}
}

// Everything is imported from real Nacos servers that require authentication.
func TestImportFromNacos(t *testing.T) {
	for _, release := range []string{"NACOS_1X_HOME", "NACOS_20_HOME"} {
		t.Run(release, func(t *testing.T) {
			t.Setenv("XDG_CONFIG_HOME", t.TempDir())
			old := startNacos(t, release)
			target := proctest.Start(t, t.TempDir())
			if out := runCLI(t, 1, "", "import", "--from", old, "--server", target.Addr); !strings.Contains(out, "nactor login --server "+old) {
				t.Error(out)
			}
			runCLI(t, 0, "nacos\n", "login", "--server", old)
			nacos := newClient(t, old)
			fill(nacos, nacos.login("nacos", "nacos"))
			reference := proctest.Start(t, t.TempDir())
			fill(newClient(t, reference.Addr), "")

			// Nacos's default administrator is rejected because of its password.
			out := runCLI(t, 6, "", "import", "--from", old, "--server", target.Addr)
			if !strings.Contains(out, "the password is the same as the user name") || !strings.Contains(out, "1 ephemeral instances") {
				t.Error(out)
			}
			if got, want := dump(t, target.Addr, backup.Kinds...), dump(t, reference.Addr, backup.Kinds...); got != want {
				t.Errorf("imported\n%s\nwant\n%s", got, want)
			}
			newClient(t, target.Addr).must(http.MethodPost, "/nacos/v1/auth/users/login", url.Values{"username": {"ann"}, "password": {"correct horse"}})
			if out := runCLI(t, 6, "", "import", "--from", old, "--server", target.Addr); !strings.Contains(out, "Nothing to do") {
				t.Error(out)
			}
		})
	}
}

// Import works against recorded responses of several real Nacos versions.
func TestImportFromRecordings(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	for _, version := range []string{"2.5.1", "3.0.3"} {
		old := replaytest.Serve(t, "../../internal/nacosclient/testdata/nacos-"+version+".json")
		target := proctest.Start(t, t.TempDir())
		args := []string{"import", "--from", old, "--server", target.Addr}
		if out := runCLI(t, 6, "", args...); !strings.Contains(out, "Done: ") { // each has something that cannot be imported
			t.Errorf("%s: %s", version, out)
		}
		if out := runCLI(t, 6, "", args...); !strings.Contains(out, "Nothing to do") {
			t.Errorf("%s, second run: %s", version, out)
		}
	}
}

// startNacos starts a standalone Java node with authentication, from the release that an
// environment variable names, and returns its address.
func startNacos(t *testing.T, release string) string {
	t.Helper()
	from := os.Getenv(release)
	if from == "" {
		t.Skipf("needs a real Nacos: set %s to an unpacked release", release)
	}
	home, port := t.TempDir(), strconv.Itoa(proctest.FreePort(t))
	if err := os.CopyFS(filepath.Join(home, "conf"), os.DirFS(filepath.Join(from, "conf"))); err != nil {
		t.Fatal(err)
	}
	out, err := os.Create(filepath.Join(home, "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd := exec.Command("java", "-Xms256m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dnacos.standalone=true", "-Dnacos.home="+home, "-Dnacos.member.list=",
		"--add-opens=java.base/java.lang=ALL-UNNAMED", "--add-opens=java.base/java.util=ALL-UNNAMED", "-jar", filepath.Join(from, "target/nacos-server.jar"),
		"--spring.config.additional-location=file:"+home+"/conf/", "--logging.config="+home+"/conf/nacos-logback.xml", "--server.port="+port,
		"--nacos.core.auth.enabled=true", "--nacos.core.auth.enable.userAgentAuthWhite=false", "--nacos.core.auth.server.identity.key=k", "--nacos.core.auth.server.identity.value=v",
		"--db.pool.config.connectionTimeout=600000")
	cmd.Dir, cmd.Stdout, cmd.Stderr = home, out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		_ = cmd.Wait() // killed
		if t.Failed() {
			text, _ := os.ReadFile(out.Name())
			t.Logf("end of the output of Nacos:\n%s", text[max(0, len(text)-3000):])
		}
	})
	addr := "127.0.0.1:" + port
	proctest.Eventually(t, 15*time.Minute, "Nacos serves", func() error {
		return proctest.OK(proctest.Send(addr, "", http.MethodGet, "/nacos/v1/console/health/readiness", ""))
	})
	return addr
}
