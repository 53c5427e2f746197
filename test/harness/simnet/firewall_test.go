package simnet

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
)

func TestBlock(t *testing.T) {
	for _, action := range []Action{Discard, Refuse} {
		synctest.Test(t, func(t *testing.T) {
			n := New(1)
			a, b := listen(t, n, "a"), listen(t, n, "b")
			from, _ := a.ListenUDP(":0")
			b.ListenUDP(":9850")
			b.Listen(":9850")
			dial := func() error {
				_, err := a.dial("b", GossipPort)
				return err
			}

			n.Block("a", "b", ActorPort, action)
			a.sendRange("b", 0, 1)
			b.sendRange("a", 0, 1)
			b.expect(t, "actor port blocked")
			a.expect(t, "the other direction", 0)
			if refused, err := a.refused("b", ActorPort), dial(); refused != (action == Refuse) || err != nil {
				t.Errorf("%s on the actor port: refused: %v; gossip dial: %v", action, refused, err)
			}
			n.Heal()

			n.Block("a", "b", GossipPort, action)
			a.sendRange("b", 0, 1)
			from.WriteToUDPAddrPort([]byte("ping"), a.address("b", GossipPort))
			b.expect(t, "gossip port blocked", 0)
			if err := dial(); err == nil || errors.Is(err, syscall.ECONNREFUSED) != (action == Refuse) || len(b.udp[GossipPort].packets) > 0 {
				t.Errorf("%s on the gossip port: dial: %v; %d packets", action, err, len(b.udp[GossipPort].packets))
			}
		})
	}
}
