package distrotest

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
)

// ReadFiles returns the services that a node loads from the files in a home.
func ReadFiles(home string) (map[naming.Key]Service, error) {
	all := map[naming.Key]Service{}
	err := filepath.WalkDir(filepath.Join(home, distro.StoreDir), func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || e.Name() == distro.SwitchesKey {
			return nil
		}
		var datum struct {
			Value struct {
				Settings
				ClusterMap map[string]struct {
					Metadata      map[string]string
					HealthChecker struct{ Type string }
				}
				InstanceList []distro.Instance
			}
		}
		text, err := os.ReadFile(name)
		if err == nil {
			err = json.Unmarshal(text, &datum)
		}
		_, grouped, _ := strings.Cut(e.Name(), "##")
		k := keyOf(filepath.Base(filepath.Dir(name)), "", grouped)
		s := all[k]
		if distro.IsServiceFile(e.Name()) {
			s.Settings = datum.Value.Settings
			for name, c := range datum.Value.ClusterMap {
				s.setCluster(name, c.Metadata, c.HealthChecker.Type == "NONE")
			}
		} else {
			s.Instances = datum.Value.InstanceList
		}
		all[k] = s
		return err
	})
	return all, err
}

// store applies the log entries of a service that come after seq to the files in the node's home.
func (n *Node) store(k naming.Key, e logged, seq int) {
	if n.home == "" {
		return
	}
	dir, id := filepath.Join(n.home, distro.StoreDir, k.Namespace), k.Namespace+"##"+k.Grouped()
	apply := func(key string, written int, value any) {
		var err error
		switch {
		case written > seq && value != nil:
			text, _ := json.Marshal(map[string]any{"key": key, "value": value, "timestamp": 1})
			name, now := filepath.Join(dir, key), time.Now() // which may be virtual
			err = errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(name, text, 0o644), os.Chtimes(name, now, now))
		case max(written, e.deletedSeq) > seq:
			err = os.RemoveAll(filepath.Join(dir, key))
		}
		if err != nil {
			n.t.Errorf("write the files of the simulated Java node on %s: %v", n.Address, err)
		}
	}
	var instances any
	if e.Instances != nil {
		instances = map[string]any{"instanceList": e.Instances}
	}
	apply("com.alibaba.nacos.naming.domains.meta."+id, e.settingsSeq, storedService(k, e.Settings))
	apply("com.alibaba.nacos.naming.iplist."+id, e.instancesSeq, instances)
}

func storedService(k naming.Key, s Settings) any {
	clusters := map[string]any{}
	for name, metadata := range s.Clusters {
		clusters[name] = clusterJSON(k, s, name, metadata)
	}
	return map[string]any{"name": k.Grouped(), "groupName": k.Group, "namespaceId": k.Namespace, "protectThreshold": s.ProtectThreshold,
		"metadata": orEmpty(s.Metadata), "selector": map[string]string{"type": "none"}, "clusterMap": clusters, "enabled": true}
}

func clusterJSON(k naming.Key, s Settings, name string, metadata map[string]string) any {
	checker := "TCP"
	if slices.Contains(s.Unchecked, name) {
		checker = "NONE"
	}
	return map[string]any{"name": name, "healthChecker": map[string]any{"type": checker}, "defaultPort": 80, "defIPPort": 80,
		"defaultCheckPort": 80, "defCkport": 80, "useIPPort4Check": true, "serviceName": k.Grouped(), "metadata": orEmpty(metadata)}
}

func orEmpty(m map[string]string) map[string]string {
	if m == nil {
		return map[string]string{}
	}
	return m
}
