package distro

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// A Java node keeps its persistent naming data as one file per datum, and loads these at startup.
// Its raft log would then overwrite them. The paths are relative to its home.
const (
	StoreDir = "data/naming/data"
	groupDir = "data/protocol/raft/" + PersistentGroup
	// writtenMarker exists if Nactor has written the files.
	writtenMarker = "data/naming/written-by-nactor"

	// SwitchesKey is the datum key of the switches, and the name of their file.
	SwitchesKey      = metaPrefix + "00-00---000-NACOS_SWITCH_DOMAIN-000---00-00"
	persistentPrefix = "com.alibaba.nacos.naming.iplist."
)

// HasStore reports whether a Java node has kept naming data in a home.
func HasStore(home string) bool {
	_, err := os.Stat(filepath.Join(home, StoreDir))
	return err == nil
}

// WriteStore replaces the persistent naming data of a stopped Java node, so that it starts with the
// given services and switches. The node's own data is moved to a new directory in data. It returns
// the services whose names cannot be file names.
func WriteStore(home string, services naming.Reader, switches *naming.Switches) (skipped []naming.Key, err error) {
	store := filepath.Join(home, StoreDir)
	next := store + ".next"
	if err := errors.Join(os.RemoveAll(next), writeDatum(next, SwitchesKey, switches)); err != nil {
		return nil, err
	}
	for k := range services.Services("") {
		v := services.View(k)
		list := instancesOf(v, false)
		if v == nil || v.Meta == nil && len(list) == 0 {
			continue
		}
		const maxFileName = 255
		if name := metaPrefix + serviceID(k); strings.ContainsAny(name, `/\`) || len(name) > maxFileName || !filepath.IsLocal(k.Namespace) {
			skipped = append(skipped, k)
			continue
		}
		dir := filepath.Join(next, k.Namespace)
		if err := errors.Join(writeDatum(dir, metaPrefix+serviceID(k), storedService(v)), writeDatum(dir, persistentPrefix+serviceID(k), instances{list})); err != nil {
			return nil, err
		}
	}
	if err := archiveStore(home); err != nil {
		return nil, fmt.Errorf("archive the Java node's data: %w", err)
	}
	if err := os.RemoveAll(store); err != nil {
		return nil, err
	}
	return skipped, errors.Join(os.Rename(next, store), os.WriteFile(filepath.Join(home, writtenMarker), nil, 0o644))
}

// archiveStore moves the files and the raft log aside, unless Nactor wrote the files and no Java
// node has run since.
func archiveStore(home string) error {
	exists := func(name string) bool { _, err := os.Stat(filepath.Join(home, name)); return err == nil }
	if exists(writtenMarker) && !exists(groupDir) {
		return nil
	}
	archive, err := os.MkdirTemp(filepath.Join(home, "data"), time.Now().Format("java-20060102-150405-*"))
	if err == nil && exists(groupDir) {
		err = os.Rename(filepath.Join(home, groupDir), filepath.Join(archive, PersistentGroup))
	}
	if err == nil {
		err = os.Rename(filepath.Join(home, StoreDir), filepath.Join(archive, "naming"))
	}
	return err
}

func writeDatum(dir, key string, value any) error {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // Java strips backslashes from these files
	if err := errors.Join(e.Encode(map[string]any{"key": key, "value": value, "timestamp": 1}), os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, key), b.Bytes(), 0o600) // a health check may have a password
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
			"name": c.Name, "serviceName": v.Key.Grouped(), "healthChecker": json.RawMessage(wire.AppendChecker(nil, c.Checker)), "metadata": c.Metadata.Map(),
			"defaultCheckPort": c.CheckPort, "defCkport": c.CheckPort, "useIPPort4Check": c.UseInstancePort, "defaultPort": 80, "defIPPort": 80,
		}
	}
	return map[string]any{
		"name": v.Key.Grouped(), "groupName": v.Key.Group, "namespaceId": v.Key.Namespace, "protectThreshold": meta.ProtectThreshold,
		"metadata": meta.Metadata.Map(), "selector": json.RawMessage(wire.AppendSelector(nil, meta.Selector)), "clusterMap": clusters,
		"owners": []string{}, "resetWeight": false, "enabled": true,
	}
}
