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

// ByDefault is what startup.sh gives as the mode when nobody has said one. As in Nacos, no setting decides then.
const ByDefault Mode = "default"

func (r *reader) mode(o Options) Mode {
	switch Mode(o.Mode) {
	case Standalone, Cluster:
		return Mode(o.Mode)
	case "":
		if r.bool(keyStandalone, false) {
			return Standalone
		}
	case ByDefault:
	default:
		r.note(&Error{Key: "-m", Value: o.Mode, Problem: "is not a mode: standalone or cluster"})
	}
	return Cluster
}

// Words of settings that only a cluster needs, as [bare] has them.
var clusterSettings = []string{
	"nactorcluster", "nactorreplication", "nactorstoredeadserver", "nacosmember", "nacoscorememberlookup", "nacoscoreaddressserver", "addressserver", "nacosstandalone",
}

func clusterSetting(name string) bool {
	name = bare(name)
	return slices.ContainsFunc(clusterSettings, func(begin string) bool {
		return strings.HasPrefix(name, begin) || strings.HasPrefix(strings.TrimPrefix(name, "nactor"), begin)
	})
}

// clusterSign returns what speaks of a cluster, "" when nothing does. Only then may a server that was told no mode be
// alone: one whose list of nodes was forgotten would be a second registry behind the same load balancer. So what is
// empty counts, too.
func (r *reader) clusterSign(o Options) string {
	if o.Clustered || o.Members != "" || len(o.Join) > 0 {
		return "a flag of clusters is given"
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
		if clusterVariable(name) || clusterSetting(name) || name == "MODE" && strings.Contains(strings.ToLower(value), string(Cluster)) {
			return "the environment variable " + name + " is there"
		}
	}
	return clusterFile(r.home)
}

// clusterFile returns a file that a home has only as a node of a cluster, of Nactor or Nacos.
func clusterFile(home string) string {
	conf, err := os.ReadDir(filepath.Join(home, "conf"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "conf cannot be read"
	}
	for _, f := range conf {
		if name := strings.ToLower(f.Name()); strings.HasPrefix(name, "cluster") && name != "cluster.conf.example" {
			return "conf/" + f.Name() + " is there"
		}
	}
	if text, err := os.ReadFile(filepath.Join(home, "data", "identity.json")); err == nil { // of a store of Nactor
		if bytes.Contains(text, []byte(`"member"`)) {
			return "data/identity.json is that of a member"
		}
		return ""
	}
	for _, name := range []string{"raft", "raft.db", "members.snapshot", "protocol", "java-members", "java-node.json"} {
		if _, err := os.Lstat(filepath.Join(home, "data", name)); !errors.Is(err, fs.ErrNotExist) {
			return "data/" + name + " is there"
		}
	}
	logs, _ := filepath.Glob(filepath.Join(home, "logs", "naming-raft*")) // the pattern is well formed
	for _, name := range logs {
		if info, err := os.Stat(name); err != nil || info.Size() > 0 {
			return "logs/" + filepath.Base(name) + " tells of one"
		}
	}
	return ""
}
