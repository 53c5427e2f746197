//go:build (ci || full) && linux

package faults

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"syscall"

	"nactor/internal/configs"
	"nactor/test/harness/historytest"
	"nactor/test/harness/loadtest"
)

// durableAPI implements [historytest.Cluster] over HTTP. It does not use [loadtest.Endpoint], which
// retries when a connection breaks: each write must be sent at most once.
type durableAPI struct {
	nodes  []*node
	client *http.Client
}

func newDurableAPI(c *cluster) durableAPI {
	t := transport(c.network.dial)
	t.MaxIdleConnsPerHost = 64
	return durableAPI{c.nodes, &http.Client{Transport: t, Timeout: loadtest.WriteTimeout}}
}

func (d durableAPI) send(node int, method, path, casMD5 string) (status int, body string, err error) {
	req, err := http.NewRequest(method, "http://"+d.nodes[node].addr+"/nacos/v1"+path, nil)
	if err != nil {
		return 0, "", err
	}
	if casMD5 != "" {
		req.Header.Set("casMd5", casMD5)
	}
	resp, err := d.client.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b), err
}

func configPath(key historytest.Key) string { return "/cs/configs?group=G&dataId=" + key.String() }

// writeRequest returns the method and the path of a write.
func writeRequest(key historytest.Key, r historytest.Request) (method, path string) {
	instance := fmt.Sprintf("/ns/instance?ephemeral=false&port=80&serviceName=%s&ip=%s", key.Service(), key.IP())
	weight, enabled := fmt.Sprint("&weight=", r.Value.N), fmt.Sprint("&enabled=", !r.Value.Offline)
	const namespaces = "/console/namespaces?"
	switch {
	case r.Verb == historytest.Override:
		return http.MethodPut, instance + weight + enabled
	case r.Verb == historytest.PatchWeight:
		return http.MethodPatch, instance + weight
	case r.Verb == historytest.PatchEnabled:
		return http.MethodPatch, instance + enabled
	case r.Verb == historytest.Create:
		return http.MethodPost, fmt.Sprintf("%scustomNamespaceId=%v&namespaceName=%d", namespaces, key, r.Value.N)
	case r.Verb == historytest.Rename:
		return http.MethodPut, fmt.Sprintf("%snamespace=%v&namespaceShowName=%d", namespaces, key, r.Value.N)
	case r.Verb == historytest.Delete:
		return http.MethodDelete, map[historytest.Kind]string{
			historytest.Config: configPath(key), historytest.Instance: instance, historytest.Namespace: namespaces + "namespaceId=" + key.String(),
		}[key.Kind]
	case key.Kind == historytest.Instance:
		return http.MethodPost, instance + weight
	}
	return http.MethodPost, fmt.Sprint(configPath(key), "&content=", r.Value.N)
}

func (d durableAPI) Write(node int, key historytest.Key, r historytest.Request) historytest.Outcome {
	method, path := writeRequest(key, r)
	casMD5 := ""
	if r.Verb == historytest.CAS {
		casMD5 = configs.MD5(strconv.Itoa(r.From.N))
	}
	status, body, err := d.send(node, method, path, casMD5)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return historytest.NotSent
	case err != nil, status == http.StatusServiceUnavailable, status == http.StatusRequestTimeout: // 408 after a pause
	case status == http.StatusOK && (body == "true" || body == "ok"):
		return historytest.Acknowledged
	case r.Verb == historytest.Create && body == "false",
		r.Verb == historytest.CAS && strings.Contains(body, configs.ErrStale.Error()),
		method == http.MethodPatch && strings.Contains(body, "no matched ip found"):
		return historytest.Rejected
	default:
		d.nodes[node].c.t.Errorf("%s %s through node %d: unexpected response: %d %s", method, path, node, status, body)
	}
	return historytest.Unknown
}

func (d durableAPI) Read(node int, key historytest.Key) (v historytest.Value, ok bool) {
	path := configPath(key)
	switch key.Kind {
	case historytest.Instance: // unlike the list for clients, the catalog has offline instances
		path = "/ns/catalog/instances?clusterName=DEFAULT&pageNo=1&pageSize=10000&serviceName=" + key.Service()
	case historytest.Namespace:
		path = "/console/namespaces?show=all&namespaceId=" + key.String()
	}
	status, body, err := d.send(node, http.MethodGet, path, "")
	if err != nil || status != http.StatusOK {
		return v, err == nil && (status == http.StatusNotFound || strings.Contains(body, key.String()+" does not exist"))
	}
	if key.Kind == historytest.Config {
		v.N, err = strconv.Atoi(body)
		return v, err == nil
	}
	var got struct {
		Name int `json:"namespaceShowName,string"`
		List []struct {
			IP      string
			Weight  float64
			Enabled bool
		}
	}
	err = json.Unmarshal([]byte(body), &got)
	v.N = got.Name
	for _, in := range got.List {
		if in.IP == key.IP() {
			v = historytest.Value{N: int(in.Weight), Offline: !in.Enabled}
		}
	}
	return v, err == nil
}
