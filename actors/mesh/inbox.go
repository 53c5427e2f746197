package mesh

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"nactor/actors/actorpb"
)

// Inboxes returns the handlers to open: the given ones, which then get relayed messages as if they
// had come directly, and that of [Inbox].
func (m *Mesh) Inboxes(handlers map[string]func(from string, message proto.Message)) map[string]func(string, proto.Message) {
	out := map[string]func(string, proto.Message){Inbox: m.receive}
	for name, receive := range handlers {
		out[name] = func(from string, message proto.Message) {
			m.touch(from)
			if r, relayed := message.(*actorpb.Relayed); relayed {
				from, message = r.From, m.unwrap(r)
			}
			if message != nil {
				receive(from, message)
			}
		}
	}
	return out
}

// touch records that a message has come directly from a node.
func (m *Mesh) touch(id string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.links[id]; l != nil {
		l.heardAt = m.now()
	}
}

func (m *Mesh) receive(from string, message proto.Message) {
	switch msg := message.(type) {
	case *actorpb.Probe:
		m.mu.Lock()
		defer m.mu.Unlock()
		old := m.heard(from)
		l := m.link(from)
		l.probe, l.heardAt = msg, m.now()
		l.measure(msg, l.heardAt)
		if old.GetHeard() != msg.Heard || !slices.Equal(old.GetLinks(), msg.Links) {
			m.route()
		}
	case *actorpb.Relayed:
		m.touch(from)
		if msg.Inbox != Inbox { // one hop only
			m.send(msg.To, msg.Inbox, &actorpb.Relayed{From: from, Type: msg.Type, Message: msg.Message})
		}
	}
}

var messageNames = actorpb.MessageNames()

// unwrap returns a relayed message, or nil if this node does not know its type.
func (m *Mesh) unwrap(r *actorpb.Relayed) proto.Message {
	t, err := protoregistry.GlobalTypes.FindMessageByName(protoreflect.FullName(r.Type))
	if err != nil || !slices.Contains(messageNames, r.Type) {
		return nil
	}
	message := t.New().Interface()
	if proto.Unmarshal(r.Message, message) != nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.link(r.From).relayedAt = m.now()
	return message
}
