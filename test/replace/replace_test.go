package replace

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/javahome"
	"nactor/test/clienttest"
	"nactor/test/javatest"
	"nactor/test/loadtest"
	"nactor/test/proctest"
)

var (
	services   = flag.Int("services", 50, "ephemeral services")
	each       = flag.Int("each", 3, "instances of each")
	persistent = flag.Int("persistent", 10, "persistent services, with two instances each")
)

// begin starts three Java nodes of 1.4, or one of each of some releases, with a load on them.
func begin(t *testing.T, releases ...string) ([]*javatest.Node, *load) {
	proctest.Long(t)
	proctest.Binary(t) // while nobody waits
	if releases == nil {
		releases = slices.Repeat([]string{javatest.Nacos1}, 3)
	}
	nodes := javatest.Start(t, releases...)
	for _, n := range nodes {
		// The instances that are checked are on this machine.
		settings, err := os.OpenFile(filepath.Join(n.Home, "conf/application.properties"), os.O_APPEND|os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := settings.WriteString("nactor.check.this-host=true\n"); err != nil {
			t.Fatal(err)
		}
		settings.Close()
	}
	p := loadtest.Plan{
		ClientServices: *services, ClientInstances: *services * *each, ClientChurn: true,
		Saved: *persistent, SavedIn: 2 * *persistent, Probed: true, Beat: [2]loadtest.Seconds{5, 5},
		Configs: 20, ChangingConfigs: 2, Lists: 60,
	}
	for _, name := range []string{"java-1.4.2", "go-1.1.6", "node-2.6.3"} {
		p.Clients = append(p.Clients, clienttest.Named(name).Start(t, addresses(nodes), ""))
	}
	l := startLoad(t, nodes, p)
	pause(t, 20*time.Second) // so that the last changes are old, as in a cluster that has run for long
	l.report("before")
	return nodes, l
}

// pause lets traffic go on for a while: that nothing happens cannot be waited for.
func pause(t testing.TB, d time.Duration) {
	t.Helper()
	<-time.After(d)
}

// TestRoundTrip replaces all Java nodes, lets the cluster switch to 2.0, goes back, and there again.
func TestRoundTrip(t *testing.T) {
	nodes, l := begin(t)
	for _, n := range nodes {
		l.unnoticed(t, replace, n, "replaced")
	}
	if err := upgrade(t, nodes[0], "status", "--wait", "v2"); err != nil {
		t.Error(err)
	}
	pause(t, 20*time.Second)
	l.noNotice("switched to 2.0")
	const password = "changed-here"
	if err := proctest.OK(proctest.Send(nodes[0].Addr, "", http.MethodPost, "/nacos/v1/auth/users?username=nacos&admin=true&password="+password, "")); err != nil {
		t.Fatal(err)
	}
	for _, n := range slices.Backward(nodes) { // the last one that was replaced knows most
		l.unnoticed(t, giveBack, n, "returned")
		if err := signIn(n, password); err != nil {
			t.Errorf("the password of our administrator: %v", err)
		}
		if signIn(n, "nacos") == nil {
			t.Errorf("%s has the administrator that everybody knows", n.Addr)
		}
	}
	for _, n := range nodes {
		l.unnoticed(t, replace, n, "replaced again")
	}
	if err := upgrade(t, nodes[0], "status", "--wait", "v2"); err != nil {
		t.Error(err)
	}
}

// TestHalfUpgraded replaces a cluster whose upgrade to Java nodes of 2.0 has begun, and so still serves by
// the logic of 1.x.
func TestHalfUpgraded(t *testing.T) {
	nodes, l := begin(t, javatest.Nacos1, javatest.Nacos2, javatest.Nacos2)
	for _, n := range nodes {
		l.unnoticed(t, replace, n, "replaced")
	}
	if err := upgrade(t, nodes[0], "status", "--wait", "v2"); err != nil {
		t.Error(err)
	}
}

func signIn(n *javatest.Node, password string) error {
	return proctest.OK(proctest.Send(n.Addr, "", http.MethodPost, "/nacos/v1/auth/login?username=nacos&password="+password, ""))
}

// replace runs the command of an operator and returns how long it took.
func replace(t *testing.T, n *javatest.Node) time.Duration {
	t.Helper()
	begun := time.Now()
	if err := upgrade(t, n, "replace"); err != nil {
		t.Fatal(err)
	}
	return time.Since(begun)
}

// giveBack has Java back in a home and returns how long it took.
func giveBack(t *testing.T, n *javatest.Node) time.Duration {
	t.Helper()
	begun := time.Now()
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { startBehind(ctx, n) })
	err := upgrade(t, n, "return")
	cancel()
	wg.Wait()
	if err != nil {
		t.Fatal(err)
	}
	return time.Since(begun)
}

// startBehind gives the Java node that starts only what the others leave of the processor, until it listens: other
// nodes have machines of their own.
func startBehind(ctx context.Context, n *javatest.Node) {
	var java *javahome.Process
	priority := func(nice string) {
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/autogroup", java.PID), []byte(nice), 0) // the kernel may not have it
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
			if java, _ = javahome.Find(n.Home); java != nil {
				priority("10")
			}
			continue
		}
		if conn, err := net.Dial("tcp", n.Addr); err == nil {
			conn.Close()
			priority("0")
			return
		}
	}
}

// settle is how long after a change something may still come of it: a Java node deletes instances 30 s
// after the last heartbeat that it knows of.
const settle = 35 * time.Second

// unnoticed replaces a node or gives it back, and fails the test if clients notice.
func (l *load) unnoticed(t *testing.T, do func(*testing.T, *javatest.Node) time.Duration, n *javatest.Node, what string) {
	l.t.Helper()
	l.change(n)
	took := do(t, n)
	pause(l.t, settle)
	l.noNotice(what + " " + n.Addr + " in " + took.Round(100*time.Millisecond).String())
}

// TestAccidents is an upgrade in which everything goes wrong that may.
func TestAccidents(t *testing.T) {
	nodes, l := begin(t)

	// The command is interrupted while Java still runs; the operator goes back, and begins again.
	cmd := launch(t, nodes[2], nil, "replace")
	proctest.Eventually(t, time.Minute, "the new server waits", func() bool { return nodes[2].Successor() != 0 })
	if err := errors.Join(cmd.Process.Signal(os.Interrupt), ignoreExit(cmd.wait())); err != nil {
		t.Fatal(err)
	}
	if err := upgrade(t, nodes[2], "return"); err != nil {
		t.Error(err)
	}
	pause(t, settle)
	l.noNotice("interrupted and gone back")
	l.unnoticed(t, replace, nodes[2], "replaced")

	// A Java node dies. Nothing may be replaced then but the dead one.
	nodes[1].Kill()
	if upgrade(t, nodes[0], "replace") == nil {
		t.Error("a Java node was replaced while another was dead")
	}
	pause(t, settle)
	l.report("a Java node was killed")
	if err := upgrade(t, nodes[1], "replace", "-p", "embedded"); err != nil {
		t.Error(err)
	}
	pause(t, settle)
	l.report("it was replaced")

	// One of ours dies and starts again.
	nodes[2].Kill()
	pause(t, settle)
	l.report("a node of Nactor was killed")
	l.change(nodes[0])
	l.change(nodes[2])
	if err := upgrade(t, nodes[2], "replace"); err != nil {
		t.Error(err)
	}
	// The last Java node has lost its majority, and cannot tell its configurations any more.
	if upgrade(t, nodes[0], "replace") == nil {
		t.Error("the last Java node was replaced although its configurations could not be copied")
	}
	if err := upgrade(t, nodes[0], "replace", "--skip-copy"); err != nil {
		t.Error(err)
	}
	pause(t, settle)
	// Configurations could not be changed before.
	l.noNotice("the last Java node was replaced", loadtest.Unanswered)
	if err := upgrade(t, nodes[0], "status", "--wait", "v2"); err != nil {
		t.Error(err)
	}
	proctest.Eventually(t, proctest.Timeout, "all nodes list everything", func() error { return l.Complete(l.endpoints...) })
}

// TestInterruptedReturn interrupts the command when the Java node that comes back has just begun to listen.
func TestInterruptedReturn(t *testing.T) {
	nodes, l := begin(t)
	back := nodes[2]
	l.unnoticed(t, replace, back, "replaced")

	l.change(back)
	cmd := launch(t, back, nil, "return")
	proctest.Eventually(t, back.Timeout, "Java listens", func() bool {
		if java, _ := javahome.Find(back.Home); java == nil {
			return false
		}
		conn, err := net.Dial("tcp", back.Addr)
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
	pause(t, settle)
	// That node serves nobody until the command goes on.
	if blind := l.noNotice("interrupted", loadtest.Blind).Count(loadtest.Blind); blind != 1 {
		t.Errorf("%d nodes and clients showed nothing, want only %s", blind, back.Addr)
	}
	l.unnoticed(t, giveBack, back, "returned")
}

// ignoreExit leaves out that a command has failed, as one does that is interrupted.
func ignoreExit(err error) error {
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil
	}
	return err
}

// TestUnaided shows what clients notice when a Java node stops and nobody helps.
func TestUnaided(t *testing.T) {
	nodes, l := begin(t)
	nodes[2].Terminate()
	pause(t, settle)
	l.report("stopped " + nodes[2].Addr + " without help")
}
