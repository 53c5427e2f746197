//go:build full && linux

package apps

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

// settleTime is how long a phase goes on after its commands. By then, a copied instance has expired
// unless its client is back.
const settleTime = 40 * time.Second

const returnPhase = "return"

// overrideTime is how long after a return the overrides must still be there. Java drops them late.
// Nacos 2.2 would do so four minutes after the pause.
const overrideTime = 220 * time.Second

// The baseline keeps about the pace of a return to Nacos 1.x.
const (
	steadyTime      = 160 * time.Second
	restartInterval = 30 * time.Second // from a node's readiness to the stop of the next
)

// TestReplace replaces three real Nacos nodes, returns to them, and replaces them again.
func TestReplace(t *testing.T) {
	requireNacos(t)
	download(t)
	if !proctest.InOwnNetwork(t) {
		return
	}
	separateConsumer(t)
	m := newMigration(t)
	if !m.is1x {
		m.separateClients(t) // the replacement ends the earlier connections
	}
	if nacosclient.HasStaleReplicas(m.version) {
		m.avoidStaleReplicas(t)
	}
	if m.is1x {
		m.measureBaseline()
	}
	m.phase("replace", m.replace, true)
	m.fleet.journal.expectNactorLast(t)
	for range *roundsFlag {
		m.phase(returnPhase, m.rollBack, true)
		m.phase("replace-again", m.replace, true)
	}
	if !m.is1x && *compareFlag { // a later Nacos serves before it has any instances
		m.phase("return-without-firewall", func(t *testing.T) { m.upgrade(t, m.homes, "return", "--yes", "--firewall=false") }, false)
		m.phase("restart-of-nacos", m.restartAll, false)
	}
}

// TestNacosBaseline measures what the same clients see of Nacos without Nactor.
func TestNacosBaseline(t *testing.T) {
	m := newMigration(t)
	m.measureBaseline()
	m.phase("rolling-restart", m.restartNacos, false)
}

func (m *migration) measureBaseline() {
	m.undisturbed = m.phase("steady", func(*testing.T) { time.Sleep(steadyTime) }, false)
}

// migration is a Nacos cluster with a database and authentication, under applications and a fleet.
type migration struct {
	*lab
	fleet   *fleet
	binary  string
	version string // of Nacos
	homes   []*javatest.Node
	is1x    bool // it is replaced node by node, and serves no gRPC clients
	aborted bool // a phase did not reach its end, so the next cannot begin

	undisturbed wrongLists // served by Nacos 1.x
}

func requireNacos(t *testing.T) {
	if *replaceFlag == "" {
		t.Skip("needs a real Nacos: set -apps.replace to an unpacked release")
	}
}

func download(t *testing.T) {
	spring.build(t)
	dubbo27.build(t)
	for _, name := range []string{oldSDK, newSDK} {
		_, err := clienttest.Named(name).Prepare()
		proctest.Require(t, err)
	}
}

const (
	memberGroup   = 4242 // runs the commands, and so the servers that they start
	consumerGroup = 4243 // runs the fleet's consumer
)

// separateConsumer makes the consumer connect from the address of its instances. A later rule would break
// its connection.
func separateConsumer(t *testing.T) {
	must(t, run("nft", "add table ip clients; add chain ip clients out { type nat hook postrouting priority 100; }; "+
		fmt.Sprintf("add rule ip clients out meta skgid %d meta l4proto tcp snat to %s", consumerGroup, changingIP)))
}

// separateClients makes all other HTTP requests come from an address that is not a member's, as if the
// applications ran on other machines.
func (m *migration) separateClients(t *testing.T) {
	for _, n := range m.homes {
		_, port, _ := strings.Cut(n.Addr, ":")
		must(t, run("nft", fmt.Sprintf("add rule ip clients out meta skgid != %d tcp dport %s snat to 127.0.0.99", memberGroup, port)))
	}
}

// avoidStaleReplicas keeps Nacos 2.2 from dropping clients for reasons that no command causes: their
// first start, and the fleet's steady changes. TestNacosBaseline shows that. A batch registration exempts
// the changing gRPC client, and each changing 1.x instance has an address of its own.
func (m *migration) avoidStaleReplicas(t *testing.T) {
	_, err := m.fleet.consumer.Do(clienttest.Args{Op: "registerAsBatch", Service: "batch", IP: "127.1.0.1", Port: m.fleet.port,
		Cluster: "DEFAULT", Weight: 1, Enabled: true, Ephemeral: true})
	must(t, err)
	members := map[string]*nacosclient.Client{}
	for _, n := range m.homes {
		members[n.Addr] = nacosclient.New(n.Addr, nacosclient.Options{Token: func() string { return m.fleet.servers.token }})
		defer members[n.Addr].Close()
	}
	repaired, err := nacosclient.RepairReplicas(t.Context(), members)
	must(t, err)
	t.Log("Nacos has started with", repaired, "stale replicas")
}

func newMigration(t *testing.T) *migration {
	requireNacos(t)
	t.Setenv(javatest.Nacos2, *replaceFlag)
	m := &migration{binary: testedBinary(t), homes: javatest.Cluster(t, javatest.Nacos2, javatest.Nacos2, javatest.Nacos2)}
	s := startNacosCluster(t, m.homes)
	var state struct{ Version string }
	awaitJSON(t, s, "GET", "/console/server/state", url.Values{}, &state)
	t.Log("Nacos", state.Version, "is ready")
	m.version = state.Version
	m.is1x = strings.HasPrefix(state.Version, "1.")
	if m.is1x {
		m.lab = newLab(t, s, 1, dubbo27)
		m.fleet = startFleet(t, s, oldSDK)
	} else {
		m.lab = newLab(t, s, 1, spring, dubbo27)
		m.fleet = startFleet(t, s, newSDK)
	}
	return m
}

// startNacosCluster starts the nodes and logs in. That token has to last through all phases.
func startNacosCluster(t *testing.T, homes []*javatest.Node) *servers {
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	must(t, err)
	javatest.UseDatabase(t, homes).Exec(t,
		fmt.Sprintf("REPLACE INTO users (username, password, enabled) VALUES ('%s', '%s', TRUE)", user, hash),
		fmt.Sprintf("REPLACE INTO roles (username, role) VALUES ('%s', 'ROLE_ADMIN')", user))
	tokenKey := newKey()
	settings := []string{
		"nacos.core.auth.enabled=true",
		"nacos.core.auth.enable.userAgentAuthWhite=false",
		"nacos.core.auth.server.identity.key=" + javatest.IdentityKey,
		"nacos.core.auth.server.identity.value=" + javatest.IdentityValue,
		"nacos.core.auth.default.token.secret.key=" + tokenKey,
		"nacos.core.auth.plugin.nacos.token.secret.key=" + tokenKey,
		"nactor.cluster.key=" + newKey(),
	}
	s := &servers{}
	for _, n := range homes {
		s.addrs = append(s.addrs, n.Addr)
		n.Configure(strings.Join(settings, "\n"))
		launchMember(n)
	}
	for _, n := range homes {
		nacosNode{n}.awaitReady(t)
	}
	var login struct{ AccessToken string }
	awaitJSON(t, s, "POST", "/auth/login", url.Values{"username": {user}, "password": {password}}, &login)
	s.token = login.AccessToken
	return s
}

func launchMember(n *javatest.Node) { n.Launch("-Duser.home=" + n.Home) }

func newKey() string { return base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text())) }

func awaitJSON(t *testing.T, s *servers, method, path string, params url.Values, response any) {
	proctest.Eventually(t, proctest.Timeout, "Nacos responds to "+path, func() error {
		body, err := s.request(method, path, params)
		if err != nil {
			return err
		}
		return json.Unmarshal([]byte(body), response)
	})
}

// phase runs an action as a subtest, and reports what clients saw. If it is seamless, they must see nothing wrong.
func (m *migration) phase(name string, action func(*testing.T), seamless bool) (byNacos1 wrongLists) {
	if m.aborted {
		return wrongLists{}
	}
	settle := settleTime
	if name == returnPhase && !m.is1x {
		settle = overrideTime
	}
	m.owner.Run(name, func(t *testing.T) {
		m.aborted = true
		m.fleet.repair(t)
		m.awaitTraffic(t, startTimeout)
		m.fleet.journal.reset()
		began := time.Now()
		auditLedgers := m.fleet.keepLedgers(t, m.fleet.ledgers(fmt.Sprint("ledger-", len(results)), naming.ParseNacosVersion(m.version)), action)
		time.Sleep(settle)

		lost := slices.Concat(auditLedgers(), m.fleet.lostWrites(t))
		damage := m.fleet.journal.assess(t, len(m.homes), lost, readRedos(t, m.homes))
		calls := &result{scene: t.Name(), callers: m.callers(), failed: map[string]int{}}
		results = append(results, damage, calls)
		t.Log(damage)
		m.countCalls(t, calls, began)
		m.countConfigs(t, calls, began)
		m.awaitTraffic(t, proctest.Timeout)
		t.Log(calls)
		if seamless {
			damage.check(t, m.undisturbed)
			scene{serverFault: true}.check(t, calls)
		}
		m.aborted, byNacos1 = false, damage.wrongByNacos1
	})
	return byNacos1
}

func (m *migration) replace(t *testing.T) {
	if !m.is1x {
		m.upgrade(t, m.homes, "replace", "--yes")
		return
	}
	for i := range m.homes {
		m.upgrade(t, m.homes[i:i+1], "replace")
	}
}

func (m *migration) rollBack(t *testing.T) {
	if !m.is1x {
		m.upgrade(t, m.homes, "return", "--yes")
		return
	}
	for i := len(m.homes); i > 0; i-- {
		m.upgrade(t, m.homes[i-1:i], "return")
	}
}

func (m *migration) restartNacos(t *testing.T) {
	for i, n := range slices.Backward(m.homes) {
		stop(t, []node{nacosNode{n}}, syscall.SIGTERM)
		launchMember(n)
		nacosNode{n}.awaitReady(t)
		if i > 0 {
			time.Sleep(restartInterval)
		}
	}
}

func (m *migration) restartAll(t *testing.T) {
	var nodes []node
	for _, n := range m.homes {
		nodes = append(nodes, nacosNode{n})
	}
	stop(t, nodes, syscall.SIGKILL)
	for _, n := range m.homes {
		launchMember(n)
	}
	for _, n := range nodes {
		n.awaitReady(t)
	}
}

// upgrade runs a subcommand of nactor upgrade in several homes at once.
func (m *migration) upgrade(t *testing.T, homes []*javatest.Node, command string, flags ...string) {
	binary := proctest.Install(m.owner, m.binary)
	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	began := time.Now()
	var commands sync.WaitGroup
	for _, n := range homes {
		commands.Go(func() {
			cmd := exec.CommandContext(ctx, binary, append([]string{"upgrade", command, "--home", n.Home}, flags...)...)
			cmd.Env = n.Env
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Gid: memberGroup}}
			out, err := cmd.CombinedOutput()
			t.Logf("%s on %s, from %s, took %.1f s:\n%s", command, n.Addr, began.Format(clock), time.Since(began).Seconds(), out)
			if err != nil {
				t.Error(err)
				cancel() // the others would wait for it
			}
		})
	}
	commands.Wait()
	if t.Failed() {
		t.FailNow()
	}
}
