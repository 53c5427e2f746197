package http

import (
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"

	"nactor/internal/auth/access"
	"nactor/internal/auth/access/accesstest"
)

func TestProtectedModeServesOnlyProbes(t *testing.T) {
	control, _ := accesstest.Control(t, func(c *access.Config) {
		c.Required = false
		c.Protected = &access.ProtectedMode{Logger: slog.New(slog.DiscardHandler)}
		c.Protected.Perimeter.Admitted = func() []netip.Prefix { return nil }
	})
	r := handlerRig(t, func(c *Config) { c.Access = control })
	r.from = &net.TCPAddr{IP: net.IPv4(203, 0, 113, 2), Port: 40000}
	for _, rt := range append(routes(), route{row: row{method: get, path: "/"}}) {
		got := r.send(rt.method, rt.path, "")
		rejected := got.code == 403 && strings.Contains(got.body, "nacos.core.auth.enabled=false")
		if rejected == rt.is(probe) {
			t.Errorf("%s %s: %v", rt.method, rt.path, got)
		}
	}

	r.from = remoteAddr // a proxy
	for rejected, requests := range map[bool][][]string{
		true: {{"X-Forwarded-For: 10.0.0.1", "x-forwarded-for: 203.0.113.2"}, {"X-Real-IP: 203.0.113.2"},
			{"X-Forwarded-For: 10.0.0.1", "X-Original-Forwarded-For: 203.0.113.2"}, {"Forwarded: for=203.0.113.2"}},
		false: {{"X-Forwarded-For: 10.0.0.1"}, nil},
	} {
		for _, headers := range requests {
			if got := r.send(get, "/v1/cs/configs?dataId=a&group=G", "", headers...); (got.code == 403) != rejected {
				t.Errorf("with %q: %v", headers, got)
			}
		}
	}
}

func TestDNSRebinding(t *testing.T) {
	const browser, foreign = "User-Agent: Mozilla/5.0", "Host: other.example:8848"
	for _, tt := range []struct {
		from     *net.TCPAddr
		headers  []string
		rejected bool
	}{
		{localAddr, []string{foreign, browser}, true},
		{localAddr, []string{foreign, browser, "X-Forwarded-For: 10.0.0.1", pageHeader + ": 1"}, true},
		{localAddr, []string{foreign, "User-Agent: Nacos-Java-Client:v1.4.2", "Accept-Language: en"}, true},
		{localAddr, []string{foreign, "User-Agent: Nacos-Java-Client:v1.4.2", "Accept-Language: "}, true},
		{&net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}, []string{foreign, browser}, true},

		{localAddr, []string{foreign, "User-Agent: Nacos-Java-Client:v1.4.2"}, false},
		{localAddr, []string{foreign, "User-Agent: node", "Accept-Language: *", "Sec-Fetch-Mode: cors"}, false},
		{localAddr, []string{"Host: localhost:8848", browser}, false},
		{localAddr, []string{"Host: [::1]:8848", browser}, false},
		{localAddr, []string{"Host: nacos:8848", browser}, false},
		{remoteAddr, []string{foreign, browser}, false},
	} {
		r := handlerRig(t, func(c *Config) { c.TrustedHosts = []string{"nacos"} })
		r.from = tt.from
		got := r.send("GET", "/v1/cs/configs?dataId=a&group=G", "", tt.headers...)
		if rejected := got.code == 403 && strings.Contains(got.body, "nactor.auth.trusted-hosts"); rejected != tt.rejected {
			t.Errorf("from %v with %q: %v", tt.from, tt.headers, got)
		}
	}
}

func TestOtherLocalUserIsNoAdministrator(t *testing.T) {
	for _, trustAll := range []bool{false, true} {
		r := handlerRig(t, func(c *Config) {
			c.TrustAllUsers = trustAll
			c.SameUser = func(_, _ netip.AddrPort) bool { return false }
		})
		got := r.send("GET", "/v1/auth/users?pageNo=1&pageSize=9", "")
		if rejected := got.code == 403 && strings.Contains(got.body, "set nactor.auth.trusted-networks=127.0.0.1"); rejected == trustAll {
			t.Errorf("all users are trusted: %t; got %v", trustAll, got)
		}
		for target, private := range map[string]string{
			"/v1/console/access":                   `"admin":true`,
			"/v1/console/server/state?checks=true": `"default_password":"false"`,
		} {
			if got := r.send("GET", target, ""); strings.Contains(got.body, private) != trustAll {
				t.Errorf("all users are trusted: %t; %s: %v", trustAll, target, got)
			}
		}
	}
}
