//go:build ci || full

package system

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/bridge"
	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// These tests cover the objects that the bridge merges: configs, namespaces and persistent
// instances. "bridge stop" makes a full sync, so it also shows that something does not happen.

func newBridgeTest(t *testing.T, version string) (*bridgeTest, *proctest.Server) {
	server := proctest.Start(t, t.TempDir())
	return &bridgeTest{t, newClient(t, server.Addr), nacostest.Start(t, version)}, server
}

// params returns the parameters for a local config, with more given as names and values.
func params(dataID string, more ...string) url.Values {
	values := url.Values{"dataId": {dataID}, "group": {"g"}}
	for pair := range slices.Chunk(more, 2) {
		values.Set(pair[0], pair[1])
	}
	return values
}

func (s *bridgeTest) publish(dataID, content string, more ...string) {
	s.Helper()
	s.local.must("POST", "/nacos/v1/cs/configs", params(dataID, append(more, "content", content)...))
}

func (s *bridgeTest) remove(dataID string, more ...string) {
	s.Helper()
	s.local.must("DELETE", "/nacos/v1/cs/configs", params(dataID, more...))
}

type storedConfig struct{ backup.Config }

// gray returns a gray release in the form of [nacostest.Nacos.Gray].
func (c storedConfig) gray() string {
	return strings.TrimSpace(c.Content + " " + strings.Join(c.BetaIPs, ","))
}

// stored returns a local config or gray release in any namespace; it is zero if there is none.
func (s *bridgeTest) stored(dataID, release string) storedConfig {
	s.Helper()
	var page struct{ Data []backup.Object }
	if err := json.Unmarshal([]byte(s.local.must("GET", "/nacos/v1/core/ops/contents", url.Values{"kind": {"configurations"}})), &page); err != nil {
		s.Fatal(err)
	}
	for _, o := range page.Data {
		if o.Config.DataID == dataID && o.Config.GrayRelease == release {
			return storedConfig{*o.Config}
		}
	}
	return storedConfig{}
}

// run runs a command against the local server, and checks its exit code and its output.
func (s *bridgeTest) run(command string, code int, want ...string) string {
	s.Helper()
	out, err := nactor(s.T, append(strings.Fields(command), "--server", s.local.addr)...)
	got := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		got = exit.ExitCode()
	}
	if got != code || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(out, text) }) {
		s.Errorf("%s: want exit code %d and %q, got %d:\n%s", command, code, want, got, out)
	}
	return out
}

func (s *bridgeTest) awaitStatus(want string) {
	s.Helper()
	proctest.Eventually(s, proctest.Timeout, "the status to say "+want, func() error {
		if out, _ := nactor(s.T, "bridge", "status", "--server", s.local.addr); !strings.Contains(out, want) {
			return errors.New(out)
		}
		return nil
	})
}

// awaitDifferences waits until a verification finds exactly these differences, as "name state".
func (s *bridgeTest) awaitDifferences(want ...string) {
	s.Helper()
	proctest.Eventually(s, proctest.Timeout, fmt.Sprintf("the differences %q", want), func() error {
		out, _ := nactor(s.T, "bridge", "verify", "--json", "--server", s.local.addr)
		var resp struct{ Data bridge.Report }
		var got []string
		err := json.Unmarshal([]byte(out), &resp)
		for _, d := range resp.Data.Differences {
			got = append(got, d.Name+" "+d.State)
		}
		if err != nil || !slices.Equal(got, want) {
			return errors.New(out)
		}
		return nil
	})
}

// pause runs change while the bridge cannot read or write the remote's configs and namespaces.
func (s *bridgeTest) pause(change func()) {
	s.Helper()
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		blocked := !strings.Contains(r.URL.Path, "/ns/")
		if blocked {
			http.Error(w, "user not found!", http.StatusForbidden)
		}
		return blocked
	})
	s.awaitStatus("list the namespaces of the remote server") // so no round is in progress
	change()
	s.remote.Intercept(nil)
}

// awaitAgreed waits until both sides are the same, and the bridge has had time to record that.
func (s *bridgeTest) awaitAgreed() {
	s.Helper()
	s.awaitDifferences()
	for _, dataID := range []string{"round1", "round2"} { // each takes a new listing, so a whole round ends
		s.remote.PutConfig(dataID, "1")
		s.awaitConfig(dataID, "1")
	}
}

// Changes on both sides are merged field by field against a baseline that survives a crash. The
// remote's timestamps are hours early, and do not matter.
func TestBridgeMerges(t *testing.T) {
	t.Parallel()
	s, server := newBridgeTest(t, "2.5.1")
	for _, dataID := range []string{"fields", "both", "deleted-there", "deleted-here", "gray", "imported"} {
		s.remote.PutConfig(dataID, "1")
	}
	s.remote.PutGray("gray", "tag_blue", "1", "")
	s.remote.PutNamespace("renamed", nacostest.Namespace{Name: "a", Desc: "a"})
	s.remote.PutNamespace("dropped", nacostest.Namespace{Name: "dropped"})
	s.run("import --only configurations --from "+s.remote.Addr, 6)
	s.remote.EditConfig("imported", func(c *nacostest.Config) { c.Desc = "changed after the import" })
	s.start()
	s.awaitAgreed()
	if got := s.remote.Config("imported").Desc; got != "changed after the import" {
		t.Errorf("the remote description is %q", got)
	}
	s.pause(func() {
		s.publish("fields", "ours", "appName", "our-app", "use", "ours")
		s.remote.EditConfig("fields", func(c *nacostest.Config) { c.Desc, c.Type, c.ConfigTags = "theirs", "yaml", "a,b" })
		s.remote.EditConfig("both", func(c *nacostest.Config) { c.Content, c.Desc = "earlier", "theirs" })
		s.publish("both", "later", "desc", "ours")
		s.remote.RemoveConfig("deleted-there", false)
		s.publish("deleted-there", "ours")
		s.remove("deleted-here")
		s.remote.PutConfig("deleted-here", "theirs")
		s.remote.PutGray("gray", "tag_blue", "theirs", "")
		s.publish("gray", "our gray", "tag", "blue")
		s.remote.PutNamespace("renamed", nacostest.Namespace{Name: "theirs", Desc: "a"})
		s.local.must("PUT", "/nacos/v1/console/namespaces", url.Values{"namespace": {"renamed"}, "namespaceShowName": {"a"}, "namespaceDesc": {"ours"}})
		s.remote.PutNamespace("dropped", nacostest.Namespace{})
		server.Kill()
	})
	server.Restart()
	s.awaitDifferences()
	if c := s.remote.Config("fields"); fmt.Sprintln(c.Content, c.AppName, c.Use, c.Desc, c.Type, c.ConfigTags) != "ours our-app ours theirs yaml a,b\n" {
		t.Errorf("merged: %+v", c)
	}
	if s.remote.Config("both").Content != "earlier" || s.remote.Config("deleted-there") != nil || s.remote.Config("deleted-here").Content != "theirs" || s.remote.Gray("gray", "tag_blue") != "theirs" {
		t.Error("the remote side has lost a conflict")
	}
	if renamed, dropped := s.remote.Namespace("renamed"), s.remote.Namespace("dropped"); renamed != (nacostest.Namespace{Name: "theirs", Desc: "ours"}) || dropped.Name != "" {
		t.Errorf("the namespaces are %v and %v", renamed, dropped)
	}
	out := s.run("bridge status", 0, `g/both: the remote change wins (the local content`, `desc was "ours" here`, "g/deleted-there: the remote", "g/deleted-here: the remote", "g/gray, release tag/blue: the remote")
	if strings.Contains(out, "g/fields") {
		t.Errorf("changes of different fields are a conflict:\n%s", out)
	}
	history := s.local.must("GET", "/nacos/v1/core/ops/contents", url.Values{"kind": {"history"}})
	for _, loser := range []string{`"later"`, `"ours"`, `"our gray"`} {
		if !strings.Contains(history, loser) {
			t.Errorf("the history lacks %s", loser)
		}
	}
}

// What was deleted on one side while no bridge was running is neither made again nor deleted on the
// other side. It is reported, and keeps the bridge from stopping if only the remote has it.
func TestBridgeKeepsEarlierDeletions(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.5.1")
	for _, dataID := range []string{"there", "here", "gray"} {
		s.remote.PutConfig(dataID, "1")
	}
	s.remote.PutGray("gray", "beta", "withdrawn", "127.0.0.7")
	s.remote.PutGray("gray", "tag_blue", "stopped here", "")
	s.remote.PutNamespace("dropped", nacostest.Namespace{Name: "dropped"})
	kept, in := nacostest.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: "kept"}, app(7)
	in.Ephemeral = false
	s.remote.RegisterPersistent(kept, in)
	proctest.Eventually(t, proctest.Timeout, "the instance", func() bool { return s.remote.Listed(kept) != "" })
	s.run("import --only namespaces,configurations,services --from "+s.remote.Addr, 6)
	s.remote.PutNamespace("dropped", nacostest.Namespace{})
	s.remote.DeregisterPersistent(kept, in)
	proctest.Eventually(t, proctest.Timeout, "no instance", func() bool { return s.remote.Listed(kept) == "" })
	s.remote.RemoveConfig("there", false)
	s.remote.PutGray("gray", "beta", "", "")
	s.remove("here")
	s.remove("gray", "tag", "blue")
	writes := s.remote.ConfigWrites()
	s.registerLocal(1)
	s.start()
	want := []string{"config public/g/here: only on the remote server", "config public/g/there: only on this server", "public/g/gray, release beta: only on this server",
		"namespace dropped: only on this server", "kept 127.0.1.7:80: only on this server", "release tag/blue: only on the remote server"}
	s.awaitStatus(want[4])
	s.run("bridge stop", 1, append(want, "keeps running")...)
	if status, _, _ := s.local.do("DELETE", "/nacos/v1/core/ops/bridge", nil); status != http.StatusBadRequest {
		t.Errorf("the API stops the bridge: %d", status)
	}
	if out := s.run("bridge status", 0, want...); strings.Contains(out, "bridge stop") {
		t.Errorf("the status advises stopping:\n%s", out)
	}
	s.run("bridge verify", 6, want...)
	if s.remote.ConfigWrites() != writes || s.stored("here", "").Content != "" || s.remote.Registered(kept, in.IP) {
		t.Error("the bridge has written")
	}
	s.publish("there", "wanted after all")
	s.awaitConfig("there", "wanted after all")
	s.run("bridge stop --force", 0, want[0], "Bridge stopped")
	s.run("bridge verify --to "+s.remote.Addr, 6, want[0])
}

// The status and the last sync do not depend on the sweep, which is slow with many configs. Nor on
// namespaces having been created.
func TestBridgeLastSync(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.0.3")
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		wildcard := r.URL.Query().Get("tenant") == "*"
		if wildcard {
			http.Error(w, "invalid tenant", http.StatusBadRequest)
		}
		return wildcard
	})
	for i := range 200 {
		s.remote.PutConfig(fmt.Sprintf("c%03d", i), "1")
	}
	s.remote.PutConfig("by-service/a", "1")
	revealing := nacostest.Service{Namespace: "by-service", Group: "DEFAULT_GROUP", Name: "s"}
	s.remote.Register("app", revealing, app(2))
	proctest.Eventually(t, proctest.Timeout, "the service", func() bool { return s.remote.Listed(revealing) != "" })
	s.remote.PutConfig("public/spelled", "1")
	s.remote.PutConfig("unseen/b", "1")
	s.start()
	s.awaitDifferences()
	s.run("bridge verify", 0, "Compared 202 configs", "namespaces that were never created")
	s.run("bridge verify --namespace unseen", 6, "unseen/g/b: only on the remote server")
	s.remote.Register("app", revealing)
	s.registerLocal(1)
	s.awaitStatus("Run nactor bridge stop")

	s.remote.PutGray("c199", "beta", "canary", "127.0.0.7")
	if out := s.run("bridge status", 0); strings.Contains(out, "Run nactor bridge stop") && s.stored("c199", "beta").Content == "" {
		t.Errorf("the status advises stopping:\n%s", out)
	}
	s.remote.EditConfig("c198", func(c *nacostest.Config) { c.Desc = "late" })
	s.run("bridge stop --namespace unseen", 0, "Bridge stopped")
	if s.stored("c199", "beta").Content != "canary" || s.stored("c198", "").Desc != "late" || s.stored("b", "").Namespace != "unseen" {
		t.Error("something was left behind")
	}

	s.start()
	s.remote.Stop()
	s.run("bridge stop", 0, "were not compared", "Bridge stopped")
}

// Only Nacos's own word for it means that something is gone, and only reading it back means that a
// write has worked.
func TestBridgeDistrustsResponses(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.5.1")
	s.remote.PutConfig("a", "1")
	s.remote.PutGray("a", "beta", "beta", "127.0.0.7")
	s.remote.PutGray("a", "tag_blue", "blue", "")
	s.start()
	s.awaitAgreed()
	for param, respond := range map[string]http.HandlerFunc{
		"tag": func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "user not found!", http.StatusForbidden) },
		"beta": func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, `{"code":500,"message":"query beta data error","data":null}`)
		},
		"show": http.NotFound,
	} {
		var seen atomic.Int32
		s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			hit := r.URL.Query().Has(param) && r.URL.Query().Get("dataId") == "a"
			if hit {
				seen.Add(1)
				respond(w, r)
			}
			return hit
		})
		s.remote.PutConfig("a", param) // ends the bridge's backoff
		proctest.Eventually(t, proctest.Timeout, "two reads of "+param, func() bool { return seen.Load() >= 2 })
		s.run("bridge verify", 6, "could not be compared")
		if s.stored("a", "beta").Content != "beta" || s.stored("a", "tag/blue").Content != "blue" {
			t.Fatalf("a gray release was deleted after an error for %s", param)
		}
	}
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodDelete {
			fmt.Fprint(w, "true")
		}
		return r.Method == http.MethodDelete
	})
	s.remove("a", "tag", "blue")
	s.awaitStatus("acknowledged the write, but does not show it")
	s.remote.Intercept(nil)
	s.awaitDifferences()
	if s.remote.Gray("a", "tag_blue") != "" {
		t.Error("the deleted gray release is back")
	}
}

// Neither deletions nor errors cost more than what a person has deleted.
func TestBridgeDeletesWithCare(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "2.0.3")
	s.remote.PutConfig("public/spelled", "1")
	s.remote.PutConfig("again", "1")
	s.remote.PutNamespace("used", nacostest.Namespace{Name: "used"})
	s.local.must("POST", "/nacos/v1/ns/instance", url.Values{"namespaceId": {"used"}, "serviceName": {"s"}, "ip": {app(1).IP}, "port": {"80"}, "ephemeral": {"false"}})
	s.start()
	s.awaitAgreed()

	// The bridge's deletion takes effect, but it gets an error, and the config is published again.
	republished := make(chan struct{})
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodDelete {
			return false
		}
		s.remote.RemoveConfig("again", false)
		select {
		case <-republished:
		case <-r.Context().Done():
		}
		w.WriteHeader(http.StatusGatewayTimeout)
		return true
	})
	s.remove("again")
	proctest.Eventually(t, proctest.Timeout, "the deletion", func() bool { return s.remote.Config("again") == nil })
	s.publish("again", "2")
	close(republished)
	s.awaitConfig("again", "2")
	s.remote.Intercept(nil)

	s.remote.RemoveConfig("public/spelled", false)
	s.remote.PutNamespace("used", nacostest.Namespace{})
	s.awaitStatus("namespace used: only on this server (it was deleted on the other side")
	s.awaitConfig("spelled", "")

	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		failing := r.URL.Query().Get("tenant") == "used" || strings.Contains(r.URL.Path, "/auth/")
		if failing {
			w.WriteHeader(http.StatusInternalServerError)
		}
		return failing
	})
	s.run("bridge stop", 1, "The last sync is incomplete", "user *: could not be compared", "keeps running")
	s.run("bridge stop --force", 0, "Bridge stopped")
}

// Encrypted configs stay encrypted in both directions, although the HTTP APIs decrypt them.
func TestEncryptedConfigs(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"2.2.3", "2.5.1", "3.2.0"} {
		t.Run(version, func(t *testing.T) {
			if version < "3" {
				tier.Full(t)
			}
			t.Parallel()
			s, _ := newBridgeTest(t, version)
			check := func(release, plaintext string) {
				t.Helper()
				if c := s.stored("cipher-a", release); c.Content != nacostest.Encrypt(plaintext) || c.EncryptedDataKey != nacostest.DataKey {
					t.Errorf("%q is stored as %+v", release, c)
				}
			}
			s.remote.PutConfig("never-created/cipher-a", "secret")
			s.remote.PutGray("never-created/cipher-a", "beta", "secret beta", "127.0.0.1")
			s.remote.PutGray("never-created/cipher-a", "tag_blue", "secret blue", "")
			s.run("import --only configurations --from "+s.remote.Addr, 6)
			check("", "secret")
			if check("beta", "secret beta"); version >= "2.5" {
				check("tag/blue", "secret blue")
			}
			s.remote.Restart()
			s.start()
			s.awaitAgreed()
			s.remote.PutGray("never-created/cipher-a", "beta", "secret beta 2", "127.0.0.1")
			s.publish("cipher-a", nacostest.Encrypt("ours"), "tenant", "never-created", "encryptedDataKey", nacostest.DataKey)
			s.awaitDifferences()
			check("", "ours")
			if check("beta", "secret beta 2"); version >= "2.5" {
				check("tag/blue", "secret blue")
			}
			if history := s.local.must("GET", "/nacos/v1/core/ops/contents", url.Values{"kind": {"history"}}); strings.Contains(history, "secret") {
				t.Errorf("the history has plaintext: %s", history)
			}
		})
	}
}

// Changes of persistent instances that both sides have are copied, and deregistrations stay.
func TestBridgePersistentChanges(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"1.4.2", "3.2.0"} {
		t.Run(version, func(t *testing.T) {
			if version < "3" {
				tier.Full(t)
			}
			t.Parallel()
			s, _ := newBridgeTest(t, version)
			instance := func(i int, weight float64, enabled bool) nacostest.Instance {
				return nacostest.Instance{IP: app(i).IP, Port: 80, Weight: weight, Healthy: true, Enabled: enabled, Cluster: "DEFAULT"}
			}
			local := func(method string, i int, more ...string) {
				s.local.must(method, "/nacos/v1/ns/instance", params("", append(more, "serviceName", "s", "ip", app(i).IP, "port", "80", "ephemeral", "false")...))
			}
			for i := 1; i <= 6; i++ {
				s.remote.RegisterPersistent(bridged, instance(i, 1, true))
			}
			proctest.Eventually(t, proctest.Timeout, "the import", func() bool {
				nactor(t, "import", "--only", "services", "--from", s.remote.Addr, "--server", s.local.addr)
				return len(s.local.list("s")) == 6
			})
			s.remote.RegisterPersistent(bridged, instance(9, 1, true))
			local("POST", 9) // its application migrates before the bridge starts
			proctest.Eventually(t, proctest.Timeout, "the list", func() bool { return strings.Contains(s.remote.Listed(bridged), app(9).IP) })
			s.start()
			local("POST", 7)
			local("POST", 8, "enabled", "false")
			s.awaitAgreed()

			s.remote.UpdateInstance(bridged, instance(1, 9, true))
			s.remote.UpdateInstance(bridged, instance(2, 1, false))
			local("PUT", 3, "weight", "5", "enabled", "false")
			s.remote.DeregisterPersistent(bridged, instance(4, 1, true))
			local("DELETE", 5)
			local("DELETE", 8)
			local("POST", 6) // its application migrates
			s.remote.DeregisterPersistent(bridged, instance(6, 1, true))
			s.remote.DeregisterPersistent(bridged, instance(7, 1, true)) // the bridge's copy
			s.remote.DeregisterPersistent(bridged, instance(9, 1, true))
			early := "public@@DEFAULT_GROUP@@s " + app(9).IP + ":80 local-only"
			held := "public@@DEFAULT_GROUP@@s " + app(7).IP + ":80"
			s.awaitStatus(held + ": only on this server (it was deregistered")
			s.awaitDifferences(held+" local-only", early)
			local("PUT", 1, "weight", "4") // hidden by the override on the remote
			s.awaitDifferences(held+" local-only", early)
			var got []string
			for i := 1; i <= 8; i++ {
				if in := s.remote.Persistent(bridged, instance(i, 0, false)); in != nil {
					got = append(got, fmt.Sprint(i, in.Weight, in.Enabled))
				}
			}
			if want := []string{"1 4 true", "2 1 false", "3 5 false", "6 1 true"}; !slices.Equal(got, want) {
				t.Errorf("the remote has %q, want %q", got, want)
			}
		})
	}
}

// A cluster under another context path, whose first node is down and whose login is slower than the
// timeouts for requests and for failover.
func TestBridgeToAwkwardServer(t *testing.T) {
	t.Parallel()
	s, _ := newBridgeTest(t, "3.2.0")
	var logins atomic.Int32
	s.remote.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		path, ok := strings.CutPrefix(r.URL.Path, "/registry/v3/")
		switch {
		case !ok:
			http.NotFound(w, r)
		case path == "auth/user/login":
			logins.Add(1)
			time.Sleep(6 * time.Second)
			fmt.Fprint(w, `{"accessToken":"token","tokenTtl":18000}`)
		case r.Header.Get("Authorization") != "Bearer token":
			w.WriteHeader(http.StatusForbidden)
		default:
			r.URL.Path = "/nacos/v3/" + path
			return false
		}
		return true
	})
	s.remote.PutConfig("a", "1")
	s.run("bridge start --to "+s.remote.Addr, 1, "context path")
	down := nacostest.Start(t, "3.2.0")
	down.Intercept(func(w http.ResponseWriter, _ *http.Request) bool { w.WriteHeader(http.StatusBadGateway); return true })
	start := exec.Command(proctest.Binary(t), "bridge", "start", "--to", down.Addr+","+s.remote.Addr+"/registry", "--user", "u", "--server", s.local.addr)
	start.Stdin = strings.NewReader("password\n")
	if out, err := start.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s.awaitConfig("a", "1")
	if n := logins.Load(); n != 1 {
		t.Errorf("%d logins", n)
	}
	s.remote.Stop()
	s.awaitStatus("502 Bad Gateway")
}

// The steps of docs/migration.md succeed although each server has administrators of its own.
func TestMigrationWithAuthentication(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	start := func(password string) (c *client, token string) {
		key := tokenKey + "=" + strings.TrimSpace(runCLI(t, 0, "", "secret"))
		server := proctest.Start(t, t.TempDir(), "--set", "nacos.core.auth.enabled=true", "--set", key,
			"--set", "nactor.auth.admin-password="+password)
		runCLI(t, 0, password+"\n", "login", "--server", server.Addr, "--user", "nacos")
		c = newClient(t, server.Addr)
		return c, c.login("nacos", password)
	}
	old, oldToken := start("the old password")
	local, _ := start("the new password")
	fill(old, oldToken)
	s := &bridgeTest{T: t, local: local}
	runCLI(t, 0, "another password\n", "user", "create", "ops", "--admin", "--server", local.addr)

	s.run("import --only namespaces,users,permissions,switches,limits,services --from "+old.addr, 0,
		"users nacos: this administrator keeps")
	runCLI(t, 0, "the old password\n", "bridge", "start", "--to", old.addr, "--user", "nacos", "--server", local.addr)
	s.awaitDifferences()
	s.run("bridge verify", 0, "whether administrator nacos has the same password", "Administrator ops exists only on this server")
	local.login("nacos", "the new password")

	old.must("PUT", "/nacos/v1/auth/users", url.Values{"username": {"ann"}, "newPassword": {"battery staple"}, "accessToken": {oldToken}})
	advised := "import --only users --from " + old.addr + " --overwrite"
	s.run("bridge verify", 6, "user ann", "nactor "+advised)
	s.run(advised, 0)
	s.run("bridge verify", 0)
	s.run("bridge stop --force", 0) // the ephemeral instance has not moved
}
