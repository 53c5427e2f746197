package settings

import "testing"

// Nacos's settings raise the limits, and never lower them.
func TestLimits(t *testing.T) {
	type limits struct{ header, body, content, message, conns, perIP, warnings int }
	for text, want := range map[string]limits{
		"": {512 << 10, 2 << 20, 10 << 20, 10 << 20, 20_000, 10_000, 0},
		"server.max-http-header-size=8KB\nserver.tomcat.max-connections=8192\nmaxContent=1\nnacos.naming.service.metadata.length=4096": {512 << 10, 2 << 20, 10 << 20, 10 << 20, 20_000, 10_000, 0},
		"server.max-http-request-header-size=1MB\nserver.tomcat.max-http-post-size=-1\nmaxContent=20971520\nserver.tomcat.max-connections=30000\n" +
			"nacos.remote.server.grpc.sdk.max-inbound-message-size=20971520\nnacos.naming.service.metadata.length=2000000": {1 << 20, maxLimit, 20 << 20, 20 << 20, 30_000, 30_000, 1},
	} {
		c := mustLoad(t, Options{Home: homeWithProperties(t, text), Environ: []string{}})
		if got := (limits{c.HTTPMaxHeader, c.HTTPMaxBody, c.MaxContent, c.GRPCMaxMessage, c.HTTPMaxConns, c.HTTPMaxPerIP, len(c.Warnings)}); got != want {
			t.Errorf("%q: got %v, want %v; %q", text, got, want, c.Warnings)
		}
	}
}

func TestExplicitConnectionLimits(t *testing.T) {
	for set, want := range map[string][2]bool{
		"server.tomcat.max-connections=8192":  {false, false}, // it can only raise the limit
		"server.tomcat.max-connections=30000": {true, false},
		"nactor.http.max-connections=900":     {true, false},
		"nactor.grpc.max-clients=0":           {false, true},
	} {
		c := mustLoad(t, Options{Home: t.TempDir(), Mode: "standalone", Set: []string{set}})
		if got := [2]bool{c.HTTPMaxSet, c.GRPCMaxSet}; got != want {
			t.Errorf("%s: explicit for HTTP and gRPC: %v, want %v", set, got, want)
		}
	}
}
