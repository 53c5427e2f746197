package javahome

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nactor/internal/configs"
)

// A rollback restores the full member list, even if steps are repeated or the home had no list.
func TestMembers(t *testing.T) {
	const self, all = "10.0.0.1:8848\n", "10.0.0.1:8848\n10.0.0.2:8848\n"
	for _, initial := range []string{all, ""} {
		home := t.TempDir()
		name := filepath.Join(home, membersFile)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if initial != "" {
			if err := os.WriteFile(name, []byte(initial), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		for _, step := range []struct {
			do         func() error
			list       string
			inRollback bool
		}{
			{func() error { return BeginRollback(home, strings.Fields(self), strings.Fields(all)) }, self, true},
			{func() error { return RestoreMembers(home) }, all, true},
			{func() error { return EndRollback(home) }, all, false},
		} {
			for range 2 {
				if err := step.do(); err != nil {
					t.Fatal(err)
				}
			}
			if content, _ := os.ReadFile(name); string(content) != step.list || InRollback(home) != step.inRollback {
				t.Errorf("the list is %q, InRollback %v; want %q, %v", content, InRollback(home), step.list, step.inRollback)
			}
			if step.inRollback && SavedMembers(home) != all {
				t.Errorf("the full list is %q", SavedMembers(home))
			}
		}
	}
}

// Java reads its cluster's switches from a file with this name and format.
func TestWriteSwitches(t *testing.T) {
	home, paused := t.TempDir(), []byte(`{"healthCheckEnabled":false}`)
	if err := WriteSwitches(home, paused); err != nil {
		t.Fatal(err)
	}
	const key = "com.alibaba.nacos.naming.domains.meta.00-00---000-NACOS_SWITCH_DOMAIN-000---00-00"
	name := filepath.Join(home, "data/naming/data", key)
	content, err := os.ReadFile(name)
	if want := `{"key":"` + key + `","timestamp":1,"value":{"healthCheckEnabled":false}}`; string(content) != want {
		t.Errorf("the file has %s, %v, want %s", content, err, want)
	}
	for _, written := range []string{string(content), "", "by Java"} {
		if written != "" {
			if err := os.WriteFile(name, []byte(written), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		err := RemoveSwitches(home, paused)
		if _, e := os.Stat(name); err != nil || (e == nil) != (written == "by Java") {
			t.Errorf("after %q was written, the file exists: %t, %v", written, e == nil, err)
		}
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
	if got := EarlyDeletions(filepath.Join(home, "logs", TraceFile), StartedFirstAt(home)); len(got) != 1 || got[configs.NewKey("", "G", "undone")].UnixMilli() != 3000 {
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
