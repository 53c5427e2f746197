// Package dbnotify tells the other Nactor nodes what this one has changed in the shared database.
package dbnotify

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/configs"
)

// Inbox receives the notifications, and the messages of package visibility, which must not overtake them.
const Inbox = "database"

const maxKeysPerMessage = 1000

// Notifier sends notifications. They may be lost.
type Notifier struct {
	Peers func() []string // the IDs of the other live nodes
	Send  func(to, inbox string, message proto.Message)
}

// ConfigsChanged makes the other nodes read these configs again.
func (n Notifier) ConfigsChanged(names []configs.Name) {
	var keys []*actorpb.Key
	seen := map[configs.Key]bool{}
	for _, name := range names {
		if !seen[name.Key] {
			seen[name.Key] = true
			keys = append(keys, &actorpb.Key{Namespace: name.Namespace, Group: name.Group, Name: name.DataID})
		}
	}
	for chunk := range slices.Chunk(keys, maxKeysPerMessage) {
		n.broadcast(&actorpb.DatabaseChanged{Configurations: chunk})
	}
}

// AccountsChanged makes the other nodes read the accounts and namespaces again.
func (n Notifier) AccountsChanged() { n.broadcast(&actorpb.DatabaseChanged{}) }

// AllChanged makes the other nodes read everything again.
func (n Notifier) AllChanged() { n.broadcast(&actorpb.DatabaseChanged{All: true}) }

func (n Notifier) broadcast(message proto.Message) {
	for _, id := range n.Peers() {
		n.Send(id, Inbox, message)
	}
}

// Handler returns the handler for [Inbox]. reread gets no keys for accounts and namespaces.
func Handler(reread func(...configs.Key), rereadAll func()) func(from string, message proto.Message) {
	return func(_ string, message proto.Message) {
		m, ok := message.(*actorpb.DatabaseChanged)
		if !ok {
			return
		}
		if m.All {
			rereadAll()
			return
		}
		keys := make([]configs.Key, len(m.Configurations))
		for i, k := range m.Configurations {
			keys[i] = configs.Key{Namespace: k.GetNamespace(), Group: k.GetGroup(), DataID: k.GetName()}
		}
		reread(keys...)
	}
}
