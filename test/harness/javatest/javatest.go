// Package javatest runs clusters of real Nacos Java nodes on loopback.
//
// It needs an unpacked Nacos release, which it does not modify: NACOS_1X_HOME points to 1.4.x and
// NACOS_20_HOME to 2.0.x. Tests are skipped if the variable is not set. A node needs about 500 MB
// and takes up to two minutes to start on a busy machine.
//
// To keep a cluster running for manual testing, for an hour or until Ctrl-C:
//
//	NACOS_1X_HOME=/opt/nacos go test -tags full -count=1 -timeout 0 -v -run '^TestCluster$' \
//	    ./test/harness/javatest -args -hold 1h
package javatest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/rolling/distro"
	"nactor/test/harness/proctest"
)

// Environment variables that point to an unpacked Nacos release.
const (
	Nacos1 = "NACOS_1X_HOME"
	Nacos2 = "NACOS_20_HOME"
)

// The server identity for nodes with authentication.
const (
	IdentityKey   = "test-identity"
	IdentityValue = "only-for-tests"
)

// Client returns a client that the nodes accept as one of them.
func Client() *distro.Client {
	return &distro.Client{IdentityKey: IdentityKey, IdentityValue: IdentityValue}
}

// jdkEnv is the environment variable that names a JDK for the nodes only, such as JDK 8. The official
// clients need a later one.
const jdkEnv = "NACOS_JAVA_HOME"

// keepEnv is the environment variable that names a directory for the nodes' logs.
const keepEnv = "NACOS_KEEP_LOGS"

// Node is a Java node with its own home directory. It may or may not be running.
type Node struct {
	Addr string // HTTP host:port, also its name in the cluster
	Home string
	Env  []string // for commands that start Java in the home
	// Socket connects a simulated Java to the test. Env has it in that variable.
	Socket struct{ Variable, Path string }
	// External makes the node use the database in its settings instead of embedded storage.
	External bool
	// Timeout detects a hang in the start of the node, or in a command that replaces or starts it.
	Timeout time.Duration

	t    testing.TB
	cmd  *exec.Cmd
	done chan struct{} // closed when cmd has exited

	options    []string // of the last Launch
	outputSize int64    // before it
	relaunches int
}

// Cluster creates nodes with embedded storage without starting them. Each of releases is the
// environment variable for one node; the test is skipped if one is not set. Servers still running
// in the home directories when the test ends are killed, whoever started them.
func Cluster(t testing.TB, releases ...string) []*Node {
	t.Helper()
	for _, release := range releases {
		if os.Getenv(release) == "" {
			t.Skipf("needs a real Nacos: set %s to an unpacked release", release)
		}
	}
	var addrs []string
	for _, port := range freePorts(t, len(releases)) {
		addrs = append(addrs, net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	}
	var nodes []*Node
	for i, addr := range addrs {
		node := newNode(t, os.Getenv(releases[i]), addr, addrs)
		if jdk := os.Getenv(jdkEnv); jdk != "" {
			node.Env = append(node.Env, "JAVA_HOME="+jdk, "PATH="+filepath.Join(jdk, "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
		}
		nodes = append(nodes, node)
	}
	return nodes
}

// newNode creates a node's home directory from the release directory.
func newNode(t testing.TB, release, addr string, members []string) *Node {
	t.Helper()
	node := &Node{Addr: addr, Home: filepath.Join(t.TempDir(), "nacos"), Env: javaEnv(), Timeout: 15 * time.Minute, t: t}
	if err := install(release, node.Home, addr, strings.Join(members, "\n")+"\n"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		node.Kill()
		if dir := os.Getenv(keepEnv); dir != "" {
			if err := os.CopyFS(filepath.Join(dir, addr), os.DirFS(filepath.Join(node.Home, "logs"))); err != nil {
				t.Log(err)
			}
		}
		if t.Failed() {
			t.Logf("end of the output of the Java node on %s:\n%s", node.Addr, node.tail())
		}
	})
	return node
}

// Start starts a cluster with a node of each release, and waits until all serve.
func Start(t testing.TB, releases ...string) []*Node {
	t.Helper()
	return StartNodes(t, Cluster(t, releases...))
}

// StartNodes starts the nodes of a [Cluster], and waits until all serve.
func StartNodes(t testing.TB, nodes []*Node) []*Node {
	t.Helper()
	for _, node := range nodes {
		node.Launch()
	}
	proctest.Eventually(t, nodes[0].Timeout, "all Java nodes serve", func() (err error) {
		for _, node := range nodes { // together, because they wait for each other
			err = errors.Join(err, node.checkReady())
		}
		return err
	})
	proctest.Eventually(t, nodes[0].Timeout, "all Java nodes see each other and have leaders", func() error { return checkFormed(t.Context(), nodes) })
	proctest.Eventually(t, nodes[0].Timeout, "all Java nodes have loaded the others' instances", func() bool {
		return len(nodes) == 1 || !slices.ContainsFunc(nodes, (*Node).loadsAgain)
	})
	return nodes
}

// loadsAgain reports whether the node's first load of a snapshot has failed. The next, 30 s later, overwrites recent writes.
func (n *Node) loadsAgain() bool {
	log, _ := os.ReadFile(filepath.Join(n.Home, "logs/protocol-distro.log")) // a simulated node has none
	text := string(log)
	return strings.LastIndex(text, "[DISTRO-INIT]") > strings.LastIndex(text, "[DISTRO-INIT] load snapshot data success")
}

// freePorts returns n free HTTP ports whose derived ports, for Java and for Nactor, are free too. A
// node uses port-1000, port, and port+1000 to port+1002.
func freePorts(t testing.TB, n int) []int {
	const first, last, step = 12000, 28000, 1100 // below the ephemeral port range
	for try := range 200 {
		base := first + (os.Getpid()*37+try*211)%(last-first-n*step)
		list := make([]int, n)
		free := true
		for i := range list {
			list[i] = base + i*step
			for _, offset := range []int{-1000, 0, 1000, 1001, 1002} {
				free = free && isFree(list[i]+offset)
			}
		}
		if free {
			return list
		}
	}
	t.Fatal("no free ports for Java nodes")
	return nil
}

func isFree(port int) bool {
	l, err := net.Listen("tcp", fmt.Sprintf(":%d", port))
	if err != nil {
		return false
	}
	l.Close()
	return true
}

// install creates a home directory from a release. It copies the scripts and settings and symlinks
// the jar.
func install(from, home, addr, members string) error {
	for _, dir := range []string{"bin", "conf"} {
		if err := os.CopyFS(filepath.Join(home, dir), os.DirFS(filepath.Join(from, dir))); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(filepath.Join(home, "target"), 0o755); err != nil {
		return err
	}
	from, err := filepath.Abs(from)
	if err != nil {
		return err
	}
	if err := os.Symlink(filepath.Join(from, "target/nacos-server.jar"), filepath.Join(home, "target/nacos-server.jar")); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(home, "conf/cluster.conf"), []byte(members), 0o644); err != nil {
		return err
	}
	script := filepath.Join(home, "bin/startup.sh")
	text, err := os.ReadFile(script)
	if err != nil {
		return err
	}
	patched := strings.Replace(string(text), "-Xms2g -Xmx2g -Xmn1g", strings.Join(jvmOptions, " "), 1)
	if err := os.WriteFile(script, []byte(patched), 0o755); err != nil {
		return err
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	settings, err := os.OpenFile(filepath.Join(home, "conf/application.properties"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(settings, "\nserver.port=%s\nserver.address=%s\nnacos.inetutils.ip-address=%[2]s\n"+
		"db.pool.config.connectionTimeout=600000\n", port, host) // creating the database takes minutes on a busy machine
	return errors.Join(err, settings.Close())
}

// jvmOptions keep the heap small and speed up the start on two shared cores.
var jvmOptions = []string{"-Xms256m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xverify:none"}

// javaEnv returns the environment that lets Nacos, which was built for Java 8, start on a later
// JDK.
func javaEnv() []string {
	var opens []string
	for _, p := range []string{"java.lang", "java.lang.reflect", "java.io", "java.math", "java.net", "java.nio", "java.text", "java.util", "java.util.concurrent", "sun.nio.ch"} {
		opens = append(opens, "--add-opens=java.base/"+p+"=ALL-UNNAMED")
	}
	return append(os.Environ(), "JDK_JAVA_OPTIONS="+strings.Join(opens, " "))
}

// Launch starts the node with the arguments of bin/startup.sh plus the given JVM options, and does
// not wait for it. The process does not outlive the test.
func (n *Node) Launch(options ...string) {
	n.t.Helper()
	args := append(slices.Clone(jvmOptions), "-DembeddedStorage="+strconv.FormatBool(!n.External), "-Dnacos.member.list=", "-Dnacos.home="+n.Home, "-Dloader.path="+n.Home+"/plugins/health,"+n.Home+"/plugins/cmdb")
	args = append(args, options...)
	args = append(args, "-jar", n.Home+"/target/nacos-server.jar", "--spring.config.additional-location=file:"+n.Home+"/conf/",
		"--logging.config="+n.Home+"/conf/nacos-logback.xml", "--server.max-http-header-size=524288", "nacos.nacos")
	n.cmd = exec.Command("setsid", append([]string{"java"}, args...)...) // in its own session, like a daemon
	n.cmd.Env, n.cmd.Dir = n.Env, n.Home                                 // Nacos writes to its working directory
	if err := os.MkdirAll(filepath.Join(n.Home, "logs"), 0o755); err != nil {
		n.t.Fatal(err)
	}
	n.options, n.outputSize = options, machine.OutputSize(n.Home)
	out, err := os.OpenFile(n.outputFile(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		n.t.Fatal(err)
	}
	defer out.Close()
	n.cmd.Stdout, n.cmd.Stderr = out, out
	if err := proctest.StartChild(n.cmd); err != nil {
		n.t.Fatal(err)
	}
	done := make(chan struct{})
	n.done = done
	go func() {
		_ = n.cmd.Wait() // the exit code after a signal is meaningless
		close(done)
	}()
}

// Configure appends lines to the node's settings.
func (n *Node) Configure(lines string) {
	n.t.Helper()
	settings, err := os.OpenFile(filepath.Join(n.Home, "conf/application.properties"), os.O_APPEND|os.O_WRONLY, 0)
	if err == nil {
		_, err = fmt.Fprintln(settings, lines)
		err = errors.Join(err, settings.Close())
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *Node) outputFile() string { return filepath.Join(n.Home, "logs/start.out") }

// Output returns what Java has printed since the last Launch.
func (n *Node) Output() string {
	text, _ := os.ReadFile(n.outputFile())
	return string(text[min(int(n.outputSize), len(text)):])
}

func (n *Node) tail() string {
	text, err := os.ReadFile(n.outputFile())
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-3000):])
}

// WaitReady waits until the node serves clients.
func (n *Node) WaitReady() {
	n.t.Helper()
	proctest.Eventually(n.t, n.Timeout, "the Java node on "+n.Addr+" serves", n.checkReady)
}

// maxRelaunches is how often a node is started again. With embedded storage, Nacos gives up if it
// reads its configs just after an election.
const maxRelaunches = 5

func (n *Node) checkReady() error {
	n.t.Helper()
	if n.done != nil && machine.StartFailed(n.Home, n.outputSize) && n.relaunches < maxRelaunches {
		n.t.Logf("the Java node on %s has failed to start, and is started again", n.Addr)
		n.relaunches++
		n.Kill()
		n.Launch(n.options...)
	}
	select {
	case <-n.done:
		n.t.Fatalf("the Java node on %s exited before it was ready:\n%s", n.Addr, n.tail())
	default:
	}
	return Client().Node(n.Addr).CheckServing(n.t.Context())
}

// Terminate sends SIGTERM to the servers running in the home directory, and does not wait. A Java
// node releases its ports immediately but keeps running for about 20 s.
func (n *Node) Terminate() { n.signal(syscall.SIGTERM) }

// Kill sends SIGKILL to the servers running in the home directory.
func (n *Node) Kill() {
	n.signal(syscall.SIGKILL)
	if n.done != nil {
		<-n.done
	}
}

func (n *Node) signal(s syscall.Signal) {
	n.t.Helper()
	var errs []error
	java, err := machine.FindJava(n.Home)
	errs = append(errs, err)
	if java != nil {
		errs = append(errs, proctest.Signal(java.PID, s))
	}
	if pid := n.Successor(); pid != 0 {
		errs = append(errs, proctest.Signal(pid, s))
	}
	for _, err := range errs {
		if err != nil && !errors.Is(err, syscall.ESRCH) {
			n.t.Errorf("%v for the node on %s: %v", s, n.Addr, err)
		}
	}
}

// Successor returns the PID of the Nactor server that replaced the Java node, or 0 if there is
// none.
func (n *Node) Successor() int {
	text, err := os.ReadFile(filepath.Join(n.Home, "data/nactor.pid"))
	if err != nil {
		return 0
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return 0
	}
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil || !strings.Contains(string(line), n.Home) {
		return 0 // it has exited, and the PID may have been reused
	}
	return pid
}

// checkFormed returns an error unless every node sees all members as up, each with a raft leader
// for the persistent services.
func checkFormed(ctx context.Context, nodes []*Node) error {
	for _, n := range nodes {
		members, err := Client().Node(n.Addr).Nodes(ctx)
		if err != nil {
			return err
		}
		if uses, err := Client().Node(n.Addr).UsesRaftGroup(ctx); !uses {
			return errors.Join(err, fmt.Errorf("%s does not use its raft group yet", n.Addr))
		}
		if len(members) != len(nodes) {
			return fmt.Errorf("%s sees %d members", n.Addr, len(members))
		}
		for _, m := range members {
			if m.State != "UP" {
				return fmt.Errorf("%s sees %s %s", n.Addr, m.Address, m.State)
			}
			if raft := m.ExtendInfo.Raft; raft == nil || raft.Groups[distro.PersistentGroup].Leader == "" {
				return fmt.Errorf("%s knows no leader of the persistent services at %s", n.Addr, m.Address)
			}
		}
	}
	return nil
}
