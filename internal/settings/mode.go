package settings

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// DefaultMode is the mode that startup.sh passes if the user gave none. As in Nacos,
// nacos.standalone is then ignored.
const DefaultMode Mode = "default"

func (r *reader) mode(o Options) Mode {
	switch Mode(o.Mode) {
	case Standalone, Cluster:
		return Mode(o.Mode)
	case "":
		if r.bool(keyStandalone) {
			return Standalone
		}
	case DefaultMode:
	default:
		r.addError(&Error{Key: "-m", Value: o.Mode, Problem: "is not a mode: standalone or cluster"})
	}
	return Cluster
}

// clusterSettings are the prefixes of settings that only a cluster needs, normalized by
// [normalizeKey].
var clusterSettings = []string{
	"nactorcluster", "nactorreplication", "nactorstoredeadserver", "nacosmember", "nacoscorememberlookup",
	"nacoscoreaddressserver", "addressserver", "nacosstandalone",
}

func clusterSetting(name string) bool {
	name = normalizeKey(name)
	return slices.ContainsFunc(clusterSettings, func(prefix string) bool {
		return strings.HasPrefix(name, prefix) || strings.HasPrefix(strings.TrimPrefix(name, "nactor"), prefix)
	})
}

// clusterHint describes any evidence that a cluster was intended, or returns "" if there is none.
// Only then may a server without an explicit mode run standalone: a node whose member list was
// forgotten would otherwise be a second registry behind the same load balancer. So empty values
// count as evidence too.
func (r *reader) clusterHint(o Options) string {
	if o.Clustered || o.Members != "" || len(o.Join) > 0 || o.Expect != "" {
		return "a cluster flag is given"
	}
	for _, layer := range []map[string]string{r.p.file, r.p.set} {
		for key := range layer {
			if clusterSetting(key) {
				return key + " is set"
			}
		}
	}
	for _, variable := range environ(o) {
		name, value, _ := strings.Cut(variable, "=")
		clusterMode := name == "MODE" && strings.Contains(strings.ToLower(value), string(Cluster))
		if clusterMode || clusterVariable(name) || clusterSetting(name) {
			return "the environment variable " + name + " is set"
		}
	}
	return clusterFile(r.home)
}

// clusterFile describes a file that exists only in the home directory of a Nactor or Nacos cluster
// node, or returns "".
func clusterFile(home string) string {
	conf, err := os.ReadDir(filepath.Join(home, "conf"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "conf cannot be read"
	}
	for _, f := range conf {
		if name := strings.ToLower(f.Name()); strings.HasPrefix(name, "cluster") && name != "cluster.conf.example" {
			return "conf/" + f.Name() + " exists"
		}
	}
	if text, err := os.ReadFile(filepath.Join(home, "data", "identity.json")); err == nil { // written by Nactor's store
		if bytes.Contains(text, []byte(`"member"`)) {
			return "data/identity.json belongs to a cluster member"
		}
		return ""
	}
	for _, name := range []string{"raft", "raft.db", GossipFile, "protocol", "java-members", "java-node.json"} {
		if _, err := os.Lstat(filepath.Join(home, "data", name)); !errors.Is(err, fs.ErrNotExist) {
			return "data/" + name + " exists"
		}
	}
	logs, _ := filepath.Glob(filepath.Join(home, "logs", "naming-raft*")) // the pattern is well formed
	for _, name := range logs {
		if info, err := os.Stat(name); err != nil || info.Size() > 0 {
			return "logs/" + filepath.Base(name) + " shows cluster activity"
		}
	}
	return ""
}
