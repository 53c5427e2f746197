package sim

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/simnet"
	"nactor/test/harness/tier"
)

// stage is a cluster whose clients follow a script, under the checker of the random runs. It has
// enough services for each node to own some, and on each node a subscriber of all of them.
type stage struct {
	*world
	keys        []naming.Key
	subscribers map[string]*grpcClient // by node
	stop        chan struct{}
}

func onStage(t *testing.T, script func(*stage)) {
	inWorld(t, 9, threeNodes, func(w *world) {
		s := &stage{world: w, keys: keys(simServices), subscribers: map[string]*grpcClient{}, stop: make(chan struct{})}
		defer close(s.stop)
		w.startAll()
		time.Sleep(time.Second)
		check := newChecker(w, nil)
		w.wg.Go(func() { check.run(s.stop) })
		for _, name := range w.names {
			s.subscribers[name] = s.connect(name, s.keys[0])
			s.subscribers[name].subscribe(s.keys...)
		}
		script(s)
		w.awaitConvergence(10*time.Second, nil)
	})
}

func (s *stage) connect(node string, key naming.Key) *grpcClient {
	c := s.check.addGRPCClient(key, s.stop)
	c.locked(func() { c.prefer = node })
	return c
}

// providers registers a 2.x client in each service, through one node.
func (s *stage) providers(node string) (out []*grpcClient) {
	for _, key := range s.keys {
		c := s.connect(node, key)
		c.publish(onPorts(8080)...)
		out = append(out, c)
	}
	time.Sleep(2 * time.Second)
	return out
}

// beaters registers a 1.x client in each service. They send heartbeats to one node for d, and die.
func (s *stage) beaters(node string, d time.Duration) {
	for i, key := range s.keys {
		c := s.newClient(i, key)
		c.only = node
		s.model.Lock()
		s.check.addClient(c)
		s.model.Unlock()
		s.wg.Go(func() {
			c.register(s.stop)
			c.keepAlive(d, s.stop)
			c.update(func(f *instanceState) { f.phase = crashed })
		})
	}
	time.Sleep(2 * time.Second)
}

// after runs f for each client after d, while the script goes on.
func (s *stage) after(d time.Duration, clients []*grpcClient, f func(*grpcClient)) {
	s.wg.Go(func() {
		time.Sleep(d)
		for _, c := range clients {
			f(c)
		}
	})
}

func dieClosing(c *grpcClient) { c.die(closing) }

// A node whose network returns has ejected its old connections. That must not remove what their
// clients have since registered elsewhere.
func TestMovedClientSurvivesHeal(t *testing.T) {
	onStage(t, func(s *stage) {
		s.providers("c")
		s.takeOffline("c", 40*time.Second)
		time.Sleep(mergeLimit + 5*time.Second)
	})
}

// Two nodes that reach each other only through a third keep serving their clients.
func TestFollowerLinkCut(t *testing.T) {
	tier.CI(t)
	for name, ports := range map[string][]simnet.Port{
		"all": allPorts, "actor": {simnet.ActorPort}, "gossip": {simnet.GossipPort},
	} {
		t.Run(name, func(t *testing.T) {
			onStage(t, func(s *stage) {
				s.beaters("a", time.Hour)
				s.providers("b")
				s.after(10*time.Second, s.providers("a"), dieClosing)
				s.after(20*time.Second, s.providers("a"), func(c *grpcClient) { c.publish(onPorts(8080)...) })
				s.cutLink("a", "b", firewall{ports, simnet.Discard, true}, 50*time.Second)
				time.Sleep(mergeLimit)
			})
		})
	}
}

// What a connection publishes is replaced in one step.
func TestReplacementIsAtomic(t *testing.T) {
	tier.CI(t)
	for name, next := range map[string][]endpoint{
		"port":      onPorts(8081),
		"batch":     onPorts(8080, 8081, 8082),
		"protocols": {{8080, naming.DefaultCluster, "dubbo"}, {8080, naming.DefaultCluster, "tri"}},
		"clusters":  {{8080, "east", "http"}, {8080, "west", "http"}},
	} {
		t.Run(name, func(t *testing.T) {
			onStage(t, func(s *stage) {
				clients := s.providers("a")
				for _, endpoints := range [][]endpoint{next, onPorts(8080), next, nil} {
					s.after(0, clients, func(c *grpcClient) { c.publish(endpoints...) })
					time.Sleep(2 * time.Second)
				}
			})
		})
	}
}

// Clients stay listed while they move to another connection.
func TestReconnectKeepsInstances(t *testing.T) {
	tier.CI(t)
	for name, move := range map[string]func(*stage, []*grpcClient){
		"reset": func(s *stage, _ []*grpcClient) { s.node("a").resetConnections() },
		"leave": func(s *stage, _ []*grpcClient) { s.recordEvent(); s.node("a").leave() },
		"kill":  func(s *stage, _ []*grpcClient) { s.recordEvent(); s.kill("a") },
		"half-open": func(s *stage, all []*grpcClient) {
			s.after(0, all, func(c *grpcClient) { c.reconnect(silently) })
		},
		"make-before-break": func(s *stage, all []*grpcClient) {
			s.after(0, all, func(c *grpcClient) { c.reconnect(makeBeforeBreak) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			onStage(t, func(s *stage) {
				move(s, s.providers("a"))
				time.Sleep(detachLimit + 5*time.Second)
			})
		})
	}
}

// Changes of owner do not extend the life of a dead client.
func TestDeadClientsExpireInCrashLoop(t *testing.T) {
	tier.CI(t)
	onStage(t, func(s *stage) {
		s.beaters("a", 0)
		for _, c := range s.providers("c") {
			c.locked(func() { c.diesWithNode = true })
		}
		s.crashLoop("c", 7)
	})
}

// A subscriber that was frozen with its node learns that services have become empty meanwhile.
func TestFrozenSubscriber(t *testing.T) {
	tier.CI(t)
	onStage(t, func(s *stage) {
		s.after(5*time.Second, s.providers("a"), dieClosing)
		s.subscribers["c"].setFrozen(true)
		s.pauseNode(s.node("c"))
		s.net.Partition([]string{"c"}, s.others("c")) // so that it clears its replica before the removals arrive
		time.Sleep(40 * time.Second)
		s.resumeNode(s.node("c"))
		s.subscribers["c"].setFrozen(false)
		s.healAfter(time.Second)
		s.within(mergeLimit, "c has rejoined", s.node("c").serving)
		time.Sleep(mergeLimit)
	})
}

// A node that resumes does not bring back what was removed during its pause.
func TestPauseOutlivesTombstones(t *testing.T) {
	tier.CI(t)
	onStage(t, func(s *stage) {
		s.after(5*time.Second, s.providers("a"), dieClosing)
		s.pauseNode(s.node("c"))
		time.Sleep(tombstoneOutlived)
		s.resumeNode(s.node("c"))
		time.Sleep(2 * mergeLimit)
	})
}

// tombstoneOutlived is the length of a fault after which no node remembers an early removal.
const tombstoneOutlived = 80 * time.Second

// A node whose actor port is cut neither serves dead clients nor brings them back.
func TestActorPortCut(t *testing.T) {
	tier.CI(t)
	for name, bothWays := range map[string]bool{"inbound": false, "both ways": true} {
		t.Run(name, func(t *testing.T) {
			onStage(t, func(s *stage) {
				s.providers("c")
				s.after(5*time.Second, s.providers("a"), dieClosing)
				s.cutActorPort("c", firewall{[]simnet.Port{simnet.ActorPort}, simnet.Discard, bothWays}, tombstoneOutlived)
				time.Sleep(mergeLimit + 5*time.Second)
			})
		})
	}
}

// A node whose actor port is cut can pass a request on, but gets no response. So the request is listed
// although it fails. Once its connection has ended, the client's older one takes its place again, and
// the client is never missing.
func TestFailedRequestIsUndone(t *testing.T) {
	tier.CI(t)
	onStage(t, func(s *stage) {
		key := s.keys[slices.IndexFunc(s.keys, func(k naming.Key) bool { return s.owner(k).name == "a" })]
		c := s.connect("c", key)
		c.publish(onPorts(8080)...)
		time.Sleep(2 * time.Second)
		c.locked(func() { c.prefer, c.connectTime = "c", 4*time.Second })
		c.reconnect(makeBeforeBreak)
		time.Sleep(3800 * time.Millisecond) // until just before it connects
		s.cutActorPort("c", firewall{[]simnet.Port{simnet.ActorPort}, simnet.Refuse, false}, 6500*time.Millisecond)
		time.Sleep(mergeLimit)
	})
}
