//go:build ci || full

package conformance

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
)

func TestMain(m *testing.M) { os.Exit(proctest.Run(m)) }

type (
	sdk    = clienttest.SDK
	client = clienttest.Client
	args   = clienttest.Args
	host   = clienttest.Host
)

const group = clienttest.Group

// addrs are the host:port addresses that a scenario runs against: one server, or the members of a
// cluster.
type addrs []string

// server starts a server for one test. If NACTOR_ADDR is set, it returns those addresses and no
// process instead.
func server(t *testing.T) (at addrs, proc *proctest.Server) {
	t.Helper()
	if at := os.Getenv("NACTOR_ADDR"); at != "" {
		return strings.Split(at, ","), nil
	}
	proc = proctest.Start(t, t.TempDir())
	return addrs{proc.Addr}, proc
}

// stopPolling makes clients cache lists for an hour, so any change that they see was pushed.
func (at addrs) stopPolling(t testing.TB) {
	t.Helper()
	for _, entry := range []string{"pushCacheMillis", "defaultCacheMillis"} {
		if err := proctest.OK(proctest.Send(at[0], "", http.MethodPut, "/nacos/v1/ns/operator/switches?value=3600000&entry="+entry, "")); err != nil {
			t.Fatalf("set %s: %v", entry, err)
		}
	}
}

// all reports whether ok is true for the service's hosts on every server.
func (at addrs) all(t testing.TB, namespace, group, service string, ok func([]host) bool) bool {
	t.Helper()
	for _, addr := range at {
		if !ok(listHosts(t, addr, namespace, group, service)) {
			return false
		}
	}
	return true
}

// count returns a condition for [addrs.all] that there are exactly n hosts.
func count(n int) func([]host) bool { return func(h []host) bool { return len(h) == n } }

// listHosts queries the server directly for the hosts of a service.
func listHosts(t testing.TB, addr, namespace, group, service string) []host {
	t.Helper()
	q := url.Values{"serviceName": {service}, "groupName": {group}, "namespaceId": {namespace}}
	a, err := proctest.Send(addr, "", http.MethodGet, "/nacos/v1/ns/instance/list?"+q.Encode(), "")
	if err != nil {
		return nil // the server is restarting
	}
	var v struct {
		Hosts []struct {
			host
			ClusterName string
		}
	}
	if a.Code != http.StatusOK || json.Unmarshal([]byte(a.Body), &v) != nil {
		t.Logf("list of %s: %.200s", service, a)
		return nil
	}
	var out []host
	for _, h := range v.Hosts {
		h.Cluster = h.ClusterName
		out = append(out, h.host)
	}
	return out
}
