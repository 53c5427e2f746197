//go:build (ci || full) && linux

package cutover

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

// registrations are what the applications send, also to a server that has lost them.
var registrations = []string{
	`POST /instance serviceName=orders&ip=127.0.0.1&port=1&metadata={"zone":"a"}`,
	`POST /instance serviceName=orders&ip=127.0.0.1&port=2`,
	`POST /instance serviceName=orders&ip=127.0.0.1&port=3&metadata={"zone":"b"}`,
	`POST /instance serviceName=orders&ip=127.0.0.1&port=4&clusterName=east&weight=2.5`,
	`POST /instance serviceName=PAY@@cards&namespaceId=dev&ip=127.0.0.1&port=5`,
}

// operations are what an operator has done in Java.
var operations = []string{
	`PUT /instance serviceName=orders&ip=127.0.0.1&port=2&enabled=false`,
	`PUT /instance serviceName=orders&ip=127.0.0.1&port=3&weight=7&metadata={"canary":"yes"}`,
	`PUT /service serviceName=orders&protectThreshold=0.25&metadata={"owner":"订单组"}`,
	`POST /service serviceName=empty&protectThreshold=0.5`,
	`POST /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=6&weight=3&metadata={"role":"primary"}`,
	`POST /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=7`,
	`POST /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=8`,
	`PUT /instance serviceName=mysql&ephemeral=false&ip=127.0.0.1&port=7&enabled=false`,
	`PUT /cluster serviceName=DEFAULT_GROUP@@mysql&clusterName=DEFAULT&checkPort=3306&useInstancePort4Check=false&healthChecker={"type":"NONE"}`,
	`POST /instance serviceName=redis&ephemeral=false&ip=127.0.0.1&port=10`,
	`PUT /service serviceName=redis&protectThreshold=0.5`,
	`PUT /operator/switches entry=check&value=false`,
	`PUT /operator/switches entry=defaultCacheMillis&value=4000`,
}

func (c *cluster) client(n *javatest.Node) *nacosclient.Client {
	return nacosclient.New(n.Addr, nacosclient.Options{Token: func() string { return c.token }})
}

// send sends requests to the naming API of a node, whichever server it runs.
func (c *cluster) send(n *javatest.Node, requests ...string) {
	c.t.Helper()
	client := c.client(n)
	defer client.Close()
	for _, request := range requests {
		parts := strings.Fields(request)
		params, _ := url.ParseQuery(parts[2])
		if _, err := client.Send(c.t.Context(), parts[0], "/v1/ns"+parts[1], params); err != nil {
			c.t.Fatalf("%s: %v", request, err)
		}
	}
}

// instance has the fields that both servers must agree on.
type instance struct {
	Port                        int
	IP, ClusterName             string
	Weight                      float64
	Enabled, Healthy, Ephemeral bool
	Metadata                    map[string]string
}

// describeList returns the instances in a response, one on each line.
func describeList(body []byte) (string, error) {
	var resp struct{ Hosts, List []instance }
	err := json.Unmarshal(body, &resp)
	var lines []string
	for _, in := range slices.Concat(resp.Hosts, resp.List) {
		lines = append(lines, fmt.Sprintf("  %+v\n", in))
	}
	slices.Sort(lines)
	return strings.Join(lines, ""), err
}

// describe returns the switches, services and instances of a node, except the bulk services.
func (c *cluster) describe(ctx context.Context, n *javatest.Node) (string, error) {
	client := c.client(n)
	defer client.Close()
	body, err := client.Get(ctx, "/v1/ns/operator/switches", nil)
	if err != nil {
		return "", err
	}
	var switches naming.Switches
	if err := json.Unmarshal(body, &switches); err != nil {
		return "", err
	}
	keys, err := client.Keys(ctx)
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("%d services, switches %s\n", len(keys), toJSON(backup.SwitchesOf(&switches)))
	keys = slices.DeleteFunc(keys, func(k naming.Key) bool { return k.Namespace == bulkNamespace })
	slices.SortFunc(keys, naming.Key.Compare)
	for _, key := range keys {
		service, err := describeService(ctx, client, key)
		if err != nil {
			return "", err
		}
		text += service
	}
	return text, nil
}

func describeService(ctx context.Context, client *nacosclient.Client, key naming.Key) (string, error) {
	s, err := client.Settings(ctx, key)
	if s == nil {
		return "", err
	}
	text := toJSON(s.Content()) + "\n"
	for _, cluster := range []string{"DEFAULT", "east"} {
		body, err := client.Get(ctx, "/v1/ns/catalog/instances", url.Values{
			"namespaceId": {key.Namespace}, "serviceName": {key.Grouped()}, "clusterName": {cluster}, "pageNo": {"1"}, "pageSize": {"100"},
		})
		if err != nil && strings.Contains(err.Error(), "is not found") {
			continue
		}
		if err != nil {
			return "", err
		}
		list, err := describeList(body)
		if err != nil {
			return "", err
		}
		text += list
	}
	return text, nil
}

func toJSON(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

// data returns the description of a node's data.
func (c *cluster) data(n *javatest.Node) string {
	c.t.Helper()
	text, err := c.describe(c.t.Context(), n)
	if err != nil {
		c.t.Fatal(err)
	}
	return text
}

// checkData checks the data of the nodes, without waiting.
func (c *cluster) checkData(want string, nodes ...*javatest.Node) {
	c.t.Helper()
	for _, n := range nodes {
		if got := c.data(n); got != want {
			c.t.Fatalf("%s has\n%s\nwant\n%s", n.Addr, got, want)
		}
	}
}

// awaitData waits until the nodes have the given data.
func (c *cluster) awaitData(want string, nodes ...*javatest.Node) {
	c.t.Helper()
	for _, n := range nodes {
		proctest.Eventually(c.t, proctest.Timeout, n.Addr+" has the data", func() error {
			got, err := c.describe(c.t.Context(), n)
			if err == nil && got != want {
				err = fmt.Errorf("it has\n%s\nwant\n%s", got, want)
			}
			return err
		})
	}
}
