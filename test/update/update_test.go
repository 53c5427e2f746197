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
	"nactor/test/clienttest"
	"nactor/test/loadtest"
	"nactor/test/proctest"
)

const (
	user, password = "nacos", "only-for-this-test"
)

// setting is a way to run a cluster.
type setting struct {
	args    []string // of all nodes
	last    []string // of the last node
	upgrade string   // what the cluster says of the upgrade before it is updated
	closes  bool     // double write is closed first
	signIn  bool
	short   bool     // runs under -short
	clients []string // official ones of 2.x that are connected
}

var settings = map[string]setting{
	"1.x":    {last: []string{"--as-version=1.4.2"}, upgrade: "upgraded = false"},
	"closed": {upgrade: "upgraded = true", closes: true},
	"double write, a key, sign-in, and a client of 2.x": {
		short: true, upgrade: "upgraded = true", signIn: true, clients: []string{"go-2.3.2"}, args: []string{
			"--set", "nactor.cluster.key=a key for this test: 3f9c1e77a0b2", "--set", "nacos.core.auth.enabled=true",
			"--set", "nacos.core.auth.plugin.nacos.token.secret.key=" + base64.StdEncoding.EncodeToString([]byte("signs the tokens of this test only")),
			"--set", "nactor.auth.admin-password=" + password,
		},
	},
}

// cluster are three nodes that are updated.
type cluster struct {
	t     *testing.T
	specs []proctest.Spec
	nodes []*proctest.Server
	at    []string // their addresses
	token string   // empty: authentication is off

	history   *loadtest.History
	endpoints []*loadtest.Endpoint
	load      *loadtest.Load
}

func start(t *testing.T, s setting, program string) *cluster {
	c := &cluster{t: t, specs: proctest.Cluster(t, 3), history: loadtest.NewHistory()}
	for i := range c.specs {
		c.specs[i].Binary = program
		c.specs[i].Args = append(c.specs[i].Args, "--set", "nactor.upgrade.check-interval=500")
		c.specs[i].Args = append(c.specs[i].Args, s.args...)
		c.at = append(c.at, c.specs[i].Addr)
	}
	c.specs[2].Args = append(c.specs[2].Args, s.last...)
	c.nodes = proctest.StartAll(t, c.specs)
	if s.signIn {
		proctest.Eventually(t, proctest.Timeout, "somebody can sign in", c.signIn)
	}
	c.awaitUpgradeStatus(s.upgrade)
	if s.closes {
		status, body := c.call(c.at[0], http.MethodPut, "/ns/operator/switches", url.Values{"entry": {"doubleWriteEnabled"}, "value": {"false"}})
		if status != http.StatusOK {
			t.Fatalf("double write is not closed: %d %s", status, body)
		}
		c.awaitUpgradeStatus("isDoubleWriteEnabled = false")
	}
	return c
}

// call sends a request to a node. Status 0 means that it did not respond.
func (c *cluster) call(at, method, path string, params url.Values) (status int, body string) {
	if c.token != "" {
		params.Set("accessToken", c.token)
	}
	a, err := proctest.Send(at, "", method, "/nacos/v1"+path+"?"+params.Encode(), "")
	if err != nil {
		return 0, err.Error()
	}
	return a.Code, a.Body
}

// startLoad starts the load, with the official clients that are named.
func (c *cluster) startLoad(sdks ...string) {
	c.t.Helper()
	p := loadtest.Plan{
		Services: 10, Instances: 30, Permanent: 60, Beat: [2]loadtest.Seconds{1, 3}, Life: [2]loadtest.Seconds{4, 20},
		PersistentServices: 2, PersistentInstances: 6, PersistentLife: [2]loadtest.Seconds{4, 20}, Configs: 2, ChangingConfigs: 2, Lists: 50,
		ClientServices: len(sdks), ClientInstances: len(sdks),
	}
	for _, sdk := range sdks {
		client := clienttest.Named(sdk).Run(c.t)
		client.Must(clienttest.Args{Op: "create", Servers: strings.Join(c.at, ","), Dir: c.t.TempDir(), User: user, Password: password})
		p.Clients = append(p.Clients, client)
	}
	for i, at := range c.at {
		e := loadtest.NewEndpoint(i, at, nil)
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
	c.load.Halt()
	v := c.load.Check()
	c.t.Log("violations:", v)
	if err := v.Err(); err != nil {
		c.t.Error(err)
	}
}

func (c *cluster) signIn() bool {
	_, body := c.call(c.at[0], http.MethodPost, "/auth/login", url.Values{"username": {user}, "password": {password}})
	var answer struct{ AccessToken string }
	if json.Unmarshal([]byte(body), &answer) == nil {
		c.token = answer.AccessToken
	}
	return c.token != ""
}

// awaitUpgradeStatus waits until all nodes report the same upgrade status.
func (c *cluster) awaitUpgradeStatus(what string) {
	c.t.Helper()
	for _, at := range c.at {
		proctest.Eventually(c.t, proctest.Timeout, at+" says "+what, func() bool {
			_, body := c.call(at, http.MethodGet, "/ns/upgrade/ops/metrics", url.Values{})
			return strings.Contains(strings.Join(strings.Fields(body), " "), what)
		})
	}
}

// run stops a node and starts another program in its place.
func (c *cluster) run(i int, program string) {
	c.t.Helper()
	c.history.NodeDown(i, false)
	c.nodes[i].Stop(proctest.Timeout)
	c.specs[i].Binary = program
	c.nodes[i] = c.specs[i].Launch(c.t)
}

// update replaces all nodes, one after the other, by another program.
func (c *cluster) update(program string) {
	c.t.Helper()
	for i, at := range c.at {
		c.run(i, program)
		if err := c.nodes[i].Ready(proctest.Timeout); err != nil {
			c.t.Fatal(err)
		}
		c.history.NodeUp(i)
		c.checkReplication(at)
		time.Sleep(*pause)
	}
}

// checkReplication checks that nodes of any release form one cluster: a write to one is soon
// visible on the others.
func (c *cluster) checkReplication(at string) {
	c.t.Helper()
	text := time.Now().String()
	params := func() url.Values { return url.Values{"dataId": {"updated"}, "group": {"DEFAULT_GROUP"}} }
	proctest.Eventually(c.t, proctest.Timeout, "a configuration is published at "+at, func() bool {
		p := params()
		p.Set("content", text)
		status, _ := c.call(at, http.MethodPost, "/cs/configs", p)
		return status == http.StatusOK
	})
	for _, other := range c.at {
		proctest.Eventually(c.t, proctest.Timeout, other+" has the configuration that was published at "+at, func() bool {
			status, body := c.call(other, http.MethodGet, "/cs/configs", params())
			return status == http.StatusOK && body == text
		})
	}
}

// A cluster of the last release is upgraded node by node, and rolled back.
func TestUpdate(t *testing.T) {
	t.Parallel()
	old := oldProgram(t)
	proctest.Binary(t) // now, not while a node is down
	for name, s := range settings {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !s.short {
				proctest.Long(t)
			}
			for _, sdk := range s.clients { // building it takes longer than the rest
				_, err := clienttest.Named(sdk).Prepare()
				proctest.Require(t, err)
			}
			c := start(t, s, old)
			c.startLoad(s.clients...)
			for range *rounds {
				c.update("")
				c.update(old)
			}
			c.check()
		})
	}
}

// A node that supports only later peer protocol versions does not serve, and reports the
// incompatible node. The others keep running.
func TestNoVersionInCommon(t *testing.T) {
	proctest.Long(t)
	t.Parallel()
	later := laterProgram(t)
	c := start(t, setting{upgrade: "upgraded = true"}, "")
	c.startLoad()
	c.run(2, later)
	speaks := c.at[2] + " speaks protocol versions 1001-1002"
	for _, at := range c.at {
		proctest.Eventually(t, proctest.Timeout, at+" says why "+c.at[2]+" takes no part", func() bool {
			_, body := c.call(at, http.MethodGet, "/core/cluster/nodes", url.Values{})
			return strings.Contains(body, speaks)
		})
	}
	proctest.Eventually(t, proctest.Timeout, "its readiness says why", func() bool {
		status, body := c.call(c.at[2], http.MethodGet, "/console/health/readiness", url.Values{})
		return status == http.StatusServiceUnavailable && strings.Contains(body, speaks)
	})
	if list, err := c.endpoints[2].List(0); err == nil {
		t.Errorf("it lists instances: %v", list)
	}
	c.check()
	for i, n := range c.nodes {
		if !strings.Contains(n.Log("nacos.log"), speaks) {
			t.Errorf("the log of node %d does not say why", i)
		}
	}
	c.run(2, "") // and back
	if err := c.nodes[2].Ready(proctest.Timeout); err != nil {
		t.Error(err)
	}
}
