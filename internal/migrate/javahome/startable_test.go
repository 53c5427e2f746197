package javahome

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nactor/internal/configs"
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

func TestEarlyDeletions(t *testing.T) {
	const log = `date|127.0.0.1|undone|G|null|null|1000|127.0.0.1|persist|pub|-1|md5
date|127.0.0.1|undone|G|null|null|3000|127.0.0.1|persist|remove|-1|null
date|127.0.0.1|absent|G|null|null|3000|127.0.0.1|persist|remove|-1|null
date|127.0.0.1|undone|G|null|null|3001|127.0.0.1|persist|pub|-1|md5
date|127.0.0.1|again|G|dev|null|3001|127.0.0.1|persist|pub|-1|md5
date|127.0.0.1|again|G|dev|null|3002|127.0.0.1|persist|remove|-1|null
date|127.0.0.1|again|G|dev|null|3003|127.0.0.1|persist|pub|-1|md5
date|cut off`
	home := homeWithFiles(t, map[string]string{"logs/config-trace.log": log, firstNodeMarker: ""})
	if err := os.Chtimes(filepath.Join(home, firstNodeMarker), time.Time{}, time.UnixMilli(2000)); err != nil {
		t.Fatal(err)
	}
	if got := EarlyDeletions(home, StartedFirstAt(home)); len(got) != 1 || got[configs.NewKey("", "G", "undone")].UnixMilli() != 3000 {
		t.Errorf("got %v, want only undone in the public namespace", got)
	}
}

func TestDisableDefaultAdmin(t *testing.T) {
	const schema = "CREATE TABLE users (a int);\nINSERT INTO users (a) VALUES ('$2a$10');\r\nINSERT INTO roles (a) VALUES (1);\n"
	home := homeWithFiles(t, map[string]string{schemaFile: schema})
	after := func(errs ...error) string {
		text, err := os.ReadFile(filepath.Join(home, schemaFile))
		if err := errors.Join(append(errs, err)...); err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	if got := after(DisableDefaultAdmin(home), DisableDefaultAdmin(home)); strings.Count(got, "--") != 2 || strings.Contains(got, "\nINSERT") {
		t.Errorf("got %q, want both inserts as comments", got)
	}
	if got := after(EnableDefaultAdmin(home)); got != schema {
		t.Errorf("got %q, want the original", got)
	}
}

func homeWithFiles(t *testing.T, contents map[string]string) string {
	home := t.TempDir()
	for name, content := range contents {
		name = filepath.Join(home, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return home
}
