package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func writeInHome(t *testing.T, dir, name, text string) {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Each of these may make Nacos require a login. The server starts without authentication, and says why.
func TestUnappliedAuth(t *testing.T) {
	const on, off, flag = keyAuth + "=true", keyAuth + "=false\n", "-D" + keyAuth
	for _, tt := range []struct{ file, text, lines, want string }{
		{"init.d/custom.properties", "\ufeff" + on + "\r\n", off, "OFF, although init.d/custom.properties sets " + keyAuth},
		{"conf/application-prod.properties", keyAdminAuth + "=true", "", "OFF for /v3/admin, although conf/application-prod.properties"},
		{"conf/application.yml", "a: 1\n---\nnacos:\n  core.auth:\n    enabled: true\n", off, "conf/application.yml"},
		{"etc/auth.properties", on, "spring.config.location=optional:file:etc/auth.properties", "etc/auth.properties"},
		{"bin/startup.sh", `secure && JAVA_OPT="${JAVA_OPT} ` + flag + `=true"`, "", "bin/startup.sh"},
		{"bin/startup.sh", `if [ -n "$A" ]; then JAVA_OPT="` + flag + `=${A}"; fi`, "$A=true", "bin/startup.sh"},
		{"", "", "$JVM_XMS=1g " + flag + "=true", "variable JVM_XMS"},

		{"", "", "", ""},
		{"", "", on + "\n$NACOS_AUTH_TOKEN=" + "abcdefghijklmnopqrstuvwxyz.0123456789", ""},
		{"init.d/custom.properties", off, "", ""},
		{"conf/application-prod.yml", "a: [", "", ""},
		{"bin/startup.sh", "  # " + flag + "=true", "", ""},
	} {
		dir := home(t, nil)
		if tt.file != "" {
			writeInHome(t, dir, tt.file, tt.text)
		}
		c, err := loadLines(t, dir, tt.lines)
		if err != nil {
			t.Fatalf("%+v: %v", tt, err)
		}
		got := c.Raw.UnappliedAuth()
		if tt.want == "" && len(got) > 0 || tt.want != "" && (len(got) != 1 || c.Access.Required || !strings.Contains(fmt.Sprint(got), tt.want)) {
			t.Errorf("%+v: %q", tt, got)
		}
		if strings.HasPrefix(tt.file, "init.d") && !strings.Contains(fmt.Sprint(c.Warnings), tt.file+" is not read") {
			t.Errorf("%s is not named in %q", tt.file, c.Warnings)
		}
	}
}

func TestAuthTurnedOnAfterStartup(t *testing.T) {
	dir := homeWithProperties(t, keyAuth+"=false")
	c := mustLoad(t, Options{Home: dir})
	writeInHome(t, dir, "conf/application.properties", keyAuth+"=true")
	if got := c.Raw.UnappliedAuth(); len(got) != 1 || !strings.Contains(got[0].Advice, "restart") {
		t.Errorf("%q", got)
	}
}

// Java ran without a login although its file asks for one, and a takeover is about to write that down.
func TestPendingChangeIsNoLaterEdit(t *testing.T) {
	off := Change{Key: keyAuth, Values: map[string]string{keyAuth: "false"}}
	c := mustLoad(t, Options{Home: homeWithProperties(t, keyAuth+"=true"), Changes: []Change{off}})
	if got := c.Raw.UnappliedAuth(); len(got) > 0 {
		t.Errorf("got %q", got)
	}
}
