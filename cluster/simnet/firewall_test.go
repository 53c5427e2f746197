package simnet

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestBlock(t *testing.T) {
	for _, action := range []Action{Discard, Refuse} {
		synctest.Test(t, func(t *testing.T) {
			n := New(1)
			a, b := listen(n, "a"), listen(n, "b")
			dial := func() error {
				_, err := a.DialTimeout(b.IP()+":7946", time.Second)
				return err
			}

			n.Block("a", "b", ActorPort, action)
			a.sendRange("b", 0, 1)
			b.sendRange("a", 0, 1)
			b.expect(t, "actor port blocked")
			a.expect(t, "the other direction", 0)
			if refused, err := a.Refused("b"), dial(); refused != (action == Refuse) || err != nil {
				t.Errorf("%s on the actor port: refused: %v; gossip dial: %v", action, refused, err)
			}
			n.Heal()

			n.Block("a", "b", GossipPort, action)
			a.sendRange("b", 0, 1)
			_, _ = a.WriteTo([]byte("ping"), b.IP()+":7946")
			b.expect(t, "gossip port blocked", 0)
			if err := dial(); err == nil || errors.Is(err, syscall.ECONNREFUSED) != (action == Refuse) || len(b.PacketCh()) > 0 {
				t.Errorf("%s on the gossip port: dial: %v; %d packets", action, err, len(b.PacketCh()))
			}
		})
	}
}
