package settings

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestDNS(t *testing.T) {
	options := func(set ...string) Options {
		for i := range set {
			set[i] = "nacos.naming.dns." + set[i]
		}
		return Options{Home: t.TempDir(), Mode: "standalone", Environ: []string{}, Set: set}
	}
	want := DNS{
		BindAddress: "127.0.0.1", Port: 5353, Suffix: "nacos", Namespace: "public", DefaultGroup: "DEFAULT_GROUP",
		TTL: 5 * time.Second, ForwardTimeout: 3 * time.Second,
	}
	if got := mustLoad(t, options("namespace=")).DNS; !reflect.DeepEqual(got, want) {
		t.Errorf("the defaults are %+v", got)
	}
	got := mustLoad(t, options("domain-suffix=.svc.example.", "forward-servers=127.0.0.2, localhost:54,[::1]:55,::1,[::1]")).DNS
	if servers := strings.Join(got.ForwardServers, " "); got.Suffix != "svc.example" || servers != "127.0.0.2:53 localhost:54 [::1]:55 [::1]:53 [::1]:53" {
		t.Errorf("got %+v", got)
	}
	spring := mustLoad(t, options("forwardEnabled=true", "forward-servers[0]=127.0.0.2", "forward-servers[1]=127.0.0.3", "forward-refresh-interval-seconds=60"))
	if !spring.DNS.Forward || len(spring.DNS.ForwardServers) != 2 || len(spring.Warnings) > 0 {
		t.Errorf("in Spring's other spellings: %+v, %q", spring.DNS, spring.Warnings)
	}
	if c := mustLoad(t, options("forward-enabled=true")); c.DNS.Forward || len(c.Warnings) != 1 {
		t.Errorf("without upstream servers: %+v, %q", c.DNS, c.Warnings)
	}
	for _, bad := range []string{"port=65536", "ttl=-1", "domain-suffix=.", "domain-suffix=a..b", "bind-address=a b", "forward-servers=localhost:0"} {
		name, _, _ := strings.Cut(bad, "=")
		if _, err := Load(options(bad)); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", bad, err)
		}
	}
}
