package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A forgotten member list must not create a second registry: a server without an explicit mode runs
// standalone only if there is no sign of a cluster.
func TestForgottenMemberList(t *testing.T) {
	for name, change := range map[string]func(o *Options){
		"-m cluster":                   func(o *Options) { o.Mode = "cluster" },
		"-c with an empty variable":    func(o *Options) { o.Clustered = true },
		"--bootstrap-expect":           func(o *Options) { o.Expect = "3" },
		"--join":                       func(o *Options) { o.Join = []string{"10.0.0.1:8848"} },
		"an empty cluster.conf":        func(o *Options) { put(t, o.Home, "conf/cluster.conf", "") },
		"a cluster.conf.txt":           func(o *Options) { put(t, o.Home, "conf/cluster.conf.txt", "10.0.0.1") },
		"a link to nowhere":            func(o *Options) { link(t, o.Home, "conf/cluster.conf") },
		"an empty setting":             func(o *Options) { put(t, o.Home, "conf/application.properties", "nacos.member.list=\n") },
		"a setting of clusters":        func(o *Options) { o.Set = []string{"nactor.cluster.key=0123456789abcdef"} },
		"nacos.standalone=false":       func(o *Options) { o.Set = []string{"nacos.standalone=false"} },
		"an address server":            func(o *Options) { o.Set = []string{"address.server.domain=nodes"} },
		"MODE=cluster":                 func(o *Options) { o.Environ = []string{"MODE=cluster\r"} },
		"an empty variable":            func(o *Options) { o.Environ = []string{"NACOS_SERVERS="} },
		"a variable that sets a list":  func(o *Options) { o.Environ = []string{"NACTOR_NACOS_MEMBER_LIST=10.0.0.1"} },
		"the home of a member":         func(o *Options) { put(t, o.Home, "data/identity.json", `{"storeId": "x", "member": true}`) },
		"the home of a Java node":      func(o *Options) { put(t, o.Home, "data/protocol/raft/x", "") },
		"the logs of a cluster's node": func(o *Options) { put(t, o.Home, "logs/naming-raft.log", "elected") },
	} {
		for _, mode := range []string{"", "default"} {
			o := Options{Home: t.TempDir(), Mode: mode, Storage: "embedded", Environ: []string{}}
			if change(&o); mustLoad(t, o).Mode != Cluster {
				t.Errorf("%s: the server is standalone", name)
			}
		}
	}
	home := t.TempDir()
	put(t, home, "conf/cluster.conf.example", "10.0.0.1")
	put(t, home, "data/identity.json", `{"storeId": "x"}`)
	put(t, home, "logs/naming-raft.log", "little space")
	c := mustLoad(t, Options{Home: home, Mode: "default", Storage: "embedded", Environ: []string{"MODE=x", "HOME=/"}})
	if c.Mode != Standalone || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "this server runs standalone") {
		t.Errorf("a second start: %s, %q", c.Mode, c.Warnings)
	}
}

func put(t *testing.T, home, name, text string) {
	t.Helper()
	name = filepath.Join(home, name)
	err := os.MkdirAll(filepath.Dir(name), 0o755)
	if err == nil {
		err = os.WriteFile(name, []byte(text), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func link(t *testing.T, home, name string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(home, "conf"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("nowhere", filepath.Join(home, name)); err != nil {
		t.Fatal(err)
	}
}
