//go:build ci || full

package system

import (
	"archive/zip"
	"bytes"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// configDir is a directory and a namespace of their own.
type configDir struct {
	t                 *testing.T
	server, namespace string
	dir               string
}

func newConfigDir(t *testing.T, server string) configDir {
	d := configDir{t, server, filepath.Base(t.Name()), t.TempDir()}
	postForm(t, server, "/v1/console/namespaces", "customNamespaceId="+d.namespace+"&namespaceName="+d.namespace)
	return d
}

func (d configDir) publish(group, dataID, content, more string) {
	d.t.Helper()
	form := url.Values{"tenant": {d.namespace}, "group": {group}, "dataId": {dataID}, "content": {content}}
	postForm(d.t, d.server, "/v1/cs/configs", form.Encode()+"&"+more)
}

// run runs nactor config with a line in which DIR stands for the directory.
func (d configDir) run(line string, code int, want ...string) string {
	d.t.Helper()
	return cliFor(d.t, d.server)("", "config "+strings.ReplaceAll(line, "DIR", d.dir)+" -n "+d.namespace, code, want...)
}

func (d configDir) write(name, content string) {
	d.t.Helper()
	path := filepath.Join(d.dir, name)
	noError(d.t, os.MkdirAll(filepath.Dir(path), 0o755))
	noError(d.t, os.WriteFile(path, []byte(content), 0o644))
}

// files returns the contents of the directory by path.
func (d configDir) files() map[string]string {
	files := map[string]string{}
	noError(d.t, filepath.WalkDir(d.dir, func(path string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		files[filepath.ToSlash(path[len(d.dir)+1:])] = string(data)
		return err
	}))
	return files
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const noChanges = "0 to create, 0 to update, 0 to delete"

func TestConfigsAsCode(t *testing.T) {
	t.Parallel()
	server := proctest.Start(t, t.TempDir()).Addr

	t.Run("round-trip", func(t *testing.T) {
		d := newConfigDir(t, server)
		d.publish("G", "a.yaml", "broken: [", "type=yaml&appName=shop&config_tags=b,a&use=u&desc="+url.QueryEscape("\n \"é\x1b\u2028: #\t"))
		d.publish("G", "A.yaml", "\ufeffa: 1\r\nb: 2\n\x00", "")
		d.publish("g", "cipher-x", "sealed", "encryptedDataKey=key&type=json")
		for _, name := range []string{"..", ".git", "a:b", "nul.txt", "README.md", "x.bak", "end.", "META-INF", "配置"} {
			d.publish(name, name, name+"\r\n", "")
		}
		d.run("pull DIR", 0, "Pulled 12 configs")
		pulled, folded := d.files(), map[string]bool{}
		for path := range pulled {
			folded[strings.ToLower(path)] = true
			if regexp.MustCompile(`:|^\..*/|\.$|^nul`).MatchString(path) {
				t.Errorf("the path %s is unsafe", path)
			}
		}
		if len(folded) != 12+2 {
			t.Errorf("the paths are %v", folded)
		}
		d.run("apply DIR --prune --exit-code", 0, noChanges+", 12 unchanged")
		cliFor(t, server)("", "config apply --prune "+d.dir, 2, "was pulled from the namespace")
		cliFor(t, server)("", "config apply --prune --namespace= "+d.dir, 2, "--namespace is empty")
		d.run("apply DIR --prune --group=", 2, "--group is empty")

		d.namespace = "copy"
		d.run("apply DIR --force --allow-unknown-namespace", 0, "12 to create")
		d.dir = t.TempDir()
		d.run("pull DIR", 0)
		copied := d.files()
		copied[".nactor-pull.json"] = pulled[".nactor-pull.json"]
		if !maps.Equal(copied, pulled) {
			t.Errorf("the copy is\n%q, not\n%q", copied, pulled)
		}
	})

	t.Run("exports", func(t *testing.T) {
		d := newConfigDir(t, server)
		d.publish("G", "a.yaml", "\ufeffa: 1\r\n", "type=text&appName=shop&desc=kept&config_tags=x")
		d.publish("G", "..", "x", "")
		for _, format := range []string{"export", "exportV2"} {
			resp, err := proctest.Send(server, "", "GET", "/nacos/v1/cs/configs?ids=&tenant=exports&"+format+"=true", "")
			noError(t, proctest.OK(resp, err))
			archive, err := zip.NewReader(bytes.NewReader([]byte(resp.Body)), int64(len(resp.Body)))
			noError(t, err)
			d.dir = t.TempDir()
			noError(t, os.CopyFS(d.dir, archive))
			d.run("apply DIR --prune", 0, noChanges+", 2 unchanged")
		}
	})

	t.Run("checkout", func(t *testing.T) {
		d := newConfigDir(t, server)
		d.publish("G", "a.yaml", "a: 1\nb: 2\n", "type=yaml&desc=kept")
		d.run("pull DIR", 0)
		for path, content := range d.files() {
			d.write(path, "\ufeff"+strings.ReplaceAll(content, "\n", "\r\n"))
		}
		for _, junk := range []string{".git/HEAD", ".github/workflows/ci.yml", "README.md", "G/README.md", "G/.DS_Store",
			"G/a.yaml~", "G/.a.yaml.swp", "G/a.yaml.orig", "G/#a.yaml#"} {
			d.write(junk, "[")
		}
		d.run("apply DIR --prune", 0, noChanges, "G/a.yaml.orig is ignored")
		d.write("G/a.yaml", "\ufeffa: 1\r\nb: 3\r\n")
		d.write("G/new.txt", "\x1b[2J\r\n")
		d.run("apply DIR --exit-code", 6, "\n a: 1\n-b: 2\n+b: 3\n", `+\x1b[2J`+"\n")

		d.write("G/z.json", "{")
		d.write("G/blank", "\n")
		d.write("G/a copy.yaml", "a: 1")
		d.write("G/nested/x", "x")
		noError(t, os.Symlink("a.yaml", filepath.Join(d.dir, "G/link")))
		d.run("apply DIR", 1, "z.json: invalid json", "G/blank: the file is blank", "invalid dataId", "nested folder", "G/link is not")
		d.run("get new.txt -g G", 7)
		for _, name := range []string{"z.json", "blank", "a copy.yaml", "nested", "link"} {
			noError(t, os.RemoveAll(filepath.Join(d.dir, "G", name)))
		}
		d.run("apply DIR", 0, "applied: update G/a.yaml")
		d.run("get a.yaml -g G --json", 0, `"type":"yaml"`, `"content":"a: 1\nb: 3\n"`)
		d.run("apply DIR", 0, noChanges)
	})

	t.Run("second-pull", func(t *testing.T) {
		d := newConfigDir(t, server)
		d.publish("G", "a", "1", "")
		d.publish("G", "b", "1", "")
		d.run("pull DIR", 0)
		d.write("G/mine", "mine")
		d.write("G/a", "edited")
		d.write("G/c", "mine")
		d.publish("G", "c", "1", "")
		d.run("delete b -g G", 0)
		before := d.files()
		d.run("pull DIR", 8, "\nG/a\nG/c\n")
		if !maps.Equal(d.files(), before) {
			t.Error("a rejected pull has changed files")
		}
		d.run("pull DIR --force", 0, "removed G/b")
		d.publish("G", "a", "2", "")
		d.run("apply DIR --dry-run", 0, "G/a is as it was pulled")
		d.run("delete c -g G", 0)
		d.run("pull DIR", 0)
		if files := d.files(); len(files) != 2+2 || files["G/a"] != "2" || files["G/mine"] != "mine" {
			t.Errorf("the files are %q", files)
		}
		d.run("delete a -g G", 0)
		noError(t, os.Remove(filepath.Join(d.dir, "G/a")))
		d.run("apply DIR --dry-run", 0, "G/a is in .metadata.yml, but has no file")

		d.publish("linked", "x", "1", "")
		noError(t, os.Symlink(t.TempDir(), filepath.Join(d.dir, "linked")))
		d.run("pull DIR --force", 1, "linked is a link")
		d.run("apply DIR --prune", 1, "linked is a link")
	})

	t.Run("prune", func(t *testing.T) {
		d := newConfigDir(t, server)
		d.publish("G", "old", "1", "")
		d.publish("G", "old", "2", "tag=blue")
		d.publish("other", "x", "1", "")
		d.run("apply DIR --prune", 8, "has no configs")
		d.write("G/a", "1")
		d.run("apply DIR", 0, "G/old is only on the server")
		out := d.run("apply DIR --prune -g G --dry-run", 0, "gray release (tag/blue)", "1 to delete")
		id := regexp.MustCompile(`Plan (\w+):`).FindStringSubmatch(out)[1]
		d.publish("G", "old", "3", "")
		d.run("apply DIR --prune -g G --plan "+id, 8, "have changed since plan")
		d.publish("G", "old", "1", "")
		d.run("apply DIR --prune -g G --plan "+id, 0, "applied: delete G/old")
		d.run("get x -g other", 0)
	})

	t.Run("hotfix", func(t *testing.T) {
		d := newConfigDir(t, server)
		for _, dataID := range []string{"a", "b", "c"} {
			d.publish("G", dataID, "1", "")
		}
		d.run("pull DIR", 0)
		for _, commit := range []string{"2", "1", "3"} { // with a revert to what was pulled
			d.write("G/a", commit)
			d.run("apply DIR", 0, "applied: update G/a")
		}
		d.publish("G", "a", "1", "") // a rollback to the pulled content is another version
		d.write("G/b", "2")
		d.run("apply DIR", 8, "undoes a hotfix", "to overwrite them\nG/a\n")
		d.run("get b -g G --json", 0, md5Of("1"))
		d.run("apply DIR --force", 0, "applied: update G/a")

		d.publish("G", "a", "hotfix", "")
		d.write("G/a", "hotfix")
		before := d.run("history a -g G", 0)
		d.run("apply DIR", 0, noChanges)
		d.run("history a -g G", 0, before)
		d.write("G/a", "4")
		d.run("apply DIR", 0, "applied: update G/a")

		d.publish("G", "new", "theirs", "")
		noError(t, os.Remove(filepath.Join(d.dir, "G/c")))
		d.run("apply DIR --prune", 8, "to overwrite them\nG/new\n")
	})

	t.Run("pull-without-marks", func(t *testing.T) {
		d := newConfigDir(t, server)
		d.publish("G", "a", "1", "")
		d.publish("G", "b", "1", "")
		old := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: server})
			r.Out.Header.Del("Nactor-Directory") // as a Nacos server ignores it
		}})
		defer old.Close()
		through := d
		through.server = old.URL
		through.run("pull DIR", 0)
		d.write("G/a", "2")
		d.run("delete b -g G", 0)
		d.run("apply DIR", 0, "applied: update G/a", "G/b was pulled, so its creation undoes a later deletion")
	})

	t.Run("gray-releases", func(t *testing.T) {
		d := newConfigDir(t, server)
		d.publish("G", "a", "1", "")
		d.publish("G", "a", "2", "")
		d.publish("G", "a", "blue1", "tag=blue")
		d.publish("G", "a", "blue2", "tag=blue")
		d.publish("G", "a", "red", "tag=red")
		ids := regexp.MustCompile(`(?m)^\d+`).FindAllString(d.run("history a -g G", 0), -1)
		d.run("rollback a -g G "+ids[4], 1, "to restore its version, roll back change "+ids[3]+";")
		d.run("rollback a -g G "+ids[1], 0, "this replaces the tag blue release")
		d.run("gray promote a -g G --tag red", 0, "the clients of the tag blue release do not get this")
		d.run("delete a -g G", 0, "this also ends the tag blue release")
	})

	// A colleague's change arrives just before each kind of write.
	t.Run("races", func(t *testing.T) {
		for _, victim := range []string{"a", "b", "c"} {
			d := configDir{t, server, "race-" + victim, t.TempDir()}
			d.publish("G", "b", "old", "")
			d.publish("G", "c", "old", "")
			d.write("G/a", "new")
			d.write("G/b", "new")
			forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})
			writes := make(chan string, 3)
			writes <- "a"
			writes <- "b"
			writes <- "c"
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method != http.MethodGet && <-writes == victim {
					d.publish("G", victim, "theirs", "")
				}
				forward.ServeHTTP(w, r)
			}))
			defer proxy.Close()
			through := d
			through.server = proxy.URL
			switch victim {
			case "a":
				through.run("apply DIR --prune --force", 8, "not applied: create G/a", "has changed since")
			case "b":
				through.run("apply DIR --prune --force", 6, "\napplied: create G/a\nnot applied: update G/b\nnot applied: delete G/c\n")
			case "c":
				through.run("apply DIR --prune --force", 6, "\napplied: update G/b\nnot applied: delete G/c\n")
			}
			d.run("get -g G "+victim, 0, "theirs")
		}
	})
}
