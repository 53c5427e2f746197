package javatest

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/sys/network"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// socketEnv is the environment variable with the socket that a simulated node's process connects
// to.
const socketEnv = "SIMULATED_JAVA"

// Simulate starts a cluster of n simulated 1.x nodes, which needs no Nacos release. Each node has a
// home directory and a process named java, and serves as long as that process runs. TestMain must
// call [BeJava] first.
func Simulate(t testing.TB, n int) []*Node {
	t.Helper()
	timing := distrotest.Fast
	timing.Unhealthy, timing.Delete, timing.Clean = 15*time.Second, 30*time.Second, 10*time.Second
	timing.Load = 3 * timing.Push // a real node loads long after the writes before its start were pushed
	nodes, l := simulatedHomes(t, n, socketEnv)
	s := distrotest.NewProcesses(t, timing)
	var work sync.WaitGroup
	work.Go(func() {
		for {
			process, err := l.Accept()
			if err != nil {
				return
			}
			work.Go(func() { serve(s, process) })
		}
	})
	t.Cleanup(func() { // before the homes are removed, which the nodes write to
		for _, node := range nodes {
			node.Kill()
		}
		l.Close()
		work.Wait()
	})
	return StartNodes(t, nodes)
}

// simulatedHomes creates n nodes whose java is the test binary, and the socket that it finds in an
// environment variable.
func simulatedHomes(t testing.TB, n int, variable string) ([]*Node, net.Listener) {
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
	var addrs []string
	for range n {
		addrs = append(addrs, net.JoinHostPort(proctest.Host(), proctest.Port))
	}
	var nodes []*Node
	for _, addr := range addrs {
		node := newNode(t, dir, addr, addrs)
		node.Timeout = 3 * proctest.Timeout
		node.Socket.Variable, node.Socket.Path = variable, l.Addr().String()
		node.Env = append(node.Env, variable+"="+l.Addr().String(), "PATH="+dir+string(os.PathListSeparator)+os.Getenv("PATH"))
		nodes = append(nodes, node)
	}
	return nodes, l
}

// BeJava runs the process of a simulated node and never returns in one. In any other process it
// does nothing.
func BeJava() {
	if filepath.Base(os.Args[0]) != "java" {
		return
	}
	if socket := os.Getenv(proxyEnv); socket != "" {
		fmt.Fprintln(os.Stderr, runProxy(socket))
		os.Exit(1)
	}
	test, err := net.Dial("unix", os.Getenv(socketEnv))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	args := append(os.Args, strings.Fields(os.Getenv("JAVA_TOOL_OPTIONS"))...)
	_ = json.NewEncoder(test).Encode(args) // if the test has ended, so does the copy
	_, _ = io.Copy(io.Discard, test)
	os.Exit(0)
}

// serve runs a simulated node until its process exits.
func serve(nodes *distrotest.Processes, process net.Conn) {
	defer process.Close()
	var args []string
	if json.NewDecoder(process).Decode(&args) != nil {
		return // the process was killed during startup
	}
	ended := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, process)
		close(ended)
	}()
	nodes.Run(args, network.Network{}, ended)
}
