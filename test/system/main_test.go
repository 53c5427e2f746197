//go:build ci || full

package system

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"testing"

	"nactor/test/harness/proctest"
)

func TestMain(m *testing.M) { os.Exit(proctest.Run(m)) }

// client sends requests to a server.
type client struct {
	t    testing.TB
	addr string
}

func newClient(t testing.TB, addr string) *client { return &client{t, addr} }

// do sends a request and returns the status and body. The parameters go in the form body for POST
// and PUT, and otherwise in the query. The error is a transport error.
func (c *client) do(method, path string, params url.Values) (int, string, error) {
	query, body := "?"+params.Encode(), ""
	if method == http.MethodPost || method == http.MethodPut {
		query, body = "", params.Encode()
	}
	a, err := proctest.Send(c.addr, "", method, path+query, body)
	return a.Code, a.Body, err
}

// must is like do, but fails the test unless the status is 200.
func (c *client) must(method, path string, params url.Values) string {
	c.t.Helper()
	code, body, err := c.do(method, path, params)
	if err != nil || code != http.StatusOK {
		c.t.Fatalf("%s %s?%s: %d %s %v", method, path, params.Encode(), code, body, err)
	}
	return body
}

type host struct {
	Weight  float64
	IP      string
	Port    int
	Healthy bool
}

// list returns the hosts of a service.
func (c *client) list(service string) []host {
	c.t.Helper()
	var v struct{ Hosts []host }
	body := c.must(http.MethodGet, "/nacos/v1/ns/instance/list", url.Values{"serviceName": {service}})
	if err := json.Unmarshal([]byte(body), &v); err != nil {
		c.t.Fatalf("list of %s: %v in %.200s", service, err, body)
	}
	return v.Hosts
}

func instance(service string, i int, more ...string) url.Values {
	v := url.Values{"serviceName": {service}, "ip": {fmt.Sprintf("127.%d.%d.%d", 10+i>>16, i>>8&255, i&255)}, "port": {"80"}}
	for j := 0; j+1 < len(more); j += 2 {
		v.Set(more[j], more[j+1])
	}
	return v
}
