//go:build linux

package machine

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"testing"
)

func TestDefaultsOfJavaAreNotLeftInItsSettings(t *testing.T) {
	var jar bytes.Buffer
	w := zip.NewWriter(&jar)
	_, err := w.Create("BOOT-INF/lib/nacos-config-3.3.2.jar")
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	home, original := t.TempDir(), map[string]string{settingsFile: "server.port=8848\n"}
	writeFiles(t, home, original)
	writeFiles(t, home, map[string]string{"target/nacos-server.jar": jar.String(), "data/a": ""})
	java := Command{Args: []string{"java", "-jar", home + "/target/nacos-server.jar"}, Dir: home}
	s, err := ResolveSettings(home, &Process{Command: java}, false)
	if err != nil || len(s.Changes) == 0 {
		t.Fatalf("got %v, %v, want changes", s, err)
	}
	if err := errors.Join(java.Save(home), CarrySettings(home, s.Changes, os.Geteuid()), restoreSettings(home)); err != nil {
		t.Fatal(err)
	}
	checkFiles(t, home, original)
}
