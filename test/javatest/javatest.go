// Package javatest runs clusters of real Java nodes of Nacos on loopback.
//
// It needs an unpacked release of Nacos, which stays as it is: NACOS_1X_HOME names one of 1.4.x,
// NACOS_20_HOME one of 2.0.x. Tests skip without. A node needs some 500 MB and takes up to two
// minutes to start on a busy machine.
//
// To have a cluster for trials by hand, until Ctrl-C or for an hour:
//
//	NACOS_1X_HOME=/opt/nacos go test -count=1 -timeout 0 -v -run '^TestCluster$' \
//	    ./test/javatest -args -hold 1h
package javatest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"nactor/internal/migrate/javahome"
	"nactor/test/proctest"
)

// The variables that name an unpacked release of Nacos.
const (
	Nacos1 = "NACOS_1X_HOME"
	Nacos2 = "NACOS_20_HOME"
)

// Node is a Java node in a home of its own. It runs or it does not.
type Node struct {
	Addr string // host:port of its HTTP front, which is its name in the cluster
	Home string
	Env  []string // for commands that start Java in the home
	// Timeout detects a hang in the start of the node, or in a command that replaces or starts it.
	Timeout time.Duration

	t    testing.TB
	cmd  *exec.Cmd
	done chan struct{} // closed when cmd has ended
}

// Cluster makes the homes of nodes with embedded storage, none of which is started, one from each release
// that an environment variable names. It skips the test when one of them is not set. What runs in the
// homes at the end of the test is ended, whoever has started it.
func Cluster(t testing.TB, releases ...string) []*Node {
	t.Helper()
	for _, release := range releases {
		if os.Getenv(release) == "" {
			t.Skipf("needs a real Nacos: set %s to an unpacked release", release)
		}
	}
	var addrs []string
	for _, port := range ports(t, len(releases)) {
		addrs = append(addrs, net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	}
	var nodes []*Node
	for i, addr := range addrs {
		nodes = append(nodes, newNode(t, os.Getenv(releases[i]), addr, addrs))
	}
	return nodes
}

// newNode makes the home of a node from the release in a directory.
func newNode(t testing.TB, release, addr string, members []string) *Node {
	t.Helper()
	node := &Node{Addr: addr, Home: filepath.Join(t.TempDir(), "nacos"), Env: environment(), Timeout: 15 * time.Minute, t: t}
	if err := install(release, node.Home, addr, strings.Join(members, "\n")+"\n"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		node.Kill()
		if t.Failed() {
			t.Logf("end of the output of the Java node on %s:\n%s", node.Addr, node.tail())
		}
	})
	return node
}

// Start starts a cluster with a node of each release, and waits until all serve.
func Start(t testing.TB, releases ...string) []*Node {
	t.Helper()
	return start(t, Cluster(t, releases...))
}

func start(t testing.TB, nodes []*Node) []*Node {
	t.Helper()
	for _, node := range nodes {
		node.Launch()
	}
	for _, node := range nodes {
		node.WaitReady()
	}
	proctest.Eventually(t, nodes[0].Timeout, "all Java nodes see each other and have leaders", func() error { return together(nodes) })
	return nodes
}

// ports returns n ports with room for those that belong to them, of Java and of Nactor: each node
// has port-1000, port, and port+1000 to port+1002.
func ports(t testing.TB, n int) []int {
	const first, last, step = 12000, 28000, 1100 // below the ports that the system gives to connections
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

// install makes a home from a release: scripts and settings are copies, the program is a link.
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
	small := strings.Replace(string(text), "-Xms2g -Xmx2g -Xmn1g", strings.Join(heap, " "), 1)
	if err := os.WriteFile(script, []byte(small), 0o755); err != nil {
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
		"db.pool.config.connectionTimeout=600000\n", port, host) // a busy machine makes its database in minutes
	return errors.Join(err, settings.Close())
}

// heap is small, and the rest makes a start quick that shares two cores.
var heap = []string{"-Xms256m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"}

// environment is what a start with bin/startup.sh needs so that a Nacos that was made for Java 8
// runs on a later one.
func environment() []string {
	var opens []string
	for _, p := range []string{"java.lang", "java.lang.reflect", "java.io", "java.math", "java.net", "java.nio", "java.text", "java.util", "java.util.concurrent", "sun.nio.ch"} {
		opens = append(opens, "--add-opens=java.base/"+p+"=ALL-UNNAMED")
	}
	return append(os.Environ(), "JDK_JAVA_OPTIONS="+strings.Join(opens, " "))
}

// Launch starts the node as bin/startup.sh does, with the same arguments and more of Java's, and
// does not wait for it. The process does not outlive the test.
func (n *Node) Launch(options ...string) {
	n.t.Helper()
	args := append(slices.Clone(heap), "-DembeddedStorage=true", "-Dnacos.member.list=", "-Dnacos.home="+n.Home, "-Dloader.path="+n.Home+"/plugins/health,"+n.Home+"/plugins/cmdb")
	args = append(args, options...)
	args = append(args, "-jar", n.Home+"/target/nacos-server.jar", "--spring.config.additional-location=file:"+n.Home+"/conf/",
		"--logging.config="+n.Home+"/conf/nacos-logback.xml", "--server.max-http-header-size=524288", "nacos.nacos")
	n.cmd = exec.Command("setsid", append([]string{"java"}, args...)...) // a session of its own, as servers have
	n.cmd.Env, n.cmd.Dir = n.Env, n.Home                                 // it writes where it is
	if err := os.MkdirAll(filepath.Join(n.Home, "logs"), 0o755); err != nil {
		n.t.Fatal(err)
	}
	out, err := os.Create(n.output())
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
		_ = n.cmd.Wait() // Java's exit code after a signal says nothing
		close(done)
	}()
}

func (n *Node) output() string { return filepath.Join(n.Home, "logs/start.out") }

func (n *Node) tail() string {
	text, err := os.ReadFile(n.output())
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-3000):])
}

// WaitReady waits until the node serves clients.
func (n *Node) WaitReady() {
	n.t.Helper()
	proctest.Eventually(n.t, n.Timeout, "the Java node on "+n.Addr+" serves", func() error {
		if n.done != nil {
			select {
			case <-n.done:
				n.t.Fatalf("the Java node on %s ended before it served:\n%s", n.Addr, n.tail())
			default:
			}
		}
		return proctest.OK(proctest.Send(n.Addr, "", http.MethodGet, "/nacos/v1/ns/instance/list?serviceName=ready", ""))
	})
}

// Terminate asks whatever runs in the home to end, and does not wait: a Java node gives its ports
// back at once and lives on for some 20 s.
func (n *Node) Terminate() { n.signal(syscall.SIGTERM) }

// Kill ends what runs in the home at once.
func (n *Node) Kill() {
	n.signal(syscall.SIGKILL)
	if n.done != nil {
		<-n.done
	}
}

func (n *Node) signal(s syscall.Signal) {
	n.t.Helper()
	var errs []error
	java, err := javahome.Find(n.Home)
	if errs = append(errs, err); java != nil {
		errs = append(errs, syscall.Kill(java.PID, s))
	}
	if pid := n.Successor(); pid != 0 {
		errs = append(errs, syscall.Kill(pid, s))
	}
	for _, err := range errs {
		if err != nil && !errors.Is(err, syscall.ESRCH) {
			n.t.Errorf("%v for the node on %s: %v", s, n.Addr, err)
		}
	}
}

// Successor returns the server of ours that has taken the place of the Java node, 0 for none.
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
		return 0 // it has ended, and the number may belong to somebody else
	}
	return pid
}

// together is an error until all nodes see all others up and every node knows a leader of each raft group.
func together(nodes []*Node) error {
	for _, n := range nodes {
		a, err := proctest.Send(n.Addr, "Nacos-Server", http.MethodGet, "/nacos/v1/core/cluster/nodes", "")
		if err := proctest.OK(a, err); err != nil {
			return err
		}
		var answer struct {
			Data []struct {
				Address, State string
				ExtendInfo     struct {
					RaftMetaData struct {
						MetaDataMap map[string]struct{ Leader string }
					}
				}
			}
		}
		if err := json.Unmarshal([]byte(a.Body), &answer); err != nil {
			return err
		}
		if len(answer.Data) != len(nodes) {
			return fmt.Errorf("%s sees %d members", n.Addr, len(answer.Data))
		}
		for _, m := range answer.Data {
			if m.State != "UP" {
				return fmt.Errorf("%s sees %s %s", n.Addr, m.Address, m.State)
			}
			if m.ExtendInfo.RaftMetaData.MetaDataMap["naming_persistent_service"].Leader == "" {
				return fmt.Errorf("%s knows no leader of the persistent services at %s", n.Addr, m.Address)
			}
		}
	}
	return nil
}
