package members

import (
	"testing"

	"nactor/internal/settings"
)

// A cluster needs a key as soon as any of its nodes has an address beyond loopback, or it requires a login.
func TestKeyIsRequired(t *testing.T) {
	const local, remote = "127.0.0.1", "192.0.2.1"
	for what, tt := range map[string]struct {
		cfg  *settings.Config
		want bool
	}{
		"all on loopback":          {&settings.Config{IP: local, Peers: peers(local)}, false},
		"this node is remote":      {&settings.Config{IP: remote, Peers: peers(local)}, true},
		"a member is remote":       {&settings.Config{IP: local, Peers: peers(local, remote)}, true},
		"a node to join is remote": {&settings.Config{IP: local, Join: peers(remote)}, true},
		"logins":                   {&settings.Config{IP: local, Peers: peers(local), Access: settings.Access{Required: true}}, true},
		"a console login":          {&settings.Config{IP: local, Peers: peers(local), Access: settings.Access{Management: true}}, true},
	} {
		tt.cfg.Mode = settings.Cluster
		if _, err := Key(tt.cfg); (err != nil) != tt.want {
			t.Errorf("%s: error %v; want one: %t", what, err, tt.want)
		}
	}
}
