package conformance

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"nactor/test/clienttest"
	"nactor/test/proctest"
)

func TestMain(m *testing.M) { os.Exit(proctest.Run(m)) }

type (
	sdk    = clienttest.SDK
	client = clienttest.Client
	args   = clienttest.Args
	host   = clienttest.Host
)

const group = clienttest.Group

// addrs are the servers, host:port each, that a scenario runs against: one, or the members
// of a cluster.
type addrs []string

// server returns a server for one test: a process of its own, or what NACTOR_ADDR names.
func server(t *testing.T) (at addrs, own *proctest.Server) {
	t.Helper()
	if at := os.Getenv("NACTOR_ADDR"); at != "" {
		return strings.Split(at, ","), nil
	}
	own = proctest.Start(t, t.TempDir())
	return addrs{own.Addr}, own
}

// stopPolling tells clients to cache lists for an hour, so what they learn was pushed.
func (at addrs) stopPolling(t testing.TB) {
	t.Helper()
	for _, entry := range []string{"pushCacheMillis", "defaultCacheMillis"} {
		if err := proctest.OK(proctest.Send(at[0], "", http.MethodPut, "/nacos/v1/ns/operator/switches?value=3600000&entry="+entry, "")); err != nil {
			t.Fatalf("set %s: %v", entry, err)
		}
	}
}

// all reports whether every server lists hosts of the service for which ok is true.
func (at addrs) all(t testing.TB, namespace, group, service string, ok func([]host) bool) bool {
	t.Helper()
	for _, addr := range at {
		if !ok(seen(t, addr, namespace, group, service)) {
			return false
		}
	}
	return true
}

// count is a condition for [addrs.all]: as many hosts.
func count(n int) func([]host) bool { return func(h []host) bool { return len(h) == n } }

// seen asks the server itself for the hosts of a service.
func seen(t testing.TB, addr, namespace, group, service string) []host {
	t.Helper()
	q := url.Values{"serviceName": {service}, "groupName": {group}, "namespaceId": {namespace}}
	a, err := proctest.Send(addr, "", http.MethodGet, "/nacos/v1/ns/instance/list?"+q.Encode(), "")
	if err != nil {
		return nil // between two lives of the server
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
