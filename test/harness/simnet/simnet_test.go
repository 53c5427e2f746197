package simnet

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// process records the numbers that arrive at a host, and the connections that it loses.
type process struct {
	*Host
	got  []int64
	lost []string
}

func listen(t *testing.T, n *Network, name string) *process {
	l, system := &process{Host: n.Boot(name)}, actor.NewActorSystem()
	t.Cleanup(l.Kill)
	l.StartActorPort(system)
	system.Root.SpawnNamed(actor.PropsFromFunc(func(ctx actor.Context) {
		if m, ok := ctx.Message().(*wrapperspb.Int64Value); ok {
			l.got = append(l.got, m.Value)
		}
	}), "in")
	system.EventStream.Subscribe(func(event any) {
		if e, ok := event.(*remote.EndpointTerminatedEvent); ok {
			l.lost = append(l.lost, e.Address)
		}
	})
	return l
}

func (l *process) address(name string, port Port) netip.AddrPort {
	return netip.AddrPortFrom(l.net.IP(name), uint16(port))
}

// sendRange sends the numbers in [low, high).
func (l *process) sendRange(to string, low, high int64) {
	for i := low; i < high; i++ {
		l.system.Root.RequestWithCustomSender(actor.NewPID(l.address(to, ActorPort).String(), "in"), wrapperspb.Int64(i), l.system.NewLocalPID("in"))
	}
}

func (l *process) dial(to string, port Port) (net.Conn, error) {
	return l.Network().Dial(context.Background(), l.address(to, port).String(), time.Second)
}

func (l *process) refused(to string, port Port) bool {
	_, err := l.dial(to, port)
	return errors.Is(err, syscall.ECONNREFUSED)
}

func (l *process) expect(t *testing.T, what string, want ...int64) {
	t.Helper()
	time.Sleep(time.Second)
	synctest.Wait()
	if !slices.Equal(l.got, want) {
		t.Errorf("%s: got %v, want %v", what, l.got, want)
	}
	l.got = nil
}

func TestMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		a, b := listen(t, n, "a"), listen(t, n, "b")
		n.Delay(time.Millisecond, 10*time.Millisecond)
		a.sendRange("b", 0, 5)
		b.expect(t, "in order, whatever the jitter", 0, 1, 2, 3, 4)

		n.CutOneWay("a", "b")
		a.sendRange("b", 0, 2)
		b.sendRange("a", 0, 2)
		b.expect(t, "cut one way")
		a.expect(t, "the other way", 0, 1)

		n.Heal()
		a.sendRange("b", 0, 2)
		n.Cut("a", "b")
		b.expect(t, "in flight when cut")
		n.Restore("a", "b")

		n.Pause("b")
		a.sendRange("b", 0, 2)
		b.expect(t, "paused")
		n.Resume("b")
		b.expect(t, "resumed", 0, 1)

		n.Block("a", "b", ActorPort, Discard)
		a.sendRange("b", 0, 2)
		b.expect(t, "actor port blocked")
		n.Heal()

		n.Drop(1)
		a.sendRange("b", 0, 2)
		b.expect(t, "everything lost")
		n.Heal()

		a.sendRange("b", 0, 2)
		n.Break("a", "b")
		b.expect(t, "broken")
	})
}

func TestKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		a, b := listen(t, n, "a"), listen(t, n, "b")
		b.sendRange("a", 0, 1)
		a.expect(t, "alive", 0)
		if b.refused("a", ActorPort) || !n.Connected("a", "b") {
			t.Error("a live host refuses connections")
		}

		a.sendRange("b", 0, 1)
		a.Kill()
		a.sendRange("b", 1, 2)
		b.expect(t, "sent before the kill", 0)
		if !b.refused("a", ActorPort) || n.Connected("a", "b") {
			t.Error("a dead host does not refuse connections")
		}
		if !slices.Equal(b.lost, []string{a.system.Address()}) {
			t.Errorf("lost the connections to %v", b.lost)
		}
		n.Cut("a", "b")
		if b.refused("a", ActorPort) {
			t.Error("an unreachable host refuses connections instead of timing out")
		}
		n.Heal()

		again := listen(t, n, "a")
		b.sendRange("a", 3, 4)
		again.expect(t, "after a restart", 3)
		again.sendRange("b", 0, 1)
		again.Crash()
		b.expect(t, "in flight when the machine crashed")
	})
}

func TestConnections(t *testing.T) {
	for name, tt := range map[string]struct {
		fault func(n *Network, a *Host) // before a writes
		end   func(n *Network, a *Host) // after that
		want  string
		err   error
	}{
		"killed":        {end: func(_ *Network, a *Host) { a.Kill() }, want: "x"},
		"crashed":       {end: func(_ *Network, a *Host) { a.Crash() }, err: syscall.ECONNRESET},
		"broken":        {end: func(n *Network, _ *Host) { n.Break("a", "b") }, err: syscall.ECONNRESET},
		"cut":           {fault: func(n *Network, _ *Host) { n.Cut("a", "b") }, err: os.ErrDeadlineExceeded},
		"lossy":         {fault: func(n *Network, _ *Host) { n.Drop(0.5) }, want: "x", err: os.ErrDeadlineExceeded},
		"given up":      {func(n *Network, _ *Host) { n.Cut("a", "b") }, healSoon, "", syscall.ECONNRESET},
		"retransmitted": {func(n *Network, _ *Host) { n.BufferDuringCuts(true); n.Cut("a", "b") }, healSoon, "x", os.ErrDeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := New(1)
			a := listen(t, n, "a")
			l, _ := n.Boot("b").Listen(":1")
			near, err := a.dial("b", 1)
			if err != nil {
				t.Fatal(err)
			}
			far, _ := l.Accept()
			if tt.fault != nil {
				tt.fault(n, a.Host)
			}
			near.Write([]byte("x"))
			if tt.end != nil {
				tt.end(n, a.Host)
			}
			far.SetDeadline(time.Now().Add(time.Hour))
			if got, err := io.ReadAll(far); string(got) != tt.want || !errors.Is(err, tt.err) {
				t.Errorf("%s: read %q, %v; want %q, %v", name, got, err, tt.want, tt.err)
			}
		})
	}
}

func healSoon(n *Network, _ *Host) { time.AfterFunc(time.Second, n.Heal) }

func TestBandwidth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		a, b := listen(t, n, "a"), listen(t, n, "b")
		l, err := b.Listen(b.address("b", RaftPort).String())
		if err != nil {
			t.Fatal(err)
		}
		n.SetBandwidth("b", 0)
		near, err := a.dial("b", RaftPort)
		if err != nil {
			t.Fatal(err)
		}
		far, _ := l.Accept()
		near.Write(make([]byte, 10*Megabit))
		near.Close()
		a.sendRange("b", 0, 2)
		b.expect(t, "no bandwidth")

		n.SetBandwidth("b", Megabit)
		began := time.Now()
		b.expect(t, "beside a large transfer", 0, 1)
		size, err := io.Copy(io.Discard, far)
		if took := time.Since(began).Round(time.Second); size != 10*Megabit || err != nil || took != 10*time.Second {
			t.Errorf("%d bytes took %v, want 10 Mbit in 10 s: %v", size, took, err)
		}
	})
}
