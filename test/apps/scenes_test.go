//go:build full && linux

package apps

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

const (
	successionGap = 100 * time.Millisecond
	faultDuration = 20 * time.Second // longer than a failover, and than the heartbeat timeout
	only2x        = "--set=nacos.core.support.upgrade.from.1x=false"
)

func TestScenes(t *testing.T) {
	l := newLab(t, startServers(t, only2x), 3, spring, dubbo27)
	l.warmUp(t)
	n := *roundsFlag
	// Discovering by application, Dubbo fails a few calls on Nacos too.
	l.play(scene{name: "succession", providers: 1, rounds: 4 * n, action: l.succeedProvider, mayFail: map[string]int{"application": 5}})
	l.play(scene{name: "rule-one-provider", providers: 1, rounds: 3 * n, action: l.changeRule})
	l.play(scene{name: "rule-three-providers", providers: 3, rounds: 3 * n, action: l.changeRule})
	l.play(scene{name: "drain", providers: 3, rounds: n, action: l.drain})
	l.play(scene{name: "deployment", providers: 3, rounds: n, action: l.deploy})
	// Spring does not retry a call. With a push after 500 ms, four or more fail.
	l.play(scene{name: "provider-killed", providers: 3, rounds: 2 * n, action: l.killProvider, mayFail: map[string]int{"spring": 3}})

	// An application has several connections, so each node takes a turn.
	if nodes := len(l.servers.nodes); nodes > 0 {
		l.play(scene{name: "node-restarted", providers: 2, rounds: nodes, action: l.restartNode, serverFault: true})
		l.play(scene{name: "node-killed", providers: 2, rounds: nodes, action: l.killNode, serverFault: true})
		l.play(scene{name: "node-paused", providers: 2, rounds: nodes, action: l.pauseNode, serverFault: true})
		l.play(scene{name: "all-nodes-stopped", providers: 2, rounds: 1, action: l.stopAllNodes, serverFault: true})
	}
}

// After each step, a deployment shows that the consumer still gets changes.
func TestUpgrade(t *testing.T) {
	if foreign() {
		t.Skip("only Nactor nodes can run as 1.x")
	}
	const as1x = "--as-version=1.4.2"
	l := newLab(t, startServers(t, as1x), 1, dubbo27)
	steps := []struct {
		node int
		args []string
		mode string
	}{{0, nil, "v1"}, {1, nil, "v1"}, {2, nil, "v2"}, {2, []string{as1x}, "v1"}, {2, nil, "v2"}}
	l.play(scene{name: "and-back", providers: 1, rounds: len(steps), serverFault: true, action: func(t *testing.T, round int) {
		step := steps[round]
		nodes := l.servers.nodes[step.node:][:1]
		stop(t, nodes, syscall.SIGTERM)
		start(t, nodes, step.args...)
		must(t, l.servers.nactor("upgrade", "status", "--wait", step.mode, "--timeout", "2m"))
		l.deploy(t, round)
	}})
}

// warmUp makes the applications behave as if they had run for long: their hooks are loaded, and Dubbo
// has got the ten lists after which it begins to delay them.
func (l *lab) warmUp(t *testing.T) {
	for i := range 12 {
		p := l.providers[i/2%2]
		p.setOnline(t, !p.online)
		time.Sleep(time.Second) // so that no server merges the changes
	}
	l.serveWith(t, 1)
	time.Sleep(observation)
}

// succeedProvider takes the only provider offline, and its successor online just afterwards.
func (l *lab) succeedProvider(t *testing.T, _ int) {
	old, next := l.providers[0], l.providers[1]
	began := time.Now()
	var wg sync.WaitGroup
	for i, setOld := range old.switches() {
		wg.Go(func() {
			err := setOld(false)
			time.Sleep(successionGap)
			if err := errors.Join(err, next.switches()[i](true)); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	t.Logf("the succession took %d ms", time.Since(began).Milliseconds())
	old.online = false
	next.online = true
	l.providers[0], l.providers[1] = next, old
}

const rule = `configVersion: v2.7
scope: service
key: %s
enabled: true
configs:
- side: provider
  addresses: [%s]
  parameters:
    timeout: %d
`

// changeRule changes the timeout of the online providers, as Dubbo Admin does. They deregister, and
// register again.
func (l *lab) changeRule(t *testing.T, _ int) {
	timeout := 10_000 + time.Now().Unix()%10_000
	for i, project := range l.projects {
		var addrs []string
		for _, p := range l.providers {
			if p.online {
				addrs = append(addrs, fmt.Sprintf(`"%s:%d"`, l.ip, p.jvms[i].rpcPort))
			}
		}
		must(t, l.servers.publish("dubbo", project.greeter+"::.configurators", fmt.Sprintf(rule, project.greeter, strings.Join(addrs, ", "), timeout)))
		proctest.Eventually(t, proctest.Timeout, "the providers register the new timeout", func() error {
			list, err := l.servers.request("GET", "/ns/instance/list", url.Values{"serviceName": {project.service()}})
			if err == nil && strings.Count(list, fmt.Sprintf(`"timeout":"%d"`, timeout)) != len(addrs) {
				return errors.New(list)
			}
			return err
		})
	}
}

// drain has the server take a provider offline until it gets no calls, and online again.
func (l *lab) drain(t *testing.T, _ int) {
	p := l.providers[0]
	for _, command := range []string{"drain", "undrain"} {
		l.awaitTraffic(t, proctest.Timeout)
		for _, j := range p.jvms {
			for port, services := range j.services() {
				must(t, l.servers.drain(command, l.ip, port, services))
			}
		}
		p.online = !p.online
	}
}

// deploy is one step of a rolling deployment: a new provider starts, and then the oldest stops.
func (l *lab) deploy(t *testing.T, _ int) {
	l.serveWith(t, len(l.providers)+1)
	l.removeProvider(t, syscall.SIGTERM)
}

func (l *lab) killProvider(t *testing.T, _ int) { l.removeProvider(t, syscall.SIGKILL) }

func (l *lab) restartNode(t *testing.T, i int) { outage(t, l.servers.nodes[i:i+1], syscall.SIGTERM, 0) }

func (l *lab) killNode(t *testing.T, i int) {
	outage(t, l.servers.nodes[i:i+1], syscall.SIGKILL, faultDuration)
}

func (l *lab) stopAllNodes(t *testing.T, _ int) {
	outage(t, l.servers.nodes, syscall.SIGTERM, faultDuration)
	time.Sleep(30 * time.Second) // restored instances expire by then, unless their clients are back
}

func outage(t *testing.T, nodes []node, signal syscall.Signal, duration time.Duration) {
	stop(t, nodes, signal)
	time.Sleep(duration)
	start(t, nodes, only2x)
}

func (l *lab) pauseNode(t *testing.T, i int) {
	n := l.servers.nodes[i]
	pid := n.pid(t)
	must(t, proctest.Signal(pid, syscall.SIGSTOP))
	time.Sleep(faultDuration)
	must(t, proctest.Signal(pid, syscall.SIGCONT))
	n.awaitReady(t)
}
