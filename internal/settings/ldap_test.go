package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestLDAP(t *testing.T) {
	dir := home(t, nil)
	load := func(lines string) (*Config, error) {
		return loadLines(t, dir, "nacos.core.auth.system.type=LDAP\n"+strings.ReplaceAll(lines, "~", "nacos.core.auth.ldap."))
	}
	for lines, want := range map[string]string{
		// Nacos 2.0 has only userdn. Later releases ship both spellings, and use userDn.
		"~url=ldaps://127.0.0.1/\n~userdn=cn={0},dc=a": "ldaps://127.0.0.1:636 cn={0},dc=a",
		"~basedc=dc=a\n~userDn=cn=admin,${~basedc}\n~password=x\n~userdn=cn={0},dc=a\n~ignore.partial.result.exception=true": "ldap://localhost:389 cn=admin,dc=a",
	} {
		c, err := load(lines)
		if err != nil {
			t.Fatalf("%s: %v", lines, err)
		}
		if got := fmt.Sprint(c.Access.LDAP.URL, " ", c.Access.LDAP.BindDN); got != want || len(c.Warnings) > 0 {
			t.Errorf("%s: %s, warnings %q", lines, got, c.Warnings)
		}
	}
	const required = "\nnacos.core.auth.enabled=true\nnacos.core.auth.plugin.nacos.token.secret.key=MDEyMzQ1Njc4OWFiY2RlZmdoaWprbG1ub3BxcnN0dXZ3eHl6"
	for line, key := range map[string]string{
		"~url=127.0.0.1:389": keyLDAPURL, "~url=ldap://127.0.0.1/dc=a": keyLDAPURL, "~filter.prefix=a)(b": keyLDAPAttribute, "~userDn=cn=a": keyLDAPPassword,
	} {
		if _, err := load(line + required); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: %v", line, err)
		}
		if c, err := load(line); err != nil || c.Access.LDAP != nil || len(c.Warnings) != 1 {
			t.Errorf("%s with authentication off: %v", line, err)
		}
	}
}
