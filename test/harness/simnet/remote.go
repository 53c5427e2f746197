package simnet

import (
	"net/netip"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/proto"
)

// StartActorPort connects an actor system to those of the other hosts, as Proto.Actor's remote does. Its
// port accepts connections, which shows that the process is alive.
func (h *Host) StartActorPort(system *actor.ActorSystem) {
	system.ProcessRegistry.Address = h.addr(ActorPort).String()
	system.ProcessRegistry.RegisterAddressResolver(func(*actor.PID) (actor.Process, bool) { return remoteProcess{h}, true })
	h.net.mu.Lock()
	h.system = system
	h.net.mu.Unlock()
	if l, err := h.Listen(system.Address()); err == nil { // or the host was killed meanwhile
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				c.Close()
			}
		}()
	}
}

// remoteProcess stands for the actors of all other hosts.
type remoteProcess struct{ from *Host }

func (p remoteProcess) SendUserMessage(to *actor.PID, message any) {
	_, body, sender := actor.UnwrapEnvelope(message)
	p.from.send(netip.MustParseAddrPort(to.Address).Addr(), envelope{target: to.Id, sender: sender, kind: body.(proto.Message)})
}

func (remoteProcess) SendSystemMessage(*actor.PID, any) { panic("nodes send no system messages") }
func (remoteProcess) Stop(*actor.PID)                   { panic("nodes stop no remote actors") }

// receive posts a message to an actor's mailbox. The caller holds the lock.
func (h *Host) receive(m envelope) {
	if h.system == nil {
		return
	}
	if target, ok := h.system.ProcessRegistry.GetLocal(m.target); ok {
		message := m.kind.ProtoReflect().New().Interface()
		if err := proto.Unmarshal(m.body, message); err != nil {
			panic(err)
		}
		sender := actor.NewPID(m.sender.Address, m.sender.Id)
		target.SendUserMessage(h.system.NewLocalPID(m.target), &actor.MessageEnvelope{Message: message, Sender: sender})
	}
}

// notifyLost reports that the connection to another host broke.
func (h *Host) notifyLost(other *Host) {
	h.net.mu.Lock()
	system := h.system
	h.net.mu.Unlock()
	if system != nil && h.Alive() {
		system.EventStream.Publish(&remote.EndpointTerminatedEvent{Address: other.addr(ActorPort).String()})
	}
}
