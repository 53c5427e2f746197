//go:build ci || full

package update

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

const (
	user, password = "nacos", "only-for-this-test"
)

// scenario is a cluster configuration to upgrade.
type scenario struct {
	args             []string // for all nodes
	last             []string // extra arguments for the last node
	upgrade          string   // expected upgrade status before the rolling upgrade
	closeDoubleWrite bool     // double write is closed first
	auth             bool
	short            bool     // also runs with -tags ci
	pushes           bool     // providers and subscribers with 2.x clients are checked too
	clients          []string // official SDKs to connect
}

var scenarios = map[string]scenario{
	"1.x":    {last: []string{"--as-version=1.4.2"}, upgrade: "upgraded = false"},
	"closed": {upgrade: "upgraded = true", closeDoubleWrite: true, pushes: true},
	"double write, a cluster key, authentication, and a 2.x client": {
		short: true, upgrade: "upgraded = true", auth: true, pushes: true, clients: []string{"go-2.3.2"}, args: securedArgs,
	},
	"Java and Go clients": {
		upgrade: "upgraded = true", auth: true, clients: []string{"java-1.4.8", "java-2.5.1", "java-3.1.1", "go-1.1.6", "go-2.3.2"}, args: securedArgs,
	},
}

var securedArgs = []string{
	"--set", proctest.ClusterKey, "--set", "nacos.core.auth.enabled=true",
	"--set", "nacos.core.auth.plugin.nacos.token.secret.key=" + base64.StdEncoding.EncodeToString([]byte("signs the tokens of this test only")),
	"--set", "nactor.auth.admin-password=" + password,
}

// cluster is the three-node cluster under test.
type cluster struct {
	t     *testing.T
	specs []proctest.Spec
	nodes []*proctest.Server
	addrs []string
	token string // empty if authentication is off

	history   *loadtest.History
	endpoints []*loadtest.Endpoint
	load      *loadtest.Load
	apps      *applications // nil if the scenario has none
}

func start(t *testing.T, s scenario, binary string) *cluster {
	c := &cluster{t: t, specs: proctest.Cluster(t, 3), history: loadtest.NewHistory()}
	for i := range c.specs {
		c.specs[i].Binary = binary
		c.specs[i].Args = append(c.specs[i].Args, "--set", "nactor.upgrade.check-interval=500")
		c.specs[i].Args = append(c.specs[i].Args, s.args...)
		c.addrs = append(c.addrs, c.specs[i].Addr)
	}
	c.specs[2].Args = append(c.specs[2].Args, s.last...)
	c.nodes = proctest.StartAll(t, c.specs)
	if s.auth {
		proctest.Eventually(t, proctest.Timeout, "login works", c.login)
	}
	c.awaitUpgradeStatus(s.upgrade)
	if s.closeDoubleWrite {
		status, body := c.call(c.addrs[0], http.MethodPut, "/ns/operator/switches", url.Values{"entry": {"doubleWriteEnabled"}, "value": {"false"}})
		if status != http.StatusOK {
			t.Fatalf("double write is not closed: %d %s", status, body)
		}
		c.awaitUpgradeStatus("isDoubleWriteEnabled = false")
	}
	return c
}

// call sends a request to a node. Status 0 means that it did not respond.
func (c *cluster) call(addr, method, path string, params url.Values) (status int, body string) {
	if c.token != "" {
		params.Set("accessToken", c.token)
	}
	a, err := proctest.Send(addr, "", method, "/nacos/v1"+path+"?"+params.Encode(), "")
	if err != nil {
		return 0, err.Error()
	}
	return a.Code, a.Body
}

// connect starts an official client that knows all nodes.
func (c *cluster) connect(sdk string) *clienttest.Client {
	c.t.Helper()
	client := clienttest.Named(sdk).Run(c.t)
	client.Must(clienttest.Args{Op: "create", Servers: strings.Join(c.addrs, ","), Dir: c.t.TempDir(), User: user, Password: password})
	return client
}

// startLoad starts the load, including the named official clients.
func (c *cluster) startLoad(sdks ...string) {
	c.t.Helper()
	p := loadtest.Plan{
		Services: 10, Instances: 30, Permanent: 60, Beat: [2]loadtest.Seconds{1, 3}, Life: [2]loadtest.Seconds{4, 20},
		PersistentServices: 2, PersistentInstances: 6, PersistentLife: [2]loadtest.Seconds{4, 20}, Configs: 2, ChangingConfigs: 2, Lists: 50,
		ClientServices: len(sdks), ClientInstances: len(sdks),
	}
	for _, sdk := range sdks {
		p.Clients = append(p.Clients, c.connect(sdk))
	}
	for i, addr := range c.addrs {
		e := loadtest.NewEndpoint(i, addr, nil)
		e.Token = c.token
		c.endpoints = append(c.endpoints, e)
	}
	c.load = loadtest.Start(c.t, c.history, p, c.endpoints)
	c.load.Steady()
}

// check fails the test if a client has noticed anything. It first waits until an instance whose
// heartbeats were lost would be unhealthy.
func (c *cluster) check() {
	c.t.Helper()
	c.load.Sleep(naming.DefaultBeatTimeout + time.Second)
	if c.apps != nil {
		c.apps.Finish()
	}
	c.load.Halt()
	v := c.load.Check()
	c.t.Log("violations:", v)
	if err := v.Err(); err != nil {
		c.t.Error(err)
	}
}

func (c *cluster) login() bool {
	_, body := c.call(c.addrs[0], http.MethodPost, "/auth/login", url.Values{"username": {user}, "password": {password}})
	var session struct{ AccessToken string }
	if json.Unmarshal([]byte(body), &session) == nil {
		c.token = session.AccessToken
	}
	return c.token != ""
}

// awaitUpgradeStatus waits until all nodes report the same upgrade status.
func (c *cluster) awaitUpgradeStatus(what string) {
	c.t.Helper()
	for _, addr := range c.addrs {
		proctest.Eventually(c.t, proctest.Timeout, addr+" reports "+what, func() bool {
			_, body := c.call(addr, http.MethodGet, "/ns/upgrade/ops/metrics", url.Values{})
			return strings.Contains(strings.Join(strings.Fields(body), " "), what)
		})
	}
}

// replace stops node i and launches binary in its place; "" means the current build.
func (c *cluster) replace(i int, binary string) {
	c.t.Helper()
	c.history.NodeDown(i, false)
	c.nodes[i].Stop(proctest.Timeout)
	c.specs[i].Binary = binary
	c.nodes[i] = c.specs[i].Launch(c.t)
}

// replaceAndAwait replaces node i, and waits until it has rejoined the cluster.
func (c *cluster) replaceAndAwait(i int, binary string) {
	c.t.Helper()
	c.replace(i, binary)
	if err := c.nodes[i].Ready(proctest.Timeout); err != nil {
		c.t.Fatal(err)
	}
	c.history.NodeUp(i)
	c.checkReplication(c.addrs[i])
}

// replaceAll replaces all nodes with binary, one at a time.
func (c *cluster) replaceAll(binary string) {
	c.t.Helper()
	for i := range c.addrs {
		restart := func() { c.replaceAndAwait(i, binary) }
		if c.apps != nil {
			c.apps.during(i, restart)
		} else {
			restart()
		}
		time.Sleep(*pause)
	}
}

// checkReplication checks that nodes of any release form one cluster: a write to one is soon
// visible on the others.
func (c *cluster) checkReplication(addr string) {
	c.t.Helper()
	content := time.Now().String()
	params := func() url.Values { return url.Values{"dataId": {"updated"}, "group": {"DEFAULT_GROUP"}} }
	proctest.Eventually(c.t, proctest.Timeout, "a config is published at "+addr, func() bool {
		p := params()
		p.Set("content", content)
		status, _ := c.call(addr, http.MethodPost, "/cs/configs", p)
		return status == http.StatusOK
	})
	for _, other := range c.addrs {
		proctest.Eventually(c.t, proctest.Timeout, other+" has the config that was published at "+addr, func() bool {
			status, body := c.call(other, http.MethodGet, "/cs/configs", params())
			return status == http.StatusOK && body == content
		})
	}
}

// A cluster of the last release is upgraded node by node, and rolled back.
func TestUpdate(t *testing.T) {
	t.Parallel()
	old := lastReleaseBinary(t)
	proctest.Binary(t) // build now, not while a node is down
	for name, s := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !s.short {
				tier.Full(t)
			}
			sdks := s.clients
			if s.pushes {
				sdks = append([]string{goSDK}, sdks...)
			}
			for _, sdk := range sdks { // build first: it takes longer than the test
				_, err := clienttest.Named(sdk).Prepare()
				proctest.Require(t, err)
			}
			c := start(t, s, old)
			c.startLoad(s.clients...)
			if s.pushes {
				c.apps = startApplications(c)
			}
			for range *rounds {
				c.replaceAll("")
				c.replaceAll(old)
			}
			c.check()
		})
	}
}

// A node that supports only later peer protocol versions does not serve, and reports the
// incompatible node. The others keep running.
func TestIncompatibleProtocolVersion(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	later := futureBinary(t)
	c := start(t, scenario{upgrade: "upgraded = true"}, "")
	c.startLoad()
	c.replace(2, later)
	mismatch := c.addrs[2] + " speaks protocol versions 1001-1002"
	for _, addr := range c.addrs {
		proctest.Eventually(t, proctest.Timeout, addr+" says why "+c.addrs[2]+" is excluded", func() bool {
			_, body := c.call(addr, http.MethodGet, "/core/cluster/nodes", url.Values{})
			return strings.Contains(body, mismatch)
		})
	}
	proctest.Eventually(t, proctest.Timeout, "its readiness says why", func() bool {
		status, body := c.call(c.addrs[2], http.MethodGet, "/console/health/readiness", url.Values{})
		return status == http.StatusServiceUnavailable && strings.Contains(body, mismatch)
	})
	if list, err := c.endpoints[2].List(0); err == nil {
		t.Errorf("it lists instances: %v", list)
	}
	c.check()
	for i, n := range c.nodes {
		if !strings.Contains(n.Log("nacos.log"), mismatch) {
			t.Errorf("the log of node %d does not say why", i)
		}
	}
	c.replace(2, "") // roll back
	if err := c.nodes[2].Ready(proctest.Timeout); err != nil {
		t.Error(err)
	}
}
