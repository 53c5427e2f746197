package settings

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAddressServerSettings(t *testing.T) {
	const lookup, domain, list = "nacos.core.member.lookup.type=address-server\n", "address.server.domain=127.0.0.9\n", "nacos.member.list=127.0.0.1\n"
	for _, tt := range []struct{ lines, variable, want, warning string }{
		{domain, "", "http://127.0.0.9:8080/nacos/serverlist", ""},
		{domain + lookup + list + "address.server.port=81\naddress.server.url=/a?b=c", "", "http://127.0.0.9:81/a?b=c", ""},
		{domain + "server.servlet.contextPath=/", "address_server_domain=::1", "http://[::1]:8080/serverlist", "address_server_domain differs"},
		{domain + list, "", "", "has no effect unless"},
		{lookup + list, "", "", "has no effect without"},
		{lookup + "address.server.domain=jmenv.tbsite.net", "", "", "never queried"},
	} {
		c := mustLoad(t, Options{Mode: "cluster", Home: homeWithProperties(t, tt.lines), Environ: []string{tt.variable}})
		if w := strings.Join(c.Warnings, "\n"); c.AddressServer != tt.want || !strings.Contains(w, tt.warning) || tt.warning == "" && w != "" {
			t.Errorf("%q: %q, %q", tt.lines, c.AddressServer, w)
		}
	}
}

func TestFetchMembers(t *testing.T) {
	for _, tt := range []struct {
		status     int
		body, want string
	}{
		{200, "10.0.0.1:8858\r\n10.0.0.2 # a comment\n", "[10.0.0.1:8858 10.0.0.2:8848]"},
		{200, "\n", "lists no members"},
		{200, "10.0.0.1\n<html>", "is not an address"},
		{200, strings.Repeat("10.0.0.1\n", 10_000), "larger than"},
		{503, "10.0.0.1", "503"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tt.status)
			io.WriteString(w, tt.body)
		}))
		peers, err := (&Config{AddressServer: server.URL, Port: 8848}).FetchMembers(t.Context())
		server.Close()
		if got := fmt.Sprint(peers, err); !strings.Contains(got, tt.want) || (err == nil) != (len(peers) > 0) {
			t.Errorf("%d %.30q: %s", tt.status, tt.body, got)
		}
	}
}
