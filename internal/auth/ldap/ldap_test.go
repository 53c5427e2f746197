package ldap

import (
	"log/slog"
	"net"
	"net/url"
	"strings"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/auth/ldap/ldaptest"
	"nactor/internal/tlsport/tlsporttest"
	"nactor/test/harness/proctest"
)

func TestAuthenticate(t *testing.T) {
	server := ldaptest.Start(t)
	otherCA := tlsporttest.NewAuthority(t, t.TempDir()).File
	const right = ldaptest.Password
	search := func(*Config) {}
	direct := func(c *Config) { c.BindDN = "cn={0}," + ldaptest.BaseDN }
	ldaps := func(ca string) func(*Config) {
		return func(c *Config) { c.URL, c.CAFile = &url.URL{Scheme: "ldaps", Host: server.TLSAddr}, ca }
	}
	startTLS := func(ca string) func(*Config) { return func(c *Config) { c.StartTLS, c.CAFile = true, ca } }
	for _, c := range []struct {
		name           string
		configure      func(*Config)
		user, password string
		want           any // the user's name, or an error
		logged         string
	}{
		{"search", search, "alice", right, "alice", ""},
		{"wrong password", search, "alice", "x", auth.ErrUnknownUser, ""},
		{"no password", search, "alice", "", auth.ErrUnknownUser, ""},
		{"huge password", search, "alice", strings.Repeat("x", 1<<20), auth.ErrUnknownUser, ""},
		{"unknown user", search, "bob", right, auth.ErrUnknownUser, ""},
		{"ambiguous user", search, "twin", right, auth.ErrUnknownUser, ""},
		{"padded name", search, "alice ", right, auth.ErrUnknownUser, ""},
		{"full-width name", search, "\uff41lice", right, auth.ErrUnknownUser, ""},
		{"direct, full-width name", direct, "\uff41lice", right, auth.ErrUnknownUser, ""},
		{"alias", func(c *Config) { c.BaseDN = ldaptest.AliasesDN }, "alice", right, "alice", ""},
		{"no alias", func(c *Config) { c.BaseDN = ldaptest.AliasesDN }, "reader", right, auth.ErrUnknownUser, ""},
		{"wildcard", search, "ali*", right, auth.ErrUnknownUser, ""},
		{"filter syntax", search, "alice)(uid=*", right, auth.ErrUnknownUser, ""},
		{"special characters", search, "a,b*(c)", right, "a,b*(c)", ""},
		{"ignored case", func(c *Config) { c.IgnoreCase = true }, "Alice", right, "alice", ""},
		{"other attribute", func(c *Config) { c.Attribute = "cn" }, "twin1", right, "twin1", ""},
		{"direct", direct, "alice", right, "alice", ""},
		{"direct, no password", direct, "alice", "", auth.ErrUnknownUser, ""},
		{"direct, unknown user", direct, "bob", right, auth.ErrUnknownUser, ""},
		{"direct, special characters", direct, "a,b*(c)", right, "a,b*(c)", ""},
		{"direct, DN syntax", func(c *Config) { c.BindDN = "cn={0},dc=org" }, "alice,dc=example", right, auth.ErrUnknownUser, ""},
		{"ldaps", ldaps(server.CAFile), "alice", right, "alice", ""},
		{"ldaps, untrusted", ldaps(otherCA), "alice", right, errUnavailable, "unknown authority"},
		{"StartTLS", startTLS(server.CAFile), "alice", right, "alice", ""},
		{"StartTLS, untrusted", startTLS(otherCA), "alice", right, errUnavailable, "unknown authority"},
		{"missing CA file", ldaps(otherCA + ".none"), "alice", right, errUnavailable, "read the CA certificates"},
		{"wrong bind password", func(c *Config) { c.BindPassword = "x" }, "alice", right, errUnavailable, "bind as cn=reader"},
		{"wrong base", func(c *Config) { c.BaseDN = "dc=none" }, "alice", right, errUnavailable, "search dc=none"},
		{"down", func(*Config) { server.Stop() }, "alice", right, errUnavailable, "refused"},
	} {
		cfg := Config{
			URL: &url.URL{Scheme: "ldap", Host: server.Addr}, Timeout: proctest.Timeout,
			BindDN: ldaptest.ReaderDN, BindPassword: right, BaseDN: ldaptest.BaseDN, Attribute: "uid",
		}
		c.configure(&cfg)
		var log strings.Builder
		name, err := New(cfg, slog.New(slog.NewTextHandler(&log, nil))).Authenticate(c.user, c.password)
		got := any(name)
		if err != nil {
			got = err
		}
		if got != c.want || !strings.Contains(log.String(), c.logged) || strings.Contains(log.String(), right) {
			t.Errorf("%s: got %v, want %v; log: %s", c.name, got, c.want, &log)
		}
	}
}

// A directory that does not respond fails the login, and the next ones without waiting.
func TestTimeout(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for _, c := range []Config{{URL: &url.URL{Scheme: "ldap"}}, {URL: &url.URL{Scheme: "ldap"}, StartTLS: true}, {URL: &url.URL{Scheme: "ldaps"}}} {
		c.URL.Host, c.Timeout, c.Attribute = silent.Addr().String(), 50*time.Millisecond, "uid"
		d := New(c, slog.New(slog.DiscardHandler))
		if _, err := d.Authenticate("alice", "x"); err != errUnavailable || d.retryAt.IsZero() {
			t.Errorf("%+v: %v, retry at %v", c, err, d.retryAt)
		}
	}
}
