//go:build ci || full

package system

import (
	"bufio"
	"crypto/md5"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"nactor/cmd/nactor/cli/clitest"
	"nactor/test/harness/proctest"
)

// cliFor returns a function that runs a command line against a server. It checks the exit code, and
// that the output has all of want.
func cliFor(t *testing.T, server string) func(input, line string, code int, want ...string) string {
	return func(input, line string, code int, want ...string) string {
		t.Helper()
		out := runCLI(t, code, input, append(strings.Fields(line), "--server", server)...)
		for _, part := range want {
			if !strings.Contains(out, part) {
				t.Errorf("nactor %s lacks %q:\n%s", line, part, out)
			}
		}
		return out
	}
}

func md5Of(s string) string { return fmt.Sprintf("%x", md5.Sum([]byte(s))) }

// An incident: find a bad change to a long YAML, and roll it back.
func TestConfigCommands(t *testing.T) {
	t.Parallel()
	s := proctest.Start(t, t.TempDir())
	run := cliFor(t, s.Addr)
	good := ""
	for i := range 300 {
		good += fmt.Sprintf("key%d: %d\n", i, i)
	}
	bad := strings.Replace(good, "key150: 150", "key150: 0", 1)
	file := filepath.Join(t.TempDir(), "orders.yaml")
	if err := os.WriteFile(file, []byte("\ufeff"+good), 0o644); err != nil {
		t.Fatal(err)
	}
	run("", "config get orders.yaml", 7)
	run("", "config put orders.yaml "+file+" --cas none", 0, md5Of(good))
	run(bad, "config put orders.yaml --cas none", 8)
	run("a: 1\nb: 2: 3\n", "config put orders.yaml", 1, "invalid yaml at line 2")
	run("caf\xe9", "config put orders.yaml", 1, "UTF-8")
	run(bad, "config diff orders.yaml --file -", 0, "+key150: 0\n")
	run(bad, "config put orders.yaml --cas "+md5Of(good), 0)
	run("", "config list ord*", 0, "orders.yaml  DEFAULT_GROUP  yaml  "+md5Of(bad))

	var history []struct {
		ID, Change               string
		LinesAdded, LinesRemoved int
	}
	if err := json.Unmarshal([]byte(run("", "config history orders.yaml --json", 0)), &history); err != nil || len(history) != 2 {
		t.Fatalf("%+v, %v", history, err)
	}
	if c := history[0]; c.Change != "updated" || c.LinesAdded != 1 || c.LinesRemoved != 1 || history[1].LinesAdded != 300 {
		t.Errorf("%+v", history)
	}
	id := history[0].ID
	run("", "config diff orders.yaml", 0, "-key150: 150\n+key150: 0\n")
	run(bad+"fix: 1\n", "config put orders.yaml", 0)
	run("", "config diff orders.yaml "+history[1].ID+" "+id, 0, "+key150: 0\n")
	run("", "config rollback orders.yaml "+id, 8, "changed again")
	run("", "config rollback orders.yaml "+history[1].ID, 1, "config delete")
	run("", "config rollback orders.yaml 1", 7)
	run("", "config rollback orders.yaml --force "+id, 0)

	run(bad, "config put orders.yaml -n staging --allow-unknown-namespace", 0)
	run("", "config diff orders.yaml --to-namespace staging", 0, "+++ staging/", "+key150: 0\n")
	run("", "config delete orders.yaml --cas "+md5Of(bad), 8)
	run("", "config delete orders.yaml --cas "+md5Of(good), 0)
	run("", "config rollback orders.yaml", 0)
	if got := run("", "config get orders.yaml", 0); got != good {
		t.Errorf("the restored content is %.100q", got)
	}
	proctest.Eventually(t, proctest.Timeout, "completion of data IDs", func() bool { // it gives up on a slow server
		return strings.HasPrefix(runCLI(t, 0, "", "__complete", "config", "get", "--server", s.Addr, ""), "orders.yaml\n")
	})

	archive := filepath.Join(t.TempDir(), "backup.gz")
	run("", "backup --json "+archive, 0, `"complete":true`, `"configurations":2`)
	run("", "restore --json "+archive, 0, `"complete":true`, `"unchanged":2`)

	// A deleted config fails --cas, and comes back with its type.
	run("{}", "config put rules -n staging --type json", 0)
	run("", "config delete rules -n staging", 0)
	run("{}", "config put rules -n staging --cas "+md5Of("{}"), 8, "does not exist")
	run("", "config rollback rules -n staging --json", 0, `"type":"json"`)

	resp, err := http.PostForm("http://"+s.Addr+"/nacos/v1/cs/configs", url.Values{"dataId": {"cipher-db"}, "group": {"G"}, "content": {"sealed"}, "encryptedDataKey": {"key"}})
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	run("sealed", "config put cipher-db -g G", 0)
	run("plain", "config put cipher-db -g G", 1, "is encrypted")
	run("plain", "config put cipher-db -g G --force", 0)
}

func TestServiceCommands(t *testing.T) {
	t.Parallel()
	s := proctest.Start(t, t.TempDir())
	run := cliFor(t, s.Addr)
	run("", "service show orders -g SHOP", 7)
	watch := exec.Command(proctest.Binary(t), "service", "watch", "SHOP@@orders", "--json", "--server", s.Addr)
	stdout, err := watch.StdoutPipe()
	if err == nil {
		err = proctest.StartChild(watch)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = watch.Process.Kill(), watch.Wait() }()
	for _, ip := range []string{"127.0.0.5", "127.0.0.6"} { // without heartbeats, they stay healthy for an hour
		if err := proctest.OK(proctest.Send(s.Addr, "", "POST", "/nacos/v1/ns/instance?serviceName=SHOP@@orders&port=80&weight=3&ip="+ip+
			"&metadata=preserved.heart.beat.timeout%3D3600000,preserved.ip.delete.timeout%3D3600000", "")); err != nil {
			t.Fatal(err)
		}
	}
	run("", "service list --json", 0, `[{"name":"orders","groupName":"SHOP","ipCount":2,"healthyInstanceCount":2}]`)
	if err := proctest.OK(proctest.Send(s.Addr, "", "POST", "/nacos/v1/ns/instance?serviceName=six&port=80&ip=[::1]", "")); err != nil {
		t.Fatal(err)
	}
	run("", "instance offline six 0:0:0:0:0:0:0:1 --force", 0, "[::1]:80 is offline")
	run("", "instance online six [::1]:80", 0, "[::1]:80 is online")
	run("", "instance offline orders 127.0.0.5:80 127.0.0.7 -g SHOP", 7)
	run("", "instance offline orders 127.0.0.5:80 -g SHOP", 0)
	run("", "instance offline orders 127.0.0.6 -g SHOP", 8)
	run("", "service show orders -g SHOP", 0, "127.0.0.5:80  offline  DEFAULT  3", "127.0.0.6:80  healthy")
	lines := bufio.NewScanner(stdout)
	for !strings.Contains(lines.Text(), `"enabled":false`) {
		if !lines.Scan() {
			t.Fatal("watch has ended")
		}
	}
	run("", "instance online orders 127.0.0.5:80 -g SHOP", 0)
	run("", "service show orders -g SHOP", 0, "127.0.0.5:80  healthy")
}

// Nacos's API responds with 500 to most of these.
func TestCommandsExplainMistakes(t *testing.T) {
	t.Parallel()
	s := proctest.Start(t, t.TempDir())
	for _, tt := range []struct {
		input string
		args  []string
		want  string
	}{
		{"", []string{"actors", "public@@G@@none"}, "there is no actor public@@G@@none"},
		{" \n", []string{"config", "put", "a"}, "the content is blank"},
		{"", []string{"config", "get", ""}, "the data ID is blank"},
		{"", []string{"config", "history", "a/b"}, "is not a valid config name"},
		{"x", []string{"config", "put", "a", "-g", " "}, "invalid group"},
		{"", []string{"upgrade", "accept-loss"}, "reports: there is no loss to accept"},
	} {
		out := runCLI(t, 1, tt.input, append(tt.args, "--server", s.Addr)...)
		if !strings.Contains(out, tt.want) || strings.Contains(out, "Internal Server Error") {
			t.Errorf("nactor %q: %s", tt.args, out)
		}
	}
	resp, err := http.Get("http://" + s.Addr + "/nacos/v1/core/ops/actors/detail?identity=public@@G@@none")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusNotFound {
		t.Errorf("an unknown actor: status %d", resp.StatusCode)
	}
}

// postForm sends a form to a path below /nacos, and expects success.
func postForm(t *testing.T, server, path, form string) {
	t.Helper()
	resp, err := http.Post("http://"+server+"/nacos"+path, "application/x-www-form-urlencoded", strings.NewReader(form))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("POST %s %s: status %d", path, form, resp.StatusCode)
	}
}

func TestNamespacesByName(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	s := proctest.Start(t, home)
	run := cliFor(t, s.Addr)
	for id, name := range map[string]string{"p1": "Production", "t1": "Test", "t2": "Test", "x": "p1", "g1": "ghost"} {
		run("", "namespace create "+id+" --name "+name, 0)
	}
	run("a=1", "config put a -n Production", 0, "Published p1/")
	run("a=2", "config put a -n p1", 0, "Published p1/")
	run("a=1", "config put a -n Test", 1, "several namespaces", `"t1"`, `"t2"`)
	run("a=1", "config put a -n prod", 7, `"p1" (named "Production")`, "--allow-unknown-namespace")
	run("a=1", "config put a -n new --allow-unknown-namespace", 0)
	run("", "config diff a -n new --to-namespace Production", 0, "+++ p1/")
	run("", "config delete a -n new", 0)
	run("", "config rollback a -n new", 0)

	// A namespace that was never created, but has a service.
	postForm(t, s.Addr, "/v1/ns/instance", "namespaceId=ghost&serviceName=s&ip=127.0.0.1&port=1")
	run("a=1", "config put a -n ghost", 0, "Published ghost/", `and not "g1"`)

	postForm(t, s.Addr, "/v1/ns/instance", "namespaceId=p1&serviceName=s&ip=127.0.0.1&port=1")
	run("", "actors Production@@DEFAULT_GROUP@@s", 0, "p1@@DEFAULT_GROUP@@s")
	run("", "user create app --password secret --grant prod:*:*=r", 7)
	run("", "user create app --password secret --grant Production:*:*=r", 0)
	resp, err := http.Get("http://" + s.Addr + "/nacos/v1/auth/permissions?pageNo=1&pageSize=9")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var permissions struct{ PageItems []struct{ Resource string } }
	err = json.NewDecoder(resp.Body).Decode(&permissions)
	if got := fmt.Sprint(permissions.PageItems); got != "[{p1:*:*}]" {
		t.Errorf("the permissions are %s (%v)", got, err)
	}

	run("", "user list --json", 0, `[{"username":"app","roles":["`)
	run("", "search S --json", 0, `[{"kind":"service","namespace":"ghost","group":"DEFAULT_GROUP","name":"s"},`)
	run("", "search A --limit 1", 0, "config", "there are more")
	run("", "namespace create p1", 8)
	run("", "namespace create public", 8)
	run("", "namespace delete Production", 8, "services: 1, configs: 1")
	run("", "namespace delete t2", 0)
	run("", "namespace delete t2", 7)
	if out := runCLI(t, 0, "", "namespace", "list", "--home", home); !strings.Contains(clitest.Squeeze(out), "p1 Production 1 1 -\nt1 Test 0 0 -\nx p1 0 0 -\nghost - 1 1 -\n") {
		t.Errorf("the namespaces are:\n%s", out)
	}

	remote := proctest.Start(t, t.TempDir())
	postForm(t, remote.Addr, "/v1/console/namespaces", "customNamespaceId=r1&namespaceName=Remote")
	postForm(t, remote.Addr, "/v1/cs/configs", "tenant=r1&group=G&dataId=far&content=x")
	run("", "bridge start --preview --namespaces Remote --to "+remote.Addr, 0, "r1/G/far")
	run("", "bridge start --preview --namespaces remote --to "+remote.Addr, 7, `"r1"`, `"p1"`)
}

// A rollback restores the attributes too, and gray content only for the clients that had it.
func TestRollbackRestoresAll(t *testing.T) {
	t.Parallel()
	s := proctest.Start(t, t.TempDir())
	run := cliFor(t, s.Addr)
	const config = "dataId=a&group=DEFAULT_GROUP&"
	publish := func(form string) { postForm(t, s.Addr, "/v1/cs/configs", config+form) }
	expect := func(path string, parts ...string) {
		t.Helper()
		got, err := proctest.Send(s.Addr, "", http.MethodGet, "/nacos/v1/cs/"+path+"&"+config, "")
		for _, part := range parts {
			if err != nil || !strings.Contains(got.Body, part) {
				t.Fatalf("%s lacks %s: %s, %v", path, part, got.Body, err)
			}
		}
	}
	newestID := func() string {
		var list []struct{ ID string }
		if err := json.Unmarshal([]byte(run("", "config history a --json", 0)), &list); err != nil {
			t.Fatal(err)
		}
		return list[0].ID
	}
	first := []string{`"content":"one"`, `"type":"yaml"`, `"desc":"first"`, `"configTags":null`, `"appName":"shop"`}
	publish("content=one&type=yaml&desc=first&appName=shop")
	publish("content=two&type=text&desc=second&appName=other&config_tags=x")
	publish("content=blue1&tag=blue")
	publish("content=blue2&tag=blue")
	grayUpdate := newestID()
	run("", "config history a", 0, "gray tag_blue updated")
	run("", "config diff a "+grayUpdate, 0, "-blue1", "+blue2")

	run("", "config rollback a", 0)
	run("", "config rollback a "+grayUpdate, 0, "gray release tag_blue")
	expect("configs?tag=blue", "blue1")
	expect("configs?show=all", first...)
	expect("history?search=accurate&pageSize=100", `"totalCount":6`)

	run("", "config delete a", 0)
	run("", "config rollback a", 0)
	expect("configs?show=all", first...)
	expect("configs/releases?", `"data":[]`)
}
