package access

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"
)

func TestProtectedMode(t *testing.T) {
	var log strings.Builder
	mode := &ProtectedMode{Logger: slog.New(slog.NewTextHandler(&log, nil))}
	mode.Perimeter.Admitted = func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24")} }
	c := New(Config{Protected: mode})
	for served, headers := range map[bool][]string{
		true: {"", "10.0.0.1", "unknown, 198.51.100.9:4711", `for="[fd00::1]:80";by=203.0.113.2;host=203.0.113.2`, "for=_hidden"},
		false: {
			"203.0.113.2", "10.0.0.1,203.0.113.2", "203.0.113.2:4711, 10.0.0.1", "2001:db8::1", "[2001:db8::1]:80", "::ffff:203.0.113.2",
			"for=10.0.0.1, proto=https;For=203.0.113.2", `for="[2001:db8::1]"`, `for="203.0.113.2:_port"`,
		},
	} {
		for _, header := range headers {
			if err := c.CheckForwarded(header); (err == nil) != served {
				t.Errorf("%q: got %v, want served: %t", header, err, served)
			}
		}
	}
	for _, way := range []string{"turn authentication on", "nactor.auth.allowed-networks", "nacos.core.auth.enabled=false"} {
		if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, way) {
			t.Errorf("got the log %q, want one line with %q", got, way)
		}
	}
}
