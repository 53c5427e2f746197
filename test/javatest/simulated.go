package javatest

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/magiconair/properties"

	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
	"nactor/test/distrotest"
	"nactor/test/proctest"
)

// simulator runs the nodes of [Simulate].
type simulator struct {
	t      testing.TB
	ports  sync.Map // address → *sync.Mutex, held while a node listens there
	timing distrotest.Timing

	mu      sync.Mutex
	raft    *distrotest.Raft
	alive   int
	quirks  map[string]distrotest.Quirks // by address
	running map[string]*distrotest.Node
}

// Simulation configures the nodes of [SimulateWith].
type Simulation struct {
	Timing distrotest.Timing // defaults to distrotest.Fast, with the real timeouts for instances
	Quirks distrotest.Quirks
}

// socketEnv is the environment variable with the socket that a simulated node's process connects
// to.
const socketEnv = "SIMULATED_JAVA"

// Simulate starts a cluster of n simulated 1.x nodes, which needs no Nacos release. Each node has a
// home directory and a process named java, and serves as long as that process runs. TestMain must
// call [BeJava] first.
func Simulate(t testing.TB, n int) []*Node {
	t.Helper()
	return SimulateWith(t, n, Simulation{})
}

// SimulateWith is like [Simulate], with options.
func SimulateWith(t testing.TB, n int, o Simulation) []*Node {
	t.Helper()
	if o.Timing == (distrotest.Timing{}) {
		o.Timing = distrotest.Fast
		o.Timing.Unhealthy, o.Timing.Delete, o.Timing.Clean = 15*time.Second, 30*time.Second, 10*time.Second
		o.Timing.Load = 3 * o.Timing.Push // a real node loads long after the writes before its start were pushed
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"bin/startup.sh": "#!/bin/sh\n", "conf/application.properties": "", "target/nacos-server.jar": ""} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	executable, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(executable, filepath.Join(dir, "java")); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", filepath.Join(dir, "socket"))
	if err != nil {
		t.Fatal(err)
	}
	s := &simulator{t: t, timing: o.Timing, quirks: map[string]distrotest.Quirks{}, running: map[string]*distrotest.Node{}}
	var work sync.WaitGroup
	work.Go(func() {
		for {
			process, err := l.Accept()
			if err != nil {
				return
			}
			work.Go(func() { s.serve(process) })
		}
	})
	var addrs []string
	for range n {
		addrs = append(addrs, net.JoinHostPort(proctest.Host(), proctest.Port))
	}
	var nodes []*Node
	for _, addr := range addrs {
		node := newNode(t, dir, addr, addrs)
		node.Timeout, node.simulator = 3*proctest.Timeout, s
		node.SetQuirks(o.Quirks)
		node.Env = append(node.Env, socketEnv+"="+l.Addr().String(), "PATH="+dir+string(os.PathListSeparator)+os.Getenv("PATH"))
		nodes = append(nodes, node)
	}
	t.Cleanup(func() { // before the homes are removed, which the nodes write to
		for _, node := range nodes {
			node.Kill()
		}
		l.Close()
		work.Wait()
	})
	return StartNodes(t, nodes)
}

// SetQuirks sets the quirks of a simulated node, now and for its later starts.
func (n *Node) SetQuirks(q distrotest.Quirks) {
	s := n.simulator
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quirks[n.Addr] = q
	if node := s.running[n.Addr]; node != nil {
		node.SetQuirks(q)
	}
}

// Simulated returns the simulated node that runs in the home or ran there last, or nil for a real one.
func (n *Node) Simulated() *distrotest.Node {
	if n.simulator == nil {
		return nil
	}
	n.simulator.mu.Lock()
	defer n.simulator.mu.Unlock()
	return n.simulator.running[n.Addr]
}

// BeJava runs the process of a simulated node and never returns in one. In any other process it
// does nothing.
func BeJava() {
	if filepath.Base(os.Args[0]) != "java" {
		return
	}
	test, err := net.Dial("unix", os.Getenv(socketEnv))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	for _, arg := range os.Args {
		if home, ok := strings.CutPrefix(arg, "-Dnacos.home="); ok {
			fmt.Fprintln(test, home, slices.Contains(os.Args, "-Dnacos.naming.data.warmup=true"), slices.ContainsFunc(os.Args, delaysCleaning))
		}
	}
	_, _ = io.Copy(io.Discard, test)
	os.Exit(0)
}

func delaysCleaning(arg string) bool {
	return strings.HasPrefix(arg, "-Dnacos.naming.empty-service.clean.initial-delay-ms=")
}

// serve runs a simulated node until its process exits.
func (s *simulator) serve(process net.Conn) {
	defer process.Close()
	in := bufio.NewReader(process)
	home, warmUp, cleansLate := "", false, false
	if _, err := fmt.Fscanln(in, &home, &warmUp, &cleansLate); err != nil {
		if !errors.Is(err, io.EOF) { // EOF: the process was killed during startup
			s.t.Error(err)
		}
		return
	}
	settings, err := properties.LoadFile(filepath.Join(home, "conf/application.properties"), properties.ISO_8859_1)
	if err != nil {
		s.t.Error(err)
		return
	}
	address := net.JoinHostPort(settings.GetString("server.address", ""), settings.GetString("server.port", ""))
	// A real process frees its ports as it exits; a simulated node does so a moment later.
	portLock, _ := s.ports.LoadOrStore(address, new(sync.Mutex))
	portLock.(*sync.Mutex).Lock()
	defer portLock.(*sync.Mutex).Unlock()
	ended := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, in)
		close(ended)
	}()
	data := filepath.Join(home, "data/protocol/raft", distro.PersistentGroup)
	_, err = os.Stat(filepath.Join(data, "LOG"))
	empty := err != nil
	var files map[naming.Key]distrotest.Service
	if empty {
		files, err = distrotest.ReadFiles(home)
	}
	if err := errors.Join(err, os.MkdirAll(data, 0o755), os.WriteFile(filepath.Join(data, "LOG"), nil, 0o644)); err != nil {
		s.t.Error(err)
		return
	}
	extra, _ := os.ReadFile(filepath.Join(home, "conf/application-default.properties"))
	modTime := membersModTime(home) // before reading the file, so that no change is missed
	list := readMembers(home)
	raft := s.join(empty, list)
	defer s.leave()

	s.mu.Lock()
	quirks := s.quirks[address]
	s.mu.Unlock()
	var saved struct{ Value json.RawMessage }
	if text, err := os.ReadFile(filepath.Join(home, switchesFile)); err == nil && json.Unmarshal(text, &saved) != nil {
		s.t.Errorf("the switches of %s are not valid JSON: %s", home, text)
	}
	timing := s.timing
	if cleansLate {
		timing.Clean = 0
	}
	node := distrotest.Start(s.t, address, list, distrotest.Options{
		Raft: raft, Timing: timing, Empty: empty, Abort: ended, LocalSwitches: saved.Value, Files: files, Witnesses: true,
		Home: home, Quirks: quirks,
		WarmUp:    warmUp || strings.Contains(string(extra), "nacos.naming.data.warmup=true"),
		SelfJoin:  !warmUp, // nactor upgrade return must also cope with a release that does not
		RaftFirst: strings.Contains(string(extra), "nacos.naming.use-new-raft.first=true"),
	})
	defer node.Stop()
	s.mu.Lock()
	s.running[address] = node
	node.SetQuirks(s.quirks[address]) // they may have changed during the start
	s.mu.Unlock()
	t := time.NewTicker(20 * time.Millisecond)
	defer t.Stop()
	for {
		select {
		case <-ended:
			return
		case <-t.C:
		}
		if now := membersModTime(home); now != modTime {
			modTime = now
			next := readMembers(home)
			if len(next) == 0 {
				continue
			}
			node.SetMembers(next)
			if !slices.Equal(next, list) { // Nacos rewrites the file after reading it
				list = next
				text := "#" + time.Now().Format(time.RFC3339Nano) + "\n" + strings.Join(slices.Sorted(slices.Values(next)), "\n") + "\n"
				if err := os.WriteFile(filepath.Join(home, membersFile), []byte(text), 0o644); err != nil {
					s.t.Error(err)
				}
			}
		}
	}
}

// join returns the raft group for a starting node. A node without data starts a new group if no
// other node is running.
func (s *simulator) join(empty bool, list []string) *distrotest.Raft {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.raft == nil || s.alive == 0 && empty {
		s.raft = distrotest.NewRaft(list...)
	}
	s.alive++
	return s.raft
}

func (s *simulator) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.alive--
}

const (
	membersFile  = "conf/cluster.conf"
	switchesFile = "data/naming/data/com.alibaba.nacos.naming.domains.meta.00-00---000-NACOS_SWITCH_DOMAIN-000---00-00"
)

// membersModTime returns the modification time of cluster.conf.
func membersModTime(home string) time.Time {
	info, err := os.Stat(filepath.Join(home, membersFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// readMembers returns the sorted addresses in cluster.conf.
func readMembers(home string) []string {
	text, _ := os.ReadFile(filepath.Join(home, membersFile))
	var list []string
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		list = append(list, strings.Fields(line)...)
	}
	return slices.Sorted(slices.Values(list))
}
