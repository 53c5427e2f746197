package access

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"
)

func TestProtectedMode(t *testing.T) {
	var log strings.Builder
	c := New(Config{Protected: &ProtectedMode{
		Logger:      slog.New(slog.NewTextHandler(&log, nil)),
		OwnNetworks: func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("198.51.100.7/24")} },
	}})
	for served, addresses := range map[bool]string{
		true:  "127.0.0.9 ::1 10.1.2.3 172.31.0.1 192.168.0.1 fd00::1 169.254.0.1 fe80::1%eth0 100.64.0.1 100.127.255.255 198.51.100.200",
		false: "203.0.113.2 172.32.0.1 100.128.0.1 198.51.101.1 2001:db8::1",
	} {
		for address := range strings.FieldsSeq(addresses) {
			if err := c.CheckPeer(netip.MustParseAddr(address)); (err == nil) != served {
				t.Errorf("%s: got %v, want served: %t", address, err, served)
			}
		}
	}
	got := log.String()
	if strings.Count(got, "\n") != 1 || !strings.Contains(got, "turn authentication on") || !strings.Contains(got, "nacos.core.auth.enabled=false") {
		t.Errorf("got the log %q, want one line with both ways out", got)
	}
}
