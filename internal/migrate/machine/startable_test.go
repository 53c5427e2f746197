package machine

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"testing"
)

func TestKnownNotToStart(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := Command{Args: []string{program, "-jar", "-Xmx2g", "nacos.jar"}, Dir: t.TempDir()}
	if c.CheckFiles() == nil {
		t.Error("a missing jar passes")
	}
	for version, starts := range map[string]bool{"1.4.5": true, "1.4.6": false, "1.4.8": false, "2.0.3": true, "2.3.2": true} {
		var jar bytes.Buffer
		w := zip.NewWriter(&jar)
		_, err := w.Create("BOOT-INF/lib/nacos-config-" + version + ".jar")
		if err := errors.Join(err, w.Close(), os.WriteFile(c.jarFile(), jar.Bytes(), 0o644), c.CheckFiles()); err != nil {
			t.Fatal(err)
		}
		if err := c.CheckStartsEmpty(); (err == nil) != starts {
			t.Errorf("%s: got %v, want it to start: %v", version, err, starts)
		}
		if err, want := c.CheckCanLead(), version != "2.3.2"; (err == nil) != want {
			t.Errorf("%s: got %v, want it to lead: %v", version, err, want)
		}
	}
	if c.Args[0] = "jdk/bin/java"; c.CheckFiles() == nil {
		t.Error("a missing JDK passes")
	}
}
