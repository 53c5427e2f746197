package distro

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/naming/wire"
)

// A Java node keeps its persistent naming data as one file per datum, and loads these at startup.
// Its raft log would then overwrite them. The paths are relative to its home.
const (
	StoreDir = "data/naming/data"
	groupDir = "data/protocol/raft/" + PersistentGroup
	// stagingDir is where the next files are written, and the previous ones are deleted.
	stagingDir = "data/naming.next"
	// writtenMarker exists if Nactor has written the files.
	writtenMarker = "data/naming/written-by-nactor"

	// configsMarker exists if Nactor had configs in embedded storage then.
	configsMarker = "data/naming/nactor-had-configs"

	// SwitchesKey is the datum key of the switches, and the name of their file.
	SwitchesKey      = metaPrefix + "00-00---000-NACOS_SWITCH_DOMAIN-000---00-00"
	persistentPrefix = "com.alibaba.nacos.naming.iplist."
)

// LastRan returns when a Java node last wrote to its raft log in a home, or the zero time.
func LastRan(home string) (last time.Time) {
	_ = filepath.Walk(filepath.Join(home, groupDir), func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() && info.ModTime().After(last) && !info.ModTime().Equal(snapshotTime) {
			last = info.ModTime()
		}
		return nil
	})
	return last
}

// WrittenByNactor reports whether [PrepareHome] has written the files, and no Java node has run since.
func WrittenByNactor(home string) bool { return exists(home, writtenMarker) && LastRan(home).IsZero() }

func exists(home, name string) bool {
	_, err := os.Stat(filepath.Join(home, name))
	return err == nil
}

// HasStore reports whether a Java node has kept naming data in a home.
func HasStore(home string) bool { return exists(home, StoreDir) || exists(home, stagingDir) }

const maxFileName = 255

// Store holds the files of [StoreDir], by their slash-separated paths in it.
type Store map[string][]byte

// storePath returns the path of a datum in a [Store].
func storePath(key string) string {
	for _, prefix := range []string{metaPrefix, persistentPrefix} {
		id, hasPrefix := strings.CutPrefix(key, prefix)
		if namespace, _, found := strings.Cut(id, namespaceSeparator); hasPrefix && found {
			return path.Join(namespace, key)
		}
	}
	return key
}

func (s Store) put(key string, value any) error {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // Java strips backslashes from these files
	err := e.Encode(map[string]any{"key": key, "value": value, "timestamp": 1})
	s[storePath(key)] = b.Bytes()
	return err
}

// StoreOf returns the files for the given services and switches, and the services whose names cannot
// be file names.
func StoreOf(services naming.Reader, switches *naming.Switches) (s Store, skipped []naming.Key, err error) {
	s = Store{}
	err = s.put(SwitchesKey, switches)
	for k := range services.Services("") {
		v := services.View(k)
		list := instancesOf(v, false)
		if v == nil || v.Meta == nil && len(list) == 0 {
			continue
		}
		if !hasFileName(k) {
			skipped = append(skipped, k)
			continue
		}
		err = cmp.Or(err, s.put(metaPrefix+ServiceID(k), storedService(v)), s.put(persistentPrefix+ServiceID(k), instances{list}))
	}
	return s, skipped, err
}

// AddEphemeral adds default settings for the services that have none because all their instances are
// ephemeral. A joining node then creates them before it listens. Otherwise it does so one by one while
// it serves, and its incomplete checksums make the other nodes drop the rest.
func (s Store) AddEphemeral(services naming.Reader) (err error) {
	for k := range services.Services("") {
		name, v := metaPrefix+ServiceID(k), services.View(k)
		if s[storePath(name)] == nil && v != nil && len(instancesOf(v, true)) > 0 && hasFileName(k) && fsm.ValidInV1(k, nil) {
			err = cmp.Or(err, s.put(name, storedService(v)))
		}
	}
	return err
}

func hasFileName(k naming.Key) bool {
	name := metaPrefix + ServiceID(k)
	return !strings.ContainsAny(name, `/\`) && len(name) <= maxFileName && filepath.IsLocal(k.Namespace)
}

// write creates the files in dir. Names that would leave it are an error.
func (s Store) write(ctx context.Context, dir string) error {
	made := map[string]bool{}
	for name, content := range s {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("invalid file name %q", name)
		}
		name = filepath.Join(dir, name)
		if parent := filepath.Dir(name); !made[parent] {
			made[parent] = true
			if err := os.MkdirAll(parent, 0o755); err != nil {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := os.WriteFile(name, content, 0o600); err != nil { // a health check may have a password
			return err
		}
	}
	return nil
}

// PrepareHome archives the data of a stopped Java node, so that it starts with the given files. If it
// joins other Java nodes, it needs a snapshot of their raft group too. The home changes only after
// everything has been written.
func PrepareHome(ctx context.Context, home string, store Store, snapshot *Snapshot) error {
	if err := os.MkdirAll(filepath.Join(home, stagingDir), 0o755); err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		CleanStaging(ctx, home)
	}()
	next, err := os.MkdirTemp(filepath.Join(home, stagingDir), "")
	if err != nil {
		return err
	}
	err = os.MkdirAll(filepath.Join(next, StoreDir), 0o755)
	if err == nil {
		err = store.write(ctx, filepath.Join(next, StoreDir))
	}
	if err == nil && snapshot != nil {
		err = snapshot.write(filepath.Join(next, groupDir))
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(next, writtenMarker), nil, 0o644)
	}
	if err != nil {
		return fmt.Errorf("write the Java node's data: %w", err)
	}
	if err := archiveData(home, next); err != nil {
		return fmt.Errorf("archive the Java node's data: %w", err)
	}
	for _, dir := range []string{"data/naming", "data/protocol"} {
		if err := os.Rename(filepath.Join(next, dir), filepath.Join(home, dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// CleanStaging deletes what [PrepareHome] has replaced or left unfinished, until ctx is done. With many
// services, that takes longer than a stop may.
func CleanStaging(ctx context.Context, home string) {
	var remove func(name string)
	remove = func(name string) {
		if ctx.Err() != nil || os.Remove(name) == nil {
			return
		}
		entries, _ := os.ReadDir(name)
		for _, e := range entries {
			remove(filepath.Join(name, e.Name()))
		}
		_ = os.Remove(name) // the next call tries again
	}
	if exists(home, StoreDir) { // otherwise [HasStore] needs it
		remove(filepath.Join(home, stagingDir))
	}
}

// ExpectConfigs records that the Java node of a home must get configs from a Nactor node. It lasts
// until the next [PrepareHome].
func ExpectConfigs(home string) error {
	return os.WriteFile(filepath.Join(home, configsMarker), nil, 0o644)
}

// ExpectsConfigs reports whether [ExpectConfigs] was called.
func ExpectsConfigs(home string) bool { return exists(home, configsMarker) }

// archiveData leaves a home as if no Java node had run in it. Otherwise the node would resume from
// the state that it had when it was replaced. Its own data is moved to a new directory in data. What
// Nactor has written for it is moved to trash.
func archiveData(home, trash string) error {
	if err := removeJoinSettings(home); err != nil {
		return err
	}
	data, archive := filepath.Join(home, "data"), ""
	byNactor := WrittenByNactor(home)
	for _, name := range []string{"protocol", "derby-data", "naming"} {
		if !exists(data, name) {
			continue
		}
		to := filepath.Join(trash, name)
		if !byNactor || name == "derby-data" {
			if archive == "" {
				var err error
				archive, err = os.MkdirTemp(data, time.Now().Format("java-20060102-150405-*")) // an attempt may have failed in the same second
				if err != nil {
					return err
				}
			}
			to = filepath.Join(archive, name)
		}
		if err := os.Rename(filepath.Join(data, name), to); err != nil {
			return err
		}
	}
	return nil
}

// storedService returns a service's settings as Java stores them.
func storedService(v *naming.View) map[string]any {
	var meta naming.ServiceMeta
	if v.Meta != nil {
		meta = *v.Meta
	}
	clusters := map[string]any{}
	for _, c := range meta.Clusters {
		clusters[c.Name] = map[string]any{
			"name":             c.Name,
			"serviceName":      v.Key.Grouped(),
			"healthChecker":    json.RawMessage(wire.AppendChecker(nil, c.Checker)),
			"metadata":         c.Metadata.Map(),
			"defaultCheckPort": c.CheckPort,
			"defCkport":        c.CheckPort,
			"useIPPort4Check":  c.UseInstancePort,
			"defaultPort":      80,
			"defIPPort":        80,
		}
	}
	return map[string]any{
		"name": v.Key.Grouped(), "groupName": v.Key.Group, "namespaceId": v.Key.Namespace, "protectThreshold": meta.ProtectThreshold,
		"metadata": meta.Metadata.Map(), "selector": json.RawMessage(wire.AppendSelector(nil, meta.Selector)), "clusterMap": clusters,
		"owners": []string{}, "resetWeight": false, "enabled": true,
	}
}
