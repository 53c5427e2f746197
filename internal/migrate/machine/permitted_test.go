//go:build linux

package machine

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"nactor/internal/migrate/machine/launcher"
)

func TestCheckPermitted(t *testing.T) {
	t.Setenv("PATH", "")
	const bare = "systemctl restart nacos"
	unit := func(active bool) *launcher.Launcher {
		return &launcher.Launcher{Name: "nacos.service", Manager: launcher.Systemd, Active: active}
	}
	const polkit = "systemctl --no-ask-password start nacos.service"
	for _, tt := range []struct {
		line    string
		root    bool
		owner   *launcher.Launcher
		allowed string // the one command that sudo permits, or that succeeds
		want    string
	}{
		{line: ""},
		{line: bare, root: true},
		{line: bare, owner: unit(true), want: "write 'sudo -n " + bare + "'.*'app ALL=.root. NOPASSWD: " + bare + "'"},
		{line: "/bin/" + bare, want: "denied"},
		{line: bare, owner: unit(true), allowed: polkit},
		{line: bare, owner: unit(false), allowed: polkit, want: "denied"}, // the trial would start it
		{line: "systemctl --user restart nacos"},
		{line: "service nacos restart", owner: unit(true), want: "denied"},
		{line: "/etc/init.d/nacos restart", owner: unit(true), want: "denied"},
		{line: "/etc/init.d/nacos restart"},
		{line: "supervisorctl -c /a restart g:nacos", want: `NOPASSWD: supervisorctl -c /a restart g\\:nacos`},
		{line: "sudo supervisorctl restart 'g:*' 'a?[1]'", want: regexp.QuoteMeta(`restart g\:\* a\?\[1\]'`)},
		{line: "sudo /opt/restart", want: `NOPASSWD: /opt/restart ""'.*all rights of root`},
		{line: "supervisorctl -c /a restart nacos", allowed: "supervisorctl -c /a pid"},
		{line: "sudo -n " + bare, allowed: bare},
		{line: "sudo " + bare, allowed: bare},
		{line: "sudo " + bare, want: "NOPASSWD: " + bare},
		{line: "/usr/bin/sudo -n -u ops " + bare, allowed: bare, want: "ALL=.ops."},
		{line: "sudo -n systemctl stop nacos && sudo -n systemctl start 'nacos'", allowed: "systemctl stop nacos", want: "NOPASSWD: systemctl start"},
		{line: "sh -c 'sleep 1; " + bare + "'", want: "denied"},
		{line: "sudo -n sh -c 'sleep 1; " + bare + "'", allowed: "sh -c sleep 1; " + bare},
		{line: "sudo -n sh -c 'sleep 1; " + bare + "'", want: "^[^\n]*NOPASSWD: sh -c sleep 1; " + bare + "'[^\n]*$"},
		{line: "ssh root@localhost sh -c '" + bare + "'"},
		{line: bare + " || sudo -n " + bare, allowed: bare},
		{line: "sudo -A " + bare},
	} {
		try := func(words []string) error {
			if strings.Join(words, " ") != tt.allowed {
				return errors.New("[Errno 13] Permission denied")
			}
			return nil
		}
		u := operator{
			name: "app", root: tt.root, owner: tt.owner,
			sudo:  func(_ context.Context, argv []string) error { return try(argv) },
			probe: func(_ context.Context, argv ...string) (string, error) { return "", try(argv) },
		}
		err := u.checkLine(t.Context(), tt.line)
		if (err == nil) != (tt.want == "") || !regexp.MustCompile(tt.want).MatchString(fmt.Sprint(err)) {
			t.Errorf("%s: got %v, want %q", tt.line, err, tt.want)
		}
	}
}
