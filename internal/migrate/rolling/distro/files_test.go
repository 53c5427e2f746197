package distro

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
)

// The files in testdata were written by Nacos 1.4.8.
func TestFiles(t *testing.T) {
	home, k := t.TempDir(), naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "p260"}
	dir := filepath.Join(home, StoreDir, k.Namespace)
	scan := func() Files {
		t.Helper()
		files, err := ScanFiles(home)
		if err != nil {
			t.Fatal(err)
		}
		return files
	}
	empty := scan()
	for i, name := range []string{"service", "instances"} {
		text, err := os.ReadFile("testdata/nacos-1.4.8-" + name + ".json")
		if err := errors.Join(err, os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, filePrefixes[i]+ServiceID(k)), text, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	s, hasSettings, err := ReadFiles(home, k)
	if err != nil || !hasSettings || len(s.Instances) != 2 || len(s.Meta.Clusters) != 1 {
		t.Fatalf("read %+v, %v, %v", s, hasSettings, err)
	}
	if c := s.Meta.Clusters[0]; c.Checker.Type != "NONE" || c.CheckPort != 1 || s.Instances[1].Addr() != (naming.Addr{IP: "127.0.0.1", Port: 2, Cluster: "DEFAULT"}) {
		t.Errorf("read the cluster %+v and the instance %+v", c, s.Instances[1])
	}

	written := scan()
	if err := os.Remove(filepath.Join(dir, metaPrefix+ServiceID(k))); err != nil {
		t.Fatal(err)
	}
	for what, changed := range map[string][]naming.Key{
		"a new service":     written.Changed(empty),
		"a deleted service": empty.Changed(written),
		"deleted settings":  scan().Changed(written),
		"a recent write":    written.Changed(written.Before(time.Now().Add(-time.Hour), home)),
	} {
		if !slices.Equal(changed, []naming.Key{k}) {
			t.Errorf("%s shows as %v", what, changed)
		}
	}
	if !scan().Deleted(k, written) || scan().Deleted(k, empty) || written.Deleted(k, written) {
		t.Error("only a service that has lost its settings counts as deleted")
	}
	if changed := written.Changed(written.Before(time.Now().Add(time.Hour), home)); changed != nil {
		t.Errorf("old files show as %v", changed)
	}
}
