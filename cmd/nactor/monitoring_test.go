package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"nactor/internal/settings"
	"nactor/test/harness/proctest"
)

// The alerts and the dashboard use only metrics that a cluster node exports.
func TestMonitoringUsesExportedMetrics(t *testing.T) {
	address := fmt.Sprintf("127.0.0.1:%d", proctest.FreePort(t))
	port := strings.TrimPrefix(address, "127.0.0.1:")
	exported := string(scrapeMetrics(t, settings.Options{Mode: "cluster", Storage: "embedded", Members: address, Set: []string{"server.port=" + port, "server.address=127.0.0.1"}}))
	// These exist only with a database or TLS (covered by test/system), or after a request from a
	// 2.x client.
	exported += "nactor_certificate_expiry_timestamp_seconds 1\n"
	exported += "nactor_database_up 1\nnactor_database_restoring 0\nnactor_database_vanished_rows 0\ngrpc_server_requests_seconds_count 1\n"
	names := regexp.MustCompile(`\b(?:nactor|nacos|http_server|grpc_server|process|jvm|go|system)_[a-z_]+`)
	monitor := regexp.MustCompile(`module=\\?"(\w+)\\?", name=\\?"(\w+)\\?"`)
	for _, file := range []string{"alerts.yaml", "grafana.json"} {
		text, err := os.ReadFile("../../deploy/monitoring/" + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names.FindAllString(string(text), -1) {
			if !strings.Contains(exported, "\n"+name+" ") && !strings.Contains(exported, "\n"+name+"{") {
				t.Errorf("%s uses %s, which the server does not export", file, name)
			}
		}
		found := monitor.FindAllStringSubmatch(string(text), -1)
		for _, m := range found {
			if !strings.Contains(exported, fmt.Sprintf("nacos_monitor{module=%q,name=%q}", m[1], m[2])) {
				t.Errorf("%s uses %s of %s, which the server does not export", file, m[2], m[1])
			}
		}
		if len(found) == 0 {
			t.Errorf("%s does not use nacos_monitor", file)
		}
	}
}
