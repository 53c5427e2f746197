//go:build full && linux

package boot

import (
	"fmt"
	"testing"

	"nactor/test/harness/proctest"
)

// newLonelyNode returns a machine with Nactor in its home, as one of three members. The others are absent.
func newLonelyNode(t *testing.T) *machine {
	m, host := newMachine(t), proctest.Host()
	m.run("cp -r /opt/nactor " + home)
	m.write(home+"/conf/application.properties", fmt.Sprintf("server.port=%s\nserver.address=%s\nnacos.inetutils.ip-address=%[2]s\n", proctest.Port, host))
	m.write(home+"/conf/cluster.conf", fmt.Sprintf("%[2]s:%[1]s\n%[3]s:%[1]s\n%[4]s:%[1]s\n", proctest.Port, host, proctest.Host(), proctest.Host()))
	return m
}

const shortTimeout = "STARTUP_TIMEOUT=10"

func TestUnitOutlastsAbsentPeers(t *testing.T) {
	t.Parallel()
	m := newLonelyNode(t)
	m.run("unit Type=forking 'ExecStart=" + embedded + "' Environment=" + shortTimeout + execStop)
	m.reboot()
	servers := m.servers()
	if len(servers) != 1 {
		t.Fatalf("want one server: %v", servers)
	}
	m.expectStable(servers...)
	m.run(systemd.settled)
	m.expectOutput(systemd.owned, servers[0].pid)
}

// A CI agent is a unit too, but its job must learn that the server is not ready.
func TestJobFailsWithAbsentPeers(t *testing.T) {
	t.Parallel()
	m := newLonelyNode(t)
	m.run(`mkfifo /run/jobs
		script /usr/bin/agent 'while read -r job </run/jobs; do sh -c "$job"; echo $? >/run/status; done'
		systemd-run --unit agent /usr/bin/agent
		echo ` + shortTimeout + " " + embedded + " >/run/jobs")
	m.await("test -s /run/status")
	m.expectOutput("cat /run/status", "1")
	if servers := m.servers(); len(servers) != 1 || servers[0].unit != "agent.service" {
		t.Fatalf("want one server, which is still starting: %v", servers)
	}
}
