package settings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// The variables of Nacos's container images have the same effect as in those images.
func TestImageVariables(t *testing.T) {
	c := mustLoad(t, Options{Home: t.TempDir(), Environ: []string{
		"MODE=cluster", "EMBEDDED_STORAGE=embedded", "NACOS_APPLICATION_PORT=9000", "NACOS_SERVERS=10.0.0.1:9000 10.0.0.2  10.0.0.3:9000",
		"NACOS_SERVER_IP=10.0.0.2", "FUNCTION_MODE=naming", "NACOS_AUTH_IDENTITY_KEY=k", "NACOS_AUTH_IDENTITY_VALUE=v", "JVM_XMS=1g", "NACOS_DEBUG=n",
	}})
	if c.Mode != Cluster || c.Storage != Embedded || c.Port != 9000 || fmt.Sprint(c.Peers) != "[10.0.0.1:9000 10.0.0.2:9000 10.0.0.3:9000]" ||
		c.IP != "10.0.0.2" || c.Functions != "naming" || c.Access.Identity != (Identity{"k", "v"}) {
		t.Errorf("%+v", c)
	}
	if want := []string{"these environment variables of Nacos's images are not supported and are ignored: JVM_XMS, NACOS_DEBUG"}; !slices.Equal(c.Warnings, want) {
		t.Errorf("%q", c.Warnings)
	}
	// Kubernetes sets such a variable for a service called nacos-server.
	if c := mustLoad(t, Options{Home: t.TempDir(), Environ: []string{"MODE=standalone", "NACOS_SERVER_PORT=tcp://10.0.0.1:1"}}); c.Mode != Standalone || c.Port != 8848 {
		t.Errorf("%+v", c)
	}
	env := newEnvironment([]string{"NACOS_REPLICAS=2", "SERVICE_NAME=nacos-headless", "POD_NAMESPACE=default"})
	if got := env.statefulSet("nacos-1", 8848); got != "nacos-0.nacos-headless.default.svc.cluster.local:8848,nacos-1.nacos-headless.default.svc.cluster.local:8848" {
		t.Errorf("the pods are %s", got)
	}
}

func TestProbePort(t *testing.T) {
	defer func(before func() bool) { onContainerHost = before }(onContainerHost)
	const variables = "$NACOS_AUTH_TOKEN=nil\n$NACOS_AUTH_IDENTITY_KEY=nil\n$NACOS_AUTH_IDENTITY_VALUE=nil\n$NACOS_AUTH_ENABLE=false\n$NACOS_AUTH_CONSOLE_ENABLE=true\n"
	const nacos3 = variables + "$KUBERNETES_SERVICE_HOST=127.0.0.1\n"
	for _, tt := range []struct {
		lines   string
		host    bool
		want    int
		warning bool
	}{
		{"", false, 0, false},
		{nacos3, false, 8080, false},
		{nacos3, true, 0, true},
		{nacos3 + "$NACOS_CONSOLE_PORT=tcp://10.0.0.1:80", false, 8080, false},
		{nacos3 + "nacos.console.port=8081", false, 8081, false},
		{nacos3 + "server.port=8080", false, 0, false},
		{variables, false, 0, true},
		{nacos3 + "$NACOS_CONSOLE_PORT=0", true, 0, false},
		{nacos3 + "$NACOS_CONSOLE_UI_ENABLED=false", false, 8080, false},
		{nacos3 + keyConsolePort + "=8080", false, 0, false},
		{"$NACOS_CONSOLE_PORT=8082", true, 8082, false},
	} {
		onContainerHost = func() bool { return tt.host }
		c, err := loadLines(t, home(t, nil), tt.lines)
		if err != nil {
			t.Fatal(err)
		}
		if c.ProbePort != tt.want || len(c.Warnings) > 0 != tt.warning {
			t.Errorf("%+v: port %d, %q", tt, c.ProbePort, c.Warnings)
		}
	}
}

// The Helm chart of Nacos finds its members with a plugin, and sets no key.
func TestMembersAdviceForHelmChart(t *testing.T) {
	c := mustLoad(t, Options{Home: t.TempDir(), Environ: []string{"SERVICE_NAME=nacos-hs", "POD_NAMESPACE=default", "EMBEDDED_STORAGE=embedded"}})
	if advice := c.MembersAdvice(); c.HasMembers() || !strings.Contains(advice, "NACOS_REPLICAS") || !strings.Contains(advice, "NACTOR_CLUSTER_KEY") {
		t.Error(c.Peers, advice)
	}
}

// No other pod takes over from a standalone server, so a delay would only prolong its outage.
func TestClusterNodeInAPodDelaysItsShutdown(t *testing.T) {
	const pod = "KUBERNETES_SERVICE_HOST=127.0.0.1 "
	for variables, want := range map[string]time.Duration{
		"MODE=cluster":                  0,
		pod + "MODE=cluster":            5 * time.Second,
		pod + "MODE=standalone":         0,
		pod + "NACTOR_SHUTDOWN_DELAY=0": 0,
	} {
		if c := mustLoad(t, Options{Home: t.TempDir(), Environ: strings.Fields(variables)}); c.ShutdownDelay != want {
			t.Errorf("%s: got %v, want %v", variables, c.ShutdownDelay, want)
		}
	}
}
