package settings

import (
	"fmt"
	"strings"
	"testing"
)

const (
	imageLogins  = "$NACOS_AUTH_TOKEN=" + secret + "\n$NACOS_AUTH_IDENTITY_KEY=who\n$NACOS_AUTH_IDENTITY_VALUE=a-node\n"
	identityKeys = keyIdentityHeader + "=who\n" + keyIdentityValue + "=a-node\n"
)

func TestSettingsThatMayBeOfNacos3(t *testing.T) {
	const off, switchesOff = "$NACOS_AUTH_ENABLE=false\n", "$NACOS_AUTH_ADMIN_ENABLE=false\n$NACOS_AUTH_CONSOLE_ENABLE=false\n"
	for _, tt := range []struct{ lines, yml, want string }{
		{lines: imageLogins, want: "set NACOS_AUTH_ENABLE"},
		{lines: imageLogins + "$NACOS_AUTH_ENABLE=", want: "set NACOS_AUTH_ENABLE"},
		{lines: imageLogins + "$NACOS_AUTH_CONSOLE_ENABLE=true", want: "set NACOS_AUTH_ENABLE"},
		{lines: imageLogins + switchesOff, want: "set NACOS_AUTH_ENABLE"},
		{lines: identityKeys + keyMainPort + "=8848", want: "set " + keyAuth},
		{lines: identityKeys + platform33 + server33, want: "set " + keyAuth},
		{lines: keyMainPort + "=8848", yml: keyIdentityHeader + ": who", want: "move them to"},
		{yml: keyIdentityHeader + ": who\n" + authPrefix33 + "type: nacos", want: "move them to"},

		{lines: imageLogins + "$NACOS_AUTH_ENABLE=true", want: "login=true management=false admin=true console=true"},
		{lines: imageLogins + off, want: "login=false management=true admin=true console=true"},
		{lines: imageLogins + "$JAVA_OPT=-D" + keyAuth + "=false", want: "login=false management=true"},
		{lines: imageLogins, yml: keyAuth + ": false", want: "login=false management=true"},
		{lines: identityKeys + keyMainPort + "=8848\n" + off, want: "login=false management=true"},
		{lines: imageLogins + off + "$NACOS_AUTH_ADMIN_ENABLE=false", want: "management=true admin=false console=true"},
		{lines: imageLogins + off + switchesOff, want: "login=false management=false admin=false console=false"},
		{lines: imageLogins + off + KeyManagementAuth + "=false", want: "login=false management=false"},

		// No Nacos 3 with a login has run on these.
		{lines: "$NACOS_AUTH_TOKEN=" + secret, want: "login=false management=false"},
		{lines: identityKeys, want: "login=false management=false"},
		{lines: platform33 + server33, want: "login=false management=false"},
	} {
		dir := home(t, nil)
		if tt.yml != "" {
			writeInHome(t, dir, "conf/application.yml", tt.yml)
		}
		c, err := loadLines(t, dir, tt.lines)
		got := fmt.Sprint(err)
		if err == nil {
			a := c.Access
			got = fmt.Sprintf("login=%t management=%t admin=%t console=%t", a.Required, a.Management, a.AdminAPI, a.ConsoleAPI)
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%q: got %s, want %s", tt.lines, got, tt.want)
		}
	}
}

// The version of a running Java ends the doubt, and later starts have the variables too.
func TestCarryoverEndsTheDoubtAboutNacos3(t *testing.T) {
	variables := strings.Fields(strings.ReplaceAll(imageLogins, "$", ""))
	for version, want := range map[string]bool{"2.2.3": false, "3.2.2": true} {
		dir := home(t, nil)
		plan, err := PlanCarryover(dir, JavaCommand{Args: []string{"java"}, Env: variables, Version: version}, variables)
		if err != nil {
			t.Fatal(err)
		}
		c := mustLoad(t, Options{Home: dir, Mode: string(Standalone), Environ: variables, Changes: plan.Changes})
		if c.Access.Required || c.Access.Management != want {
			t.Errorf("after Nacos %s, login=%t and management=%t", version, c.Access.Required, c.Access.Management)
		}
	}
}
