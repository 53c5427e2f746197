//go:build ci || full

package rolling

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/naming/switchover"
	"nactor/internal/sys/wake"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/javatest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// The flags of TestThereAndBack.
var (
	rounds = flag.String("rounds", "replace,return,upgrade,downgrade,replace",
		"what TestThereAndBack does, in turn: upgrade and downgrade are the manual steps, replace and return the commands; "+
			"a round like return+downgrade+return names a way for each node")
	bulkServices = flag.Int("bulk", 200, "services in TestThereAndBack that rarely change")
	bulkConfigs  = flag.Int("configs", 200, "configs in TestThereAndBack that never change")
	interrupt    = flag.Bool("interrupt", true, "TestThereAndBack interrupts one replace and one return, and runs them again")
)

// withChurn adds clients that keep registering and deregistering instances of both kinds, and that
// create and delete services.
func withChurn(p loadtest.Plan) loadtest.Plan {
	p.Instances, p.Life = p.Services, [2]loadtest.Seconds{8, 20}
	p.ChangingPersistent, p.PersistentLife = 2*p.PersistentServices, [2]loadtest.Seconds{8, 20}
	p.PassingServices, p.PassingLife = 4, [2]loadtest.Seconds{4, 10}
	return p
}

// authentication has the settings for both kinds of node, as the upgrade guide gives them.
const authentication = `nacos.core.auth.enabled=true
nacos.core.auth.server.identity.key=` + javatest.IdentityKey + `
nacos.core.auth.server.identity.value=` + javatest.IdentityValue + `
nacos.core.auth.default.token.secret.key=SecretKey012345678901234567890123456789012345678901234567890123456789
nacos.core.auth.plugin.nacos.token.secret.key=VGhpcyBrZXkgaXMgZm9yIHRoZSB0ZXN0cyB3aXRoIEphdmEgbm9kZXMgb25seQ==
nactor.cluster.key=a key for the tests with Java nodes`

func adminToken(t *testing.T, n *javatest.Node) string {
	var session struct{ AccessToken string }
	proctest.Eventually(t, proctest.Timeout, "the administrator logs in", func() error { // a new node knows no user at first
		a, err := proctest.Send(n.Addr, "", http.MethodPost, "/nacos/v1/auth/login?username=nacos&password=nacos", "")
		return errors.Join(proctest.OK(a, err), json.Unmarshal([]byte(a.Body), &session))
	})
	return session.AccessToken
}

// TestThereAndBack upgrades and downgrades real Java nodes in every way, with authentication, under a load
// that changes persistent data too. Nacos 1.4.6 and later cannot run as a cluster with embedded storage.
func TestThereAndBack(t *testing.T) {
	tier.Full(t)
	proctest.Binary(t)
	for _, storage := range []string{"database", "embedded"} {
		t.Run(storage, func(t *testing.T) {
			nodes := javatest.Cluster(t, slices.Repeat([]string{javatest.Nacos1}, 3)...)
			if storage == "database" {
				javatest.UseDatabase(t, nodes)
			}
			for i, n := range nodes {
				n.Configure("nactor.check.this-host=true\n" + authentication)
				// Nodes on one IP address would generate the same config IDs, and acknowledge inserts that fail.
				n.Configure(fmt.Sprint("nacos.core.snowflake.worker-id=", i+1))
			}
			client := clienttest.Named("java-1.4.8").Run(t)
			javatest.StartNodes(t, nodes)
			client.Must(clienttest.Args{Op: "create", Servers: strings.Join(addresses(nodes), ","), Dir: t.TempDir(), User: "nacos", Password: "nacos"})
			c := newCycle(t, startLoadAs(t, nodes, adminToken(t, nodes[0]), withChurn(loadtest.Plan{
				Services: 10, Permanent: 50, Beat: [2]loadtest.Seconds{5, 5}, PersistentServices: 4, PersistentInstances: 8, Probed: true,
				Clients: []*clienttest.Client{client}, ClientServices: 6, ClientInstances: 18, ClientChurn: true, Configs: 4, ChangingConfigs: 2, Lists: 10,
			})))
			c.settle = settleTime
			if *interrupt {
				c.interruptAt = map[string]string{"replace": "[7/", "return": "[5/"}
			}
			for i := range loadtest.BulkNamespaces {
				c.must(http.MethodPost, fmt.Sprintf("/v1/console/namespaces?customNamespaceId=%s&namespaceName=%[1]s", loadtest.BulkNamespace(i)))
			}
			c.fill(loadtest.Bulk{Services: *bulkServices, Twins: 8, Configs: *bulkConfigs, WriteEvery: 500 * time.Millisecond, Lists: 10})
			c.run(strings.Split(*rounds, ",")...)
		})
	}
}

// cycle upgrades and downgrades a cluster under load. It fails the test on any wrong list or lost write,
// but goes on, and prints a table of all steps at the end.
type cycle struct {
	cluster
	table
	interruptAt map[string]string // by command: the output at which it is interrupted once, on the second node
	twins       bool              // some addresses are in two clusters
	switched    bool              // to 2.0
}

func newCycle(t *testing.T, l *load) *cycle {
	c := &cycle{cluster: cluster{t: t, load: l}}
	t.Cleanup(func() { t.Logf("\n%v", &c.table) })
	return c
}

// fill adds the bulk of the registry.
func (c *cycle) fill(b loadtest.Bulk) {
	c.t.Helper()
	c.AddBulk(b)
	c.twins = b.Twins > 0
	resume := c.Quiet(c.t)
	for try := 0; ; try++ { // slow Java nodes lose writes on their own
		losses, err := c.Audit(false)
		if err == nil && len(losses) == 0 {
			break
		}
		c.t.Logf("before the upgrade, %d writes are lost: %v", len(losses), errors.Join(err, describe(losses)))
		if try == 3 {
			c.t.FailNow()
		}
		c.Redo(losses)
	}
	resume()
	c.RunBulk()
	c.report("before")
}

// run runs the rounds, and then closes double write if Nactor runs everywhere.
func (c *cycle) run(rounds ...string) {
	for _, round := range rounds {
		ways := strings.Split(round, "+")
		for i, n := range c.nodes {
			c.step(n, ways[i%len(ways)])
		}
		c.endRound("after "+round, func() {
			c.switched = ways[0] == "upgrade" || ways[0] == "replace"
			if c.switched {
				c.awaitSwitch()
			}
		})
	}
	if c.switched {
		c.endRound("double write closed", func() {
			c.must(http.MethodPut, "/v1/ns/operator/switches?entry=doubleWriteEnabled&value=false")
			c.ReadBack()
		})
	}
}

// must sends a request to the first node.
func (c *cycle) must(method, target string) {
	c.t.Helper()
	if err := c.endpoints[0].Do(method, target, nil, proctest.Timeout, nil); err != nil {
		c.t.Fatalf("%s %s: %v", method, target, err)
	}
}

// awaitSwitch waits for the switch to 2.0, which must wait for the operator if it hides instances.
func (c *cycle) awaitSwitch() {
	c.t.Helper()
	if c.twins {
		var e switchover.Explanation
		proctest.Eventually(c.t, proctest.Timeout, "the switch waits for accept-loss", func() error {
			e = c.explain(0)
			undecided := slices.ContainsFunc(e.Members, func(m switchover.MemberExplanation) bool { return m.Java || m.Ready == nil })
			if e.Mode != switchover.V2 && (undecided || e.Loss.Blocking == 0) {
				return fmt.Errorf("the status is %+v", e)
			}
			return nil
		})
		if e.Mode == switchover.V2 {
			c.t.Error("the cluster has switched and hides instances, although nobody has accepted that")
			return
		}
		c.must(http.MethodPut, "/v1/ns/upgrade/ops/accept-loss")
	}
	proctest.Eventually(c.t, proctest.Timeout, "the cluster switches", func() bool { return c.explain(0).Mode == switchover.V2 })
}

// explain returns the state of the upgrade at a Nactor node, or nothing if it does not respond.
func (c *cluster) explain(node int) (e switchover.Explanation) {
	_ = c.endpoints[node].Get("/v1/ns/upgrade/ops/explain", &e)
	return e
}

// step upgrades or downgrades one node, and judges what clients have seen meanwhile.
func (c *cycle) step(n *javatest.Node, way string) {
	c.t.Helper()
	node := slices.Index(c.nodes, n)
	if way == "downgrade" || way == "return" {
		c.RenewServices()
		start := loadtest.JavaStart{Node: node, ByHand: way == "downgrade", Listens: func() bool { return javaListens(n) }}
		if start.ByHand && node > 0 {
			start.Loading = func() bool { return n.Successor() == 0 }
		}
		if start.ByHand || node > 0 { // return pauses the first node before it listens
			c.history.AllowOverwrites(start)
		}
	}
	r := c.begin(fmt.Sprintf("%s %d", way, node))
	c.markChanging(n)
	end := c.history.Allow(loadtest.StaleHealth, loadtest.MissedPush)
	var storage []string
	if !n.External {
		storage = []string{"-p", "embedded"}
	}
	if n.External || node > 0 { // with embedded storage, the first Java node starts without users
		defer c.watchAccess(node, r.name)()
	}
	switch way {
	case "upgrade":
		c.upgradeManually(n, true, storage...)
	case "downgrade":
		c.downgradeManually(n)
	case "return":
		c.command(n, append([]string{way}, storage...)...)
	default:
		c.command(n, way)
	}
	r.took = c.history.Now() - r.from
	c.history.NodeUp(node)
	end()
	pause(c.t, c.settle/4)
	c.judge(r)
}

// watchAccess fails the test if a node rejects the load's token before stop is called.
func (c *cycle) watchAccess(node int, step string) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		target := "/nacos/v1/cs/configs?dataId=a&group=b&accessToken=" + c.endpoints[node].Token
		for wake.Sleep(ctx, 200*time.Millisecond) == nil {
			if a, _ := proctest.Send(c.nodes[node].Addr, "", http.MethodGet, target, ""); a.Code == http.StatusForbidden {
				c.t.Errorf("%s: the node rejects a valid token: %s", step, a.Body)
				return
			}
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

func javaListens(n *javatest.Node) bool {
	if java, _ := machine.FindJava(n.Home); java == nil {
		return false
	}
	conn, err := net.Dial("tcp", n.Addr)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// command runs replace or return. If it fails, so does the test, and it runs again.
func (c *cycle) command(n *javatest.Node, args ...string) {
	c.t.Helper()
	if at := c.interruptAt[args[0]]; at != "" && n == c.nodes[1] {
		delete(c.interruptAt, args[0])
		cmd := launch(c.t, n, nil, args...)
		cmd.waitForOutput(at)
		if err := errors.Join(cmd.Process.Signal(os.Interrupt), ignoreExit(cmd.wait())); err != nil {
			c.t.Fatal(err)
		}
	}
	if args[0] == "return" {
		defer deprioritizeInBackground(c.t, n)()
	}
	for _, flags := range [][]string{nil, nil, {"--force"}} {
		cmd := launch(c.t, n, nil, slices.Concat(args, flags)...)
		err := cmd.wait()
		if err == nil {
			return
		}
		c.t.Errorf("%s of %s: %v", args[0], n.Addr, err)
	}
	c.t.FailNow()
}

func (c *cycle) begin(name string) *row {
	r := &row{name: name, from: c.history.Now()}
	c.t.Logf("%s begins at %v", name, loadtest.Short(r.from))
	c.rows = append(c.rows, r)
	return r
}

// judge fails the test if clients have seen something wrong since the last row. A write may be
// rejected, since its client retries: the table shows for how long, and test/sim has the limits.
func (c *cycle) judge(r *row) {
	c.t.Helper()
	c.ReadSome()
	r.seen = c.checkNoViolations(r.name, loadtest.WriteFailed)
}

// endRound runs finish, lets the round show its effects, and audits the whole registry on every node.
func (c *cycle) endRound(name string, finish func()) {
	c.t.Helper()
	r := c.begin(name)
	finish()
	r.took = c.history.Now() - r.from
	pause(c.t, c.settle-c.settle/4-r.took)
	defer c.Quiet(c.t)()
	losses, err := c.Audit(c.switched)
	if err != nil || len(losses) > 0 {
		c.t.Errorf("%s: %d writes are lost:\n%v", name, len(losses), errors.Join(err, describe(losses)))
	}
	c.count(losses)
	c.Redo(losses)
	c.judge(r)
}

// describe returns some of the losses, spread over all.
func describe(losses []loadtest.Loss) (err error) {
	for i := 0; i < len(losses); i += len(losses)/8 + 1 {
		err = errors.Join(err, fmt.Errorf("on the nodes %v: %s", losses[i].Nodes, losses[i].Text))
	}
	return err
}
