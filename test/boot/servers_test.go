//go:build full && linux

package boot

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

// The programs of servers.
const (
	java   = "java"
	nactor = "nactor"
)

// server is a process of Java or of nactor server.
type server struct{ pid, program, user, unit, args string }

func (m *machine) servers() (list []server) {
	m.t.Helper()
	for line := range strings.Lines(m.run("ps -eww -o pid,comm,user,unit:64,args")) {
		f := strings.Fields(line)
		isJava := f[1] == java && slices.Contains(f, "-jar")
		isNactor := f[1] == nactor && slices.Contains(f, "server")
		if isJava || isNactor {
			list = append(list, server{f[0], f[1], f[2], f[3], strings.Join(f[4:], " ")})
		}
	}
	return list
}

// lineage returns a PID and those of its ancestors.
func (m *machine) lineage(pid string) []string {
	return strings.Fields(m.run(`for ((p = ` + pid + `; p > 1; p = $(ps -o ppid= $p))); do echo $p; done`))
}

// expect waits until the launcher has settled, and checks that the program serves as Java did at first.
func (s *site) expect(program string, by launcher) {
	s.t.Helper()
	s.eventually(program+" serves", func() error {
		if program == java {
			return javatest.Client().Node(s.addr).CheckServing(s.t.Context())
		}
		return proctest.OK(proctest.Send(s.addr, "", "GET", "/nacos/v1/console/health/readiness", ""))
	})
	if by.settled != "" {
		s.await(by.settled)
	}
	all := s.servers()
	if len(all) != 1 || all[0].program != program || all[0].user != s.user {
		s.t.Fatalf("want only %s, as %s: %v", program, s.user, all)
	}
	got := all[0]
	if by.unit != "" && got.unit != by.unit {
		s.t.Fatalf("the server is outside of %s: %v", by.unit, got)
	}
	if by.owned != "" && !slices.Contains(s.lineage(got.pid), s.run(by.owned)) {
		s.t.Fatalf("%s prints neither the server nor an ancestor: %v", by.owned, got)
	}
	if s.isStandalone(got) != (s.release.mode == "standalone") {
		s.t.Fatalf("the server is not in %s mode: %v", s.release.mode, got)
	}
	s.expectStable(got)
}

func (s *site) isStandalone(p server) bool {
	if p.program == java { // the simulation's response does not depend on its options
		return strings.Contains(p.args, "-Dnacos.standalone=true")
	}
	state, err := proctest.Send(s.addr, "", "GET", "/nacos/v1/console/server/state", "")
	must(s.t, proctest.OK(state, err))
	return strings.Contains(state.Body, `_mode":"standalone"`)
}

func (m *machine) checkOnly(want ...server) error {
	if got := m.servers(); !slices.Equal(got, want) {
		return fmt.Errorf("the servers are %v, want %v", got, want)
	}
	return nil
}

func (m *machine) expectOnly(want ...server) {
	m.t.Helper()
	must(m.t, m.checkOnly(want...))
}

// reactionTime is longer than systemd and supervisord take to stop or restart a server. No event
// shows that they will not.
const reactionTime = 3 * time.Second

func (m *machine) expectStable(want ...server) {
	m.t.Helper()
	time.Sleep(reactionTime)
	m.expectOnly(want...)
}

func (m *machine) expectOutput(commands, want string) {
	m.t.Helper()
	if got := m.run(commands); got != want {
		m.t.Errorf("%s prints\n%s\nwant\n%s", commands, got, want)
	}
}
