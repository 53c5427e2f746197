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

func TestTakeoverKeepsTheLoginOfNacos3(t *testing.T) {
	const nacos3 = keyMainPort + "=8848 "
	type protection struct{ management, admin, console, trustsLocalhost bool }
	for lines, want := range map[string]protection{
		"server.port=8848":                    {trustsLocalhost: true},
		nacos3:                                {true, true, true, false},
		keyAdminAuth + "=true":                {true, true, true, false},
		nacos3 + keyAdminAuth + "=false":      {true, false, true, false},
		nacos3 + keyTrusted + "=127.0.0.1":    {true, true, true, true},
		nacos3 + KeyManagementAuth + "=false": {trustsLocalhost: true},
		nacos3 + keyAdminAuth + "=false " + keyConsoleAuth + "=false": {trustsLocalhost: true},
	} {
		home := t.TempDir()
		text := strings.ReplaceAll(lines, " ", "\n") + "\n"
		os.Mkdir(filepath.Join(home, "conf"), 0o755)
		os.WriteFile(filepath.Join(home, mainFile), []byte(text), 0o600)
		java := JavaCommand{Args: []string{"java", "--spring.config.additional-location=file:" + home + "/conf/"}}
		plan, err := PlanTakeover(home, java, nil)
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
		if want.management && (len(c.Raw.UnappliedAuth()) > 0 || !slices.ContainsFunc(plan.Lost, Change.Critical)) {
			t.Errorf("%s: got the findings %v, and a read-only file would lose only %v", lines, c.Raw.UnappliedAuth(), plan.Lost)
		}
		if java.NeedsChanges(home) {
			t.Errorf("%s: a rollback would keep the changes", lines)
		}
	}
}

func TestTakeoverSaysWhoMustLogIn(t *testing.T) {
	const strong = keyTokenSecret + "=YSBuZXcga2V5IHRoYXQgb25seSB0aGlzIHRlc3QgZXZlciB1c2Vz"
	for flag, want := range map[string]string{
		strong: "[]",
		keyTokenSecret + "=" + auth.DefaultNacosSecret: "tokens will be rejected",
		keyLegacyAdminAPI + "=true":                    "v1 and v2",
		keyAuthType + "=custom":                        "is not supported",
	} {
		plan, err := PlanTakeover(t.TempDir(), JavaCommand{Args: []string{"java", "-D" + keyDeployment + "=merged", "-D" + flag}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(append(plan.Problems, plan.ManagementProblems()...)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", flag, got, want)
		}
	}
}
