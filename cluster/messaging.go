package cluster

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/proto"

	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
)

// InboxPrefix is the name prefix of the only actors that other nodes may send to.
const InboxPrefix = "inbox-"

// inbox is the actor that receives messages from other nodes.
type inbox struct {
	cluster *Cluster
	receive func(from string, message proto.Message)
}

// Receive implements actor.Actor.
func (i *inbox) Receive(ctx actor.Context) {
	message, ok := ctx.Message().(proto.Message)
	if !ok || ctx.Sender() == nil {
		return
	}
	// The sender's PID carries its node id.
	if from, ok := strings.CutPrefix(ctx.Sender().Id, senderPrefix); ok && !i.cluster.excludes(from) {
		i.receive(from, message)
	}
}

const senderPrefix = "node-"

// excludes reports whether a node's messages must be dropped: it is incompatible, which it may not
// know yet, or gossip has not said which store it belongs to.
func (c *Cluster) excludes(id string) bool {
	ms := c.Membership()
	if ms == nil {
		return true
	}
	m := ms.Members().Find(id)
	return m == nil || m.Status == Incompatible
}

func (c *Cluster) openInbox(name string, receive func(string, proto.Message)) error {
	props := actor.PropsFromProducer(func() actor.Actor { return &inbox{c, receive} })
	if _, err := c.System().Root.SpawnNamed(props, InboxPrefix+name); err != nil {
		return fmt.Errorf("open the inbox %q: %w", name, err)
	}
	return nil
}

// Send sends a message to an inbox of another node without blocking. The message may be lost, so
// important ones must be acknowledged by the receiver. Messages to one inbox are never reordered.
func (c *Cluster) Send(to, name string, message proto.Message) {
	ms := c.Membership()
	if ms == nil {
		return
	}
	m := ms.Members().Find(to)
	if m == nil || m.Status == Left || m.Status == Incompatible {
		return
	}
	// Send even to a member that is believed dead: it may only have been paused, and be waiting for a
	// response.
	sender := actor.NewPID(c.System().Address(), senderPrefix+c.self)
	c.System().Root.RequestWithCustomSender(actor.NewPID(m.ActorAddr(), InboxPrefix+name), message, sender)
}

// Arriving reports whether a message from a node is arriving slowly, as a large one does on a thin link.
// Later messages wait behind it.
func (c *Cluster) Arriving(from string) bool {
	ms := c.Membership()
	if ms == nil || c.arriving == nil {
		return false
	}
	m := ms.Members().Find(from)
	return m != nil && c.arriving(m.ActorAddr())
}

// ActorEndpoint returns the address to dial for an actor address; see [Members.ActorEndpoint].
func (c *Cluster) ActorEndpoint(addr string) string {
	if ms := c.Membership(); ms != nil {
		return ms.Members().ActorEndpoint(addr)
	}
	return addr
}

// SetUnresponsive reports to the membership whether a node acknowledges messages; see
// [Membership.SetUnresponsive].
func (c *Cluster) SetUnresponsive(id string, unresponsive bool) {
	if ms := c.Membership(); ms != nil {
		ms.SetUnresponsive(id, unresponsive)
	}
}

// OnLost sets the callback for a broken connection to a node, which means that messages in flight
// were lost.
func (c *Cluster) OnLost(f func(id string)) { c.onLost.Store(&f) }

func (c *Cluster) connectionLost(addr string) {
	ms := c.Membership()
	if ms == nil {
		return
	}
	for _, m := range ms.Members().All() {
		if m.ActorAddr() != addr {
			continue
		}
		ms.Suspect(m.ID)
		if f := c.onLost.Load(); f != nil {
			(*f)(m.ID)
		}
	}
}

const dialTimeout = 500 * time.Millisecond

// refusesConnections reports whether nothing listens on a member's actor port. Only ECONNREFUSED
// counts: a timeout may be a slow network or a paused process.
func refusesConnections(n network.Network, m *Member) bool {
	conn, err := n.Dial(context.Background(), m.Endpoint(m.ActorPort), dialTimeout)
	if err != nil {
		return errno.Is(err, syscall.ECONNREFUSED)
	}
	conn.Close()
	return false
}
