//go:build ci || full

package system

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"nactor/internal/naming"
	"nactor/test/harness/proctest"
)

// A pod is taken offline and ends. With short lifetimes, its successor at that address is online.
func TestLifetimeSettings(t *testing.T) {
	t.Parallel()
	var args []string
	for _, setting := range []string{"expired-metadata.expired-time", "expired-metadata.interval", "empty-service.expired-time", "empty-service.interval"} {
		args = append(args, "--set", "nacos.naming.clean."+setting+"=200")
	}
	c := newClient(t, proctest.Start(t, t.TempDir(), args...).Addr)
	pod := func(enabled string) url.Values {
		return url.Values{"serviceName": {"orders"}, "ip": {"127.0.0.21"}, "port": {"8080"}, "enabled": {enabled}}
	}
	c.must(http.MethodPost, "/nacos/v1/ns/instance", pod("true"))
	c.must(http.MethodPut, "/nacos/v1/ns/instance", pod("false"))
	c.must(http.MethodDelete, "/nacos/v1/ns/instance", pod("false"))
	proctest.Eventually(t, naming.DefaultRules().OverrideTTL*3/4, "the service is removed", func() bool {
		return !strings.Contains(c.must(http.MethodGet, "/nacos/v1/ns/service/list", url.Values{"pageNo": {"1"}, "pageSize": {"9"}}), "orders")
	})
	c.must(http.MethodPost, "/nacos/v1/ns/instance", pod("true"))
	if list := c.must(http.MethodGet, "/nacos/v1/ns/instance/list", url.Values{"serviceName": {"orders"}}); !strings.Contains(list, "127.0.0.21") {
		t.Errorf("the successor is not listed: %s", list)
	}
}
