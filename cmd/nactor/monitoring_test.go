package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"nactor/internal/settings"
	"nactor/test/proctest"
)

// The alerts and the dashboard ask for metrics that a node of a cluster has.
func TestMonitoringAsksForWhatIsThere(t *testing.T) {
	address := fmt.Sprintf("127.0.0.1:%d", proctest.FreePort(t))
	port := strings.TrimPrefix(address, "127.0.0.1:")
	told := string(metrics(t, settings.Options{Mode: "cluster", Storage: "embedded", Members: address, Set: []string{"server.port=" + port, "server.address=127.0.0.1"}}))
	// With a database only (test/system asks for it), and after a request of a client of 2.x.
	told += "nactor_database_up 1\ngrpc_server_requests_seconds_count 1\n"
	names := regexp.MustCompile(`\b(?:nactor|nacos|http_server|grpc_server|process|jvm|go|system)_[a-z_]+`)
	monitor := regexp.MustCompile(`module=\\?"(\w+)\\?", name=\\?"(\w+)\\?"`)
	for _, file := range []string{"alerts.yaml", "grafana.json"} {
		text, err := os.ReadFile("../../deploy/monitoring/" + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names.FindAllString(string(text), -1) {
			if !strings.Contains(told, "\n"+name+" ") && !strings.Contains(told, "\n"+name+"{") {
				t.Errorf("%s asks for %s, which the server does not tell", file, name)
			}
		}
		found := monitor.FindAllStringSubmatch(string(text), -1)
		for _, m := range found {
			if !strings.Contains(told, fmt.Sprintf("nacos_monitor{module=%q,name=%q}", m[1], m[2])) {
				t.Errorf("%s asks for %s of %s, which the server does not tell", file, m[2], m[1])
			}
		}
		if len(found) == 0 {
			t.Errorf("%s asks for nothing of nacos_monitor", file)
		}
	}
}
