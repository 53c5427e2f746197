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

	"nactor/internal/migrate/distro/distrotest"
	"nactor/test/proctest"
)

// simulator runs the nodes of [Simulate].
type simulator struct {
	t     testing.TB
	ports sync.Map // address → *sync.Mutex, held while a node listens there

	mu    sync.Mutex
	raft  *distrotest.Raft
	alive int
}

// The environment variable with the socket that the process of a simulated node connects to.
const simulated = "SIMULATED_JAVA"

// Simulate starts a cluster of n simulated nodes of 1.x, which needs no release of Nacos. Each
// has a home and a process called java, and serves as long as that lives. TestMain must begin
// with [BeJava].
func Simulate(t testing.TB, n int) []*Node {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{"bin/startup.sh": "#!/bin/sh\n", "conf/application.properties": "", "target/nacos-server.jar": ""} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(program, filepath.Join(dir, "java")); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", filepath.Join(dir, "socket"))
	if err != nil {
		t.Fatal(err)
	}
	s := &simulator{t: t}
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
	t.Cleanup(func() {
		l.Close()
		work.Wait() // the processes have ended: they belong to nodes, which came later
	})
	var addrs []string
	for range n {
		addrs = append(addrs, net.JoinHostPort(proctest.Host(), proctest.Port))
	}
	var nodes []*Node
	for _, addr := range addrs {
		node := newNode(t, dir, addr, addrs)
		node.Timeout = 3 * proctest.Timeout
		node.Env = append(node.Env, simulated+"="+l.Addr().String(), "PATH="+dir+string(os.PathListSeparator)+os.Getenv("PATH"))
		nodes = append(nodes, node)
	}
	return start(t, nodes)
}

// BeJava is all that the process of a simulated node does. In any other process it does nothing.
func BeJava() {
	if filepath.Base(os.Args[0]) != "java" {
		return
	}
	test, err := net.Dial("unix", os.Getenv(simulated))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	for _, arg := range os.Args {
		if home, ok := strings.CutPrefix(arg, "-Dnacos.home="); ok {
			fmt.Fprintln(test, home, slices.Contains(os.Args, "-Dnacos.naming.data.warmup=true"))
		}
	}
	_, _ = io.Copy(io.Discard, test)
	os.Exit(0)
}

// serve has a node serve until its process ends.
func (s *simulator) serve(process net.Conn) {
	defer process.Close()
	in := bufio.NewReader(process)
	home, warmUp := "", false
	if _, err := fmt.Fscanln(in, &home, &warmUp); err != nil {
		if !errors.Is(err, io.EOF) { // else the process was killed as it started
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
	// A real process frees its ports as it exits; its simulation does a moment later.
	held, _ := s.ports.LoadOrStore(address, new(sync.Mutex))
	held.(*sync.Mutex).Lock()
	defer held.(*sync.Mutex).Unlock()
	ended := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, in)
		close(ended)
	}()
	data := filepath.Join(home, "data/protocol/raft")
	_, err = os.Stat(data)
	empty := err != nil
	if err := os.MkdirAll(data, 0o755); err != nil {
		s.t.Error(err)
		return
	}
	read := changed(home) // first, so that no change is missed
	list := members(home)
	raft := s.begin(empty, list)
	defer s.end()

	timing := distrotest.Fast // but for clients
	timing.Unhealthy, timing.Delete = 15*time.Second, 30*time.Second
	var saved struct{ Value json.RawMessage }
	if text, err := os.ReadFile(filepath.Join(home, switchesFile)); err == nil && json.Unmarshal(text, &saved) != nil {
		s.t.Errorf("the switches of %s are no JSON: %s", home, text)
	}
	node := distrotest.Start(s.t, address, list, distrotest.Options{Raft: raft, Timing: timing, WarmUp: warmUp, Empty: empty, Abort: ended, LocalSwitches: saved.Value})
	defer node.Stop()
	t := time.NewTicker(20 * time.Millisecond)
	defer t.Stop()
	written := map[string]string{}
	for {
		select {
		case <-ended:
			return
		case <-t.C:
		}
		for name, text := range raft.Files() {
			if written[name] == text {
				continue
			}
			written[name] = text
			name = filepath.Join(home, "data/naming/data", name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
				s.t.Error(err)
			}
		}
		if now := changed(home); now != read {
			read = now
			next := members(home)
			if len(next) == 0 {
				continue
			}
			node.SetMembers(next)
			if !slices.Equal(next, list) { // Java writes down what it has read
				list = next
				text := "#" + time.Now().Format(time.RFC3339Nano) + "\n" + strings.Join(slices.Sorted(slices.Values(next)), "\n") + "\n"
				if err := os.WriteFile(filepath.Join(home, membersFile), []byte(text), 0o644); err != nil {
					s.t.Error(err)
				}
			}
		}
	}
}

// begin returns the raft group for one more node. One without data begins a new one if no other node lives.
func (s *simulator) begin(empty bool, list []string) *distrotest.Raft {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.raft == nil || s.alive == 0 && empty {
		s.raft = distrotest.NewRaft(list...)
	}
	s.alive++
	return s.raft
}

func (s *simulator) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.alive--
}

const (
	membersFile  = "conf/cluster.conf"
	switchesFile = "data/naming/data/com.alibaba.nacos.naming.domains.meta.00-00---000-NACOS_SWITCH_DOMAIN-000---00-00"
)

// changed returns when the list of a home was written.
func changed(home string) time.Time {
	info, err := os.Stat(filepath.Join(home, membersFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// members reads the list of a home.
func members(home string) []string {
	text, _ := os.ReadFile(filepath.Join(home, membersFile))
	var list []string
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		list = append(list, strings.Fields(line)...)
	}
	return slices.Sorted(slices.Values(list))
}
