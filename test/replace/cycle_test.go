package replace

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/naming/switchover"
	"nactor/test/clienttest"
	"nactor/test/javatest"
	"nactor/test/loadtest"
	"nactor/test/proctest"
)

var rounds = flag.String("rounds", "upgrade,downgrade,replace,return,upgrade,return,replace",
	"what TestThereAndBack does, in turn: upgrade and downgrade are the manual steps, replace and return the commands; "+
		"a round like return+downgrade+return names a way for each node")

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
	a, err := proctest.Send(n.Addr, "", http.MethodPost, "/nacos/v1/auth/login?username=nacos&password=nacos", "")
	if err := errors.Join(proctest.OK(a, err), json.Unmarshal([]byte(a.Body), &session)); err != nil {
		t.Fatal(err)
	}
	return session.AccessToken
}

// TestThereAndBack upgrades and downgrades real Java nodes in every way, with authentication, under a load
// that changes persistent data too. Nacos 1.4.6 and later cannot run as a cluster with embedded storage.
func TestThereAndBack(t *testing.T) {
	proctest.Long(t)
	proctest.Binary(t)
	for _, storage := range []string{"database", "embedded"} {
		t.Run(storage, func(t *testing.T) {
			nodes := javatest.Cluster(t, slices.Repeat([]string{javatest.Nacos1}, 3)...)
			if storage == "database" {
				useDatabase(t, nodes)
			}
			for _, n := range nodes {
				n.Configure("nactor.check.this-host=true\n" + authentication)
			}
			javatest.StartNodes(t, nodes)
			client := clienttest.Named("java-1.4.2").Run(t)
			client.Must(clienttest.Args{Op: "create", Servers: strings.Join(addresses(nodes), ","), Dir: t.TempDir(), User: "nacos", Password: "nacos"})
			c := &cluster{t: t, settle: settleTime, load: startLoadAs(t, nodes, adminToken(t, nodes[0]), withChurn(loadtest.Plan{
				Services: 10, Permanent: 30, Beat: [2]loadtest.Seconds{5, 5}, PersistentServices: 6, PersistentInstances: 12, Probed: true,
				Clients: []*clienttest.Client{client}, ClientServices: 6, ClientInstances: 18, Configs: 10, ChangingConfigs: 2, Lists: 20,
			}))}
			pause(t, 20*time.Second) // let the last changes age, as in a long-running cluster
			c.report("before")
			c.cycle(strings.Split(*rounds, ","), true)
		})
	}
}

// TestSimulatedThereAndBack mixes the manual steps with the commands.
func TestSimulatedThereAndBack(t *testing.T) {
	t.Parallel()
	proctest.Binary(t)
	c := &cluster{t: t, load: startLoad(t, javatest.Simulate(t, 3), withChurn(smallPlan))}
	c.report("before")
	all := []string{"upgrade", "downgrade", "replace+replace+upgrade", "return+downgrade+return", "replace"}
	if testing.Short() {
		all = []string{"upgrade", "downgrade+downgrade+return", "replace"}
	}
	c.cycle(all, false)
}

// cycle runs the rounds, and then closes double write. If interrupt is set, the first replace and the
// first return of the second node are interrupted and run again.
func (c *cluster) cycle(rounds []string, interrupt bool) {
	interruptAt := map[string]string{"replace": "[7/9]", "return": "[5/7]"}
	for _, round := range rounds {
		ways := strings.Split(round, "+")
		for i, n := range c.nodes {
			way := ways[i%len(ways)]
			c.markChanging(n)
			if step := interruptAt[way]; interrupt && i == 1 && step != "" {
				delete(interruptAt, way)
				cmd := launch(c.t, n, nil, way)
				cmd.waitForOutput(step)
				if err := errors.Join(cmd.Process.Signal(os.Interrupt), ignoreExit(cmd.wait())); err != nil {
					c.t.Fatal(err)
				}
			}
			c.change(n, way)
			pause(c.t, c.settle/4)
		}
		if ways[0] == "upgrade" || ways[0] == "replace" {
			proctest.Eventually(c.t, proctest.Timeout, "the cluster switches", func() bool { return c.explain(0).Mode == switchover.V2 })
		}
		pause(c.t, c.settle)
		c.judge(round, ways[(len(c.nodes)-1)%len(ways)] == "downgrade")
	}
	if last := rounds[len(rounds)-1]; strings.HasPrefix(last, "upgrade") || strings.HasPrefix(last, "replace") {
		const closeDoubleWrite = "/v1/ns/operator/switches?entry=doubleWriteEnabled&value=false"
		if err := c.endpoints[0].Do(http.MethodPut, closeDoubleWrite, nil, proctest.Timeout, nil); err != nil {
			c.t.Fatal(err)
		}
		c.ReadBack()
		c.judge("double write closed", false)
	}
}

// explain returns the state of the upgrade at a Nactor node, or nothing if it does not respond.
func (c *cluster) explain(node int) (e switchover.Explanation) {
	_ = c.endpoints[node].Get("/v1/ns/upgrade/ops/explain", &e)
	return e
}

// change upgrades or downgrades one node.
func (c *cluster) change(n *javatest.Node, way string) {
	c.t.Helper()
	c.t.Logf("%s of %s begins at %v", way, n.Addr, loadtest.Short(c.history.Now()))
	var storage []string
	if !n.External {
		storage = []string{"-p", "embedded"}
	}
	switch way {
	case "upgrade":
		c.upgradeManually(n, true, storage...)
	case "downgrade":
		c.downgradeManually(n)
	case "return":
		rollBack(c.t, n, storage...)
	default:
		replace(c.t, n)
	}
}

// judge fails the test if a persistent instance is lost or revived, once the writes have stopped. It
// logs what clients have seen meanwhile: while Java nodes disagree about owners, they fail writes
// and return stale lists. With repair, it first runs the command that ends a manual downgrade.
func (c *cluster) judge(what string, repair bool) {
	c.t.Helper()
	defer c.Quiet(c.t)()
	if err := c.report(what).Err(); err != nil {
		c.t.Log(err)
	}
	if repair {
		rollBack(c.t, c.nodes[len(c.nodes)-1])
	}
	proctest.Eventually(c.t, proctest.Timeout, what+": all nodes list exactly what is registered", func() error {
		errs := []error{c.Complete(c.endpoints...)}
		for i, e := range c.endpoints {
			revived, err := c.Revived(e)
			if len(revived) > 0 {
				err = fmt.Errorf("node %d lists the deregistered persistent instances %v", i, revived)
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
}
