//go:build linux

package machine

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// sudoListing returns what "sudo -ll" of version 1.9.13 prints. An entry is "users|options|command|…".
func sudoListing(defaults, scoped string, entries ...string) string {
	text := "Matching Defaults entries for nacos on a:\n    env_reset, " + defaults + "\n\n"
	if scoped != "" {
		text += "Runas and Command-specific defaults for nacos:\n    " + scoped + "\n\n"
	}
	text += "User nacos may run the following commands on a:\n"
	for _, entry := range entries {
		parts := strings.Split(entry, "|")
		text += "\nSudoers entry:\n    RunAsUsers: " + parts[0] + "\n"
		if parts[1] != "" {
			text += "    Options: " + parts[1] + "\n"
		}
		text += "    Commands:\n\t" + strings.Join(parts[2:], "\n\t") + "\n"
	}
	return text
}

func TestSudoNeedsPassword(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"usr/systemctl": ""})
	if err := os.Symlink("usr", filepath.Join(dir, "bin")); err != nil {
		t.Fatal(err)
	}
	program := dir + "/usr/systemctl"
	call := sudoCall{program: program, args: "restart a:b/[c]", runAs: "root", groups: []string{"nacos"}}
	const all, free = "ALL||ALL", "root|!authenticate|"
	for name, tt := range map[string]struct {
		defaults, scoped string
		entries          []string
		want             bool
	}{
		"another command is free":   {entries: []string{all, free + "/usr/sbin/nft"}, want: true},
		"the last rule is free":     {entries: []string{all, free + program + ` restart a\:b/\[c\]`}},
		"an escaped wildcard":       {entries: []string{all, free + program + ` restart \*`}, want: true},
		"a later rule overrides it": {entries: []string{free + program, all}, want: true},
		"a later rule is unrelated": {entries: []string{free + program, "ALL||/bin/ls", "postgres||ALL", "ALL, !root||ALL"}},
		"other arguments":           {entries: []string{all, free + program + " restart b|" + program + ` ""`}, want: true},
		"another user":              {entries: []string{all, "postgres|!authenticate|ALL"}, want: true},
		"a wildcard":                {entries: []string{all, free + program + " restart *"}},
		"a regular expression":      {entries: []string{all, free + program + " ^re.* a:b/.c.$"}},
		"a directory":               {entries: []string{all, "#0|setenv, !authenticate|" + dir + "/usr/"}},
		"a linked directory":        {entries: []string{all, free + "sha224:d06a " + dir + "/bin/systemctl"}},
		"a default":                 {defaults: "!authenticate", entries: []string{all}},
		"a rule beats a default":    {defaults: "!authenticate", entries: []string{"ALL|authenticate|ALL"}, want: true},
		"an exempt group":           {defaults: "exempt_group=nacos", entries: []string{"ALL|authenticate|ALL"}},
		"another exempt group":      {defaults: "exempt_group=adm", entries: []string{all}, want: true},
		"a default for root":        {scoped: "Defaults>daemon, root !lecture, !authenticate", entries: []string{all}},
		"a default for the command": {scoped: "Defaults>root !lecture    Defaults!" + program + " !authenticate", entries: []string{all}},
		"defaults for others":       {scoped: "Defaults>adm !authenticate    Defaults!/bin/ls !authenticate", entries: []string{all}, want: true},
	} {
		if got := call.needsPassword(sudoListing(tt.defaults, tt.scoped, tt.entries...)); got != tt.want {
			t.Errorf("%s: needs a password: %t, want %t", name, got, tt.want)
		}
	}
}
