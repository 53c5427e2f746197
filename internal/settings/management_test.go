package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nactor/internal/auth"
)

func TestCarryoverKeepsTheLoginOfNacos3(t *testing.T) {
	const nacos3 = keyMainPort + "=8848 "
	type protection struct{ management, admin, console, trustsLocalhost bool }
	for lines, want := range map[string]protection{
		"server.port=8848":                    {trustsLocalhost: true},
		nacos3:                                {true, true, true, false},
		keyAdminAuth + "=true":                {true, true, true, false},
		nacos3 + keyAdminAuth + "=false":      {true, false, true, false},
		nacos3 + keyTrusted + "=127.0.0.1":    {true, true, true, true},
		nacos3 + KeyManagementAuth + "=false": {true, true, true, false},
		nacos3 + keyAdminAuth + "=false " + keyConsoleAuth + "=false": {trustsLocalhost: true},
	} {
		home := t.TempDir()
		text := strings.ReplaceAll(lines, " ", "\n") + "\n"
		os.Mkdir(filepath.Join(home, "conf"), 0o755)
		os.WriteFile(filepath.Join(home, mainFile), []byte(text), 0o600)
		java := JavaCommand{Args: []string{"java", "--spring.config.additional-location=file:" + home + "/conf/"}}
		plan, err := PlanCarryover(home, java, nil)
		if err != nil {
			t.Fatal(err)
		}
		os.WriteFile(filepath.Join(home, mainFile), []byte(ApplyChanges(text, plan.Changes)), 0o600)
		c, err := Load(Options{Home: home, Mode: string(Standalone), Environ: []string{}})
		if err != nil {
			t.Fatal(err)
		}
		a := c.Access
		if got := (protection{a.Management, a.AdminAPI, a.ConsoleAPI, a.Trusted != nil}); got != want {
			t.Errorf("%s: got %+v, want %+v", lines, got, want)
		}
		if findings := c.Raw.UnappliedAuth(); len(findings) > 0 {
			t.Errorf("%s: got the findings %v", lines, findings)
		}
		byDefault := want.management && strings.HasPrefix(lines, nacos3)
		if slices.ContainsFunc(plan.Lost, Change.Critical) != byDefault {
			t.Errorf("%s: a read-only file would lose %v", lines, plan.Lost)
		}
		if java.NeedsChanges(home) {
			t.Errorf("%s: a rollback would keep the changes", lines)
		}
	}
}

func TestCarryoverSaysWhoMustLogIn(t *testing.T) {
	const strong = keyTokenSecret + "=YSBuZXcga2V5IHRoYXQgb25seSB0aGlzIHRlc3QgZXZlciB1c2Vz"
	for flag, want := range map[string]string{
		strong: "[]",
		keyTokenSecret + "=" + auth.DefaultNacosSecret: "tokens will be rejected",
		keyLegacyAdminAPI + "=true":                    "v1 and v2",
		keyAuthType + "=custom":                        "is not supported",
	} {
		plan, err := PlanCarryover(t.TempDir(), JavaCommand{Args: []string{"java", "-D" + keyDeployment + "=merged", "-D" + flag}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(append(plan.Problems, plan.ManagementProblems()...)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", flag, got, want)
		}
	}
}

// Without the setting, this server would reject public addresses, and serve all others without a login.
func TestCarryoverWritesWhetherJavaRequiresLogin(t *testing.T) {
	for _, tt := range []struct{ version, flag, want string }{
		{"1.4.8", "", "false"},
		{"3.2.2", "", "false"},
		{"3.3.2", "", "true"},
		{"3.3.2", "-D" + keyAuth + "=false", "false"},
	} {
		plan, err := PlanCarryover(t.TempDir(), JavaCommand{Args: []string{"java", tt.flag}, Version: tt.version}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := plan.properties().Value(keyAuth); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

// Nacos 3.3 leaves the old row of a config that it deletes, and the compatible mode would serve that row.
func TestCarryoverEndsTheCompatibleMode(t *testing.T) {
	for _, tt := range []struct{ version, flag, want string }{
		{"3.2.4", "", ""},
		{"3.3.2", "", "false"},
		{"3.3.2", "-D" + keyCompatibleMode + "=true", "false"},
	} {
		plan, err := PlanCarryover(t.TempDir(), JavaCommand{Args: []string{"java", tt.flag}, Version: tt.version}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := plan.properties().Value(keyCompatibleMode); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
