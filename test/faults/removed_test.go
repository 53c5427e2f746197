package faults

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"nactor/test/proctest"
)

// remove permanently removes a dead node with the CLI, as an operator would.
func (c *cluster) remove(through *node, name string) error {
	c.t.Helper()
	out, err := exec.Command(proctest.Binary(c.t), "members", "remove", name, "--server", through.addr, "--yes").CombinedOutput()
	if err != nil {
		return errors.New(string(out))
	}
	return nil
}

// waitsFor reports whether the node's upgrade explanation mentions other, as awaited or as a
// member.
func (n *node) waitsFor(other *node) (bool, error) {
	var x struct {
		WaitsFor []string
		Members  []struct{ Address string }
	}
	if err := n.api.Get("/v1/ns/upgrade/ops/explain", &x); err != nil {
		return false, err
	}
	text, err := json.Marshal(x)
	return strings.Contains(string(text), other.addr), err
}

// memberState returns the state of other in the node's member list, or "" if it is not listed.
func (n *node) memberState(other *node) string {
	members, _ := n.api.members()
	for _, m := range members {
		if m.Address == other.addr {
			return m.State
		}
	}
	return ""
}

// killAndAwaitDown kills a node and waits until the others report it as DOWN.
func (c *cluster) killAndAwaitDown(n *node) {
	c.t.Helper()
	n.kill()
	for _, other := range c.alive() {
		proctest.Eventually(c.t, proctest.Timeout, "the node is reported as down", func() error {
			if s := other.memberState(n); s != "DOWN" {
				return fmt.Errorf("%v shows %v as %q", other, n, s)
			}
			return nil
		})
	}
}

// restartAll kills all serving nodes and starts them again.
func (c *cluster) restartAll() {
	c.t.Helper()
	alive := c.alive()
	for _, n := range alive {
		n.kill()
	}
	for _, n := range alive {
		n.launch()
	}
	for _, n := range alive {
		n.awaitReady()
	}
}

// wipeData deletes the node's data directory.
func (n *node) wipeData() {
	n.c.t.Helper()
	if err := os.RemoveAll(n.spec.Home + "/data"); err != nil {
		n.c.t.Fatal(err)
	}
}

// One of three nodes is lost permanently. An empty node at its address replaces it, although the
// others have restarted since the loss. When it is lost again it is removed, and when it returns
// with its data it exits and reports why.
func TestPermanentNodeLoss(t *testing.T) {
	long(t)
	c := newCluster(t, loopback{}, 3)
	c.start()
	c.awaitMembers()
	lost := c.nodes[2]
	if err := c.remove(c.nodes[0], lost.addr); err == nil || !strings.Contains(err.Error(), "stop it first") {
		t.Errorf("removing a live node: %v", err)
	}
	if err := c.remove(c.nodes[0], c.nodes[0].addr); err == nil || !strings.Contains(err.Error(), "the node that handles this request") {
		t.Errorf("removing the node that handles the request: %v", err)
	}
	if err := c.remove(c.nodes[0], "127.0.0.1:1"); err == nil || !strings.Contains(err.Error(), "no member is called") || !strings.Contains(err.Error(), lost.addr) {
		t.Errorf("removing an unknown node: %v", err)
	}

	c.killAndAwaitDown(lost)
	c.restartAll()
	lost.wipeData()
	began := time.Now()
	lost.launch()
	lost.awaitReady()
	c.awaitMembers()
	c.expectWritable()
	results.within(t, "permanent node loss", "an empty node at its address → ready", 1, 15*time.Second, since(began))

	c.killAndAwaitDown(lost)
	began = time.Now()
	if err := c.remove(c.nodes[1], lost.addr); err != nil {
		t.Fatal(err)
	}
	results.within(t, "permanent node loss", "members remove", 1, 5*time.Second, since(began))
	if err := c.remove(c.nodes[0], lost.addr); err != nil {
		t.Errorf("removing it again: %v", err)
	}
	for _, n := range c.alive() {
		proctest.Eventually(t, proctest.Timeout, "the upgrade no longer waits for the node", func() error {
			if waits, err := n.waitsFor(lost); err != nil || waits {
				return fmt.Errorf("%v: %v %v", n, waits, err)
			}
			return nil
		})
	}
	c.expectWritable()
	if err := c.remove(c.nodes[0], c.nodes[1].addr); err == nil {
		t.Error("one of the two remaining nodes was removed")
	}

	lost.launch() // with its data
	if code := lost.server.Wait(proctest.Timeout); code != exitData || !strings.Contains(lost.tail("nacos.log", 2000), "--replace-node") {
		t.Errorf("removed node restarted: exit code %d, want %d and the remedy in\n%s", code, exitData, lost.tail("nacos.log", 2000))
	}
	c.expectWritable()
	lost.launch("--replace-node")
	lost.awaitReady()
	c.awaitMembers()
	c.expectWritable()

	// A node that the operator removed was only temporarily down.
	lost.up = false
	lost.server.Pause()
	proctest.Eventually(t, proctest.Timeout, "the paused node can be removed", func() error { return c.remove(c.nodes[0], lost.addr) })
	lost.server.Resume()
	if code := lost.server.Wait(proctest.Timeout); code != exitData || !strings.Contains(lost.tail("nacos.log", 2000), "--replace-node") {
		t.Errorf("removed node resumed: exit code %d, want %d and the remedy in\n%s", code, exitData, lost.tail("nacos.log", 2000))
	}
	c.awaitMembers()
	c.expectWritable()
}

// A 1.X node is lost permanently in the middle of an upgrade. The upgrade waits until it is
// replaced, at its address or elsewhere, or removed. Restarting the other nodes does not change
// that.
func TestUpgradePermanentNodeLoss(t *testing.T) {
	long(t)
	remedies := map[string]func(u *upgrade, lost *node){
		"an empty node at its address": func(u *upgrade, lost *node) {
			lost.wipeData()
			lost.old.Store(false)
			u.launch(lost)
		},
		"a new node elsewhere, then removed": func(u *upgrade, lost *node) {
			u.add(false)
			if err := u.remove(u.nodes[1], lost.addr); err != nil {
				u.t.Fatal(err)
			}
		},
		"removed": func(u *upgrade, lost *node) {
			if err := u.remove(u.nodes[1], lost.addr); err != nil {
				u.t.Fatal(err)
			}
		},
	}
	for name, remedy := range remedies {
		for _, restartOthers := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, others restarted %v", name, restartOthers), func(t *testing.T) {
				t.Parallel()
				u := beginUpgrade(t, "upgrade, permanent node loss", loopback{}, 3, true, mixedPlan)
				u.alwaysAvailable = false // a node is killed, so a quorum needs both remaining voters
				lost := u.nodes[2]
				u.replace(u.nodes[0], false)
				u.replace(u.nodes[1], false)
				u.killAndAwaitDown(lost)
				if restartOthers {
					u.replace(u.nodes[0], false)
					u.replace(u.nodes[1], false)
				}
				u.expectNoDecision("v1", 10*checkInterval)
				for _, n := range u.alive() {
					members, err := n.api.members()
					if err != nil {
						t.Fatal(err)
					}
					for _, m := range members {
						if m.ExtendInfo.ReadyToUpgrade != nil && *m.ExtendInfo.ReadyToUpgrade {
							t.Errorf("%v shows %s as ready", n, m.Address)
						}
					}
					if waits, err := n.waitsFor(lost); err != nil || !waits {
						t.Errorf("%v does not wait for it: %v", n, err)
					}
				}
				remedy(u, lost)
				u.awaitUpgrade()
				u.finish()
			})
		}
	}
}
