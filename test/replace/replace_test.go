//go:build ci || full

package rolling

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/rolling/distro"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/javatest"
	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

var (
	services   = flag.Int("services", 50, "ephemeral services")
	perService = flag.Int("each", 3, "instances per ephemeral service")
	persistent = flag.Int("persistent", 10, "persistent services, with two instances each")
)

// startJava starts one Java node per release, by default three of 1.4, and puts them under load.
func startJava(t *testing.T, releases ...string) ([]*javatest.Node, *load) {
	tier.Full(t)
	proctest.Binary(t) // build it before any timeout is running
	if releases == nil {
		releases = slices.Repeat([]string{javatest.Nacos1}, 3)
	}
	nodes := javatest.Start(t, releases...)
	for _, n := range nodes {
		n.Configure("nactor.check.this-host=true") // the health-checked instances are on this machine
	}
	p := loadtest.Plan{
		ClientServices: *services, ClientInstances: *services * *perService, ClientChurn: true,
		PersistentServices: *persistent, PersistentInstances: 2 * *persistent, Probed: true, Beat: [2]loadtest.Seconds{5, 5},
		Configs: 20, ChangingConfigs: 2, Lists: 60,
	}
	for _, name := range []string{"java-1.4.2", "go-1.1.6", "node-2.6.3"} {
		p.Clients = append(p.Clients, clienttest.Named(name).Start(t, addresses(nodes), ""))
	}
	l := startLoad(t, nodes, p)
	pause(t, 20*time.Second) // let the last changes age, as in a long-running cluster
	l.report("before")
	return nodes, l
}

// pause lets traffic run for d. There is no event to wait for when checking that nothing happens.
func pause(t testing.TB, d time.Duration) {
	t.Helper()
	<-time.After(d)
}

// TestRoundTrip replaces all Java nodes, lets the cluster switch to 2.0, rolls back, and replaces
// them again.
func TestRoundTrip(t *testing.T) {
	nodes, l := startJava(t)
	for _, n := range nodes {
		l.checkSeamless(t, replace, n, "replaced")
	}
	if err := upgrade(t, nodes[0], "status", "--wait", "v2"); err != nil {
		t.Error(err)
	}
	pause(t, 20*time.Second)
	l.checkNoViolations("switched to 2.0")
	const password = "changed-here"
	if err := proctest.OK(proctest.Send(nodes[0].Addr, "", http.MethodPost, "/nacos/v1/auth/users?username=nacos&admin=true&password="+password, "")); err != nil {
		t.Fatal(err)
	}
	for _, n := range slices.Backward(nodes) { // the node replaced last has the most recent data
		l.checkSeamless(t, rollBack, n, "returned")
		if err := login(n, password); err != nil {
			t.Errorf("login with the admin password set in Nactor: %v", err)
		}
		if login(n, "nacos") == nil {
			t.Errorf("%s accepts the default admin password", n.Addr)
		}
	}
	for _, n := range nodes {
		l.checkSeamless(t, replace, n, "replaced again")
	}
	if err := upgrade(t, nodes[0], "status", "--wait", "v2"); err != nil {
		t.Error(err)
	}
}

// TestHalfUpgraded replaces a cluster that is partly upgraded to Nacos 2.0, and so still serves
// from the 1.x data model.
func TestHalfUpgraded(t *testing.T) {
	nodes, l := startJava(t, javatest.Nacos1, javatest.Nacos2, javatest.Nacos2)
	for _, n := range nodes {
		l.checkSeamless(t, replace, n, "replaced")
	}
	if err := upgrade(t, nodes[0], "status", "--wait", "v2"); err != nil {
		t.Error(err)
	}
}

func login(n *javatest.Node, password string) error {
	return proctest.OK(proctest.Send(n.Addr, "", http.MethodPost, "/nacos/v1/auth/login?username=nacos&password="+password, ""))
}

// replace runs nactor upgrade replace and returns how long it took.
func replace(t *testing.T, n *javatest.Node, args ...string) time.Duration {
	t.Helper()
	started := time.Now()
	if err := upgrade(t, n, append([]string{"replace"}, args...)...); err != nil {
		t.Fatal(err)
	}
	return time.Since(started)
}

// rollBack runs nactor upgrade return and returns how long it took.
func rollBack(t *testing.T, n *javatest.Node, args ...string) time.Duration {
	t.Helper()
	started := time.Now()
	defer deprioritizeInBackground(t, n)()
	if err := upgrade(t, n, append([]string{"return"}, args...)...); err != nil {
		t.Fatal(err)
	}
	return time.Since(started)
}

// deprioritizeInBackground runs deprioritizeStartup until stop is called.
func deprioritizeInBackground(t *testing.T, n *javatest.Node) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { deprioritizeStartup(ctx, n) })
	return func() {
		cancel()
		wg.Wait()
	}
}

// lowPriorityLimit keeps busy nodes from starving a start, which a manual downgrade allows 3 minutes.
const lowPriorityLimit = 45 * time.Second

// deprioritizeStartup lowers the CPU priority of a starting Java node until it listens. In
// production it would not compete with the other nodes, which have their own machines.
func deprioritizeStartup(ctx context.Context, n *javatest.Node) {
	var java *machine.Process
	var lowUntil time.Time
	outputSize := machine.OutputSize(n.Home)
	setNice := func(nice string) {
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/autogroup", java.PID), []byte(nice), 0) // the kernel may lack autogroups
	}
	t := time.NewTicker(100 * time.Millisecond)
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
		if java == nil {
			java, _ = machine.FindJava(n.Home)
			if java != nil {
				setNice("10")
				lowUntil = time.Now().Add(lowPriorityLimit)
			}
			continue
		}
		if machine.StartFailed(n.Home, outputSize) {
			return
		}
		conn, err := net.Dial("tcp", n.Addr)
		if err == nil {
			conn.Close()
		}
		if err == nil || time.Now().After(lowUntil) {
			setNice("0")
			return
		}
	}
}

// settleTime is how long a change may take to show its effects: a Java node deletes an instance 30
// s after the last heartbeat it has seen.
const settleTime = 35 * time.Second

// checkSeamless replaces or rolls back a node, and fails the test if clients notice.
func (l *load) checkSeamless(t *testing.T, do func(*testing.T, *javatest.Node, ...string) time.Duration, n *javatest.Node, what string) {
	l.t.Helper()
	l.markChanging(n)
	took := do(t, n)
	pause(l.t, settleTime)
	l.checkNoViolations(what + " " + n.Addr + " in " + took.Round(100*time.Millisecond).String())
}

// TestReplaceFaults runs an upgrade in which everything that can go wrong does.
func TestReplaceFaults(t *testing.T) {
	nodes, l := startJava(t)

	// The command is interrupted while Java is still running. The operator rolls back and starts
	// over.
	cmd := launch(t, nodes[2], nil, "replace")
	proctest.Eventually(t, time.Minute, "the new server waits", func() bool { return nodes[2].Successor() != 0 })
	if err := errors.Join(cmd.Process.Signal(os.Interrupt), ignoreExit(cmd.wait())); err != nil {
		t.Fatal(err)
	}
	if err := upgrade(t, nodes[2], "return"); err != nil {
		t.Error(err)
	}
	pause(t, settleTime)
	l.checkNoViolations("interrupted and rolled back")
	l.checkSeamless(t, replace, nodes[2], "replaced")

	// A Java node dies. Only the dead node may be replaced now.
	nodes[1].Kill()
	if upgrade(t, nodes[0], "replace") == nil {
		t.Error("a Java node was replaced while another was dead")
	}
	pause(t, settleTime)
	l.report("a Java node was killed")
	if err := upgrade(t, nodes[1], "replace", "-p", "embedded"); err != nil {
		t.Error(err)
	}
	pause(t, settleTime)
	l.report("it was replaced")

	// A Nactor node dies and restarts.
	nodes[2].Kill()
	pause(t, settleTime)
	l.report("a node of Nactor was killed")
	l.markChanging(nodes[0])
	l.markChanging(nodes[2])
	if err := upgrade(t, nodes[2], "replace"); err != nil {
		t.Error(err)
	}
	// The last Java node has lost its quorum and can no longer serve its configs.
	if upgrade(t, nodes[0], "replace") == nil {
		t.Error("the last Java node was replaced although its configurations could not be copied")
	}
	if err := upgrade(t, nodes[0], "replace", "--skip-copy"); err != nil {
		t.Error(err)
	}
	pause(t, settleTime)
	// Config writes failed until now.
	l.checkNoViolations("the last Java node was replaced", loadtest.WriteFailed)
	if err := upgrade(t, nodes[0], "status", "--wait", "v2"); err != nil {
		t.Error(err)
	}
	proctest.Eventually(t, proctest.Timeout, "all nodes list everything", func() error { return l.Complete(l.endpoints...) })
}

// TestInterruptedRollback interrupts the command just after the restarted Java node begins to
// listen.
func TestInterruptedRollback(t *testing.T) {
	nodes, l := startJava(t)
	target := nodes[2]
	l.checkSeamless(t, replace, target, "replaced")

	l.markChanging(target)
	cmd := launch(t, target, nil, "return")
	proctest.Eventually(t, target.Timeout, "Java listens", func() bool {
		if java, _ := machine.FindJava(target.Home); java == nil {
			return false
		}
		conn, err := net.Dial("tcp", target.Addr)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	if err := errors.Join(cmd.Process.Signal(os.Interrupt), ignoreExit(cmd.wait())); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[:2] {
		if s, err := (&distro.Client{}).Node(n.Addr).Switches(t.Context()); err != nil || distro.Paused(s) {
			t.Errorf("%s is still paused, %v", n.Addr, err)
		}
	}
	pause(t, settleTime)
	// That node serves no client until the command is resumed.
	if blind := l.checkNoViolations("interrupted", loadtest.NoReads).Count(loadtest.NoReads); blind != 1 {
		t.Errorf("%d nodes and clients listed no instances, want only %s", blind, target.Addr)
	}
	l.checkSeamless(t, rollBack, target, "returned")
}

// ignoreExit ignores a nonzero exit status, which an interrupted command has.
func ignoreExit(err error) error {
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil
	}
	return err
}

// TestStopWithoutPreparation logs what clients observe when a Java node is stopped without nactor
// upgrade.
func TestStopWithoutPreparation(t *testing.T) {
	nodes, l := startJava(t)
	nodes[2].Terminate()
	pause(t, settleTime)
	l.report("stopped " + nodes[2].Addr + " without preparation")
}
