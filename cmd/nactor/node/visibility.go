package node

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/dbnotify"
	"nactor/actors/visibility"
)

// newVisibility returns the barrier at which config writes wait for the other nodes.
//
// With embedded storage a position is a raft index. A database has no such order, so there it only
// numbers the queries. These share the inbox of the notifications, and so arrive after those that they cover.
func (n *Node) newVisibility() *visibility.Barrier {
	position := n.raft.Index
	awaitStore := n.raft.AwaitIndex
	if n.database != nil {
		var last atomic.Uint64
		last.Store(uint64(time.Now().UnixNano())) // apart from the numbers of the previous process
		position = func() uint64 { return last.Add(1) }
		awaitStore = func(ctx context.Context, _ uint64) error { return n.database.AwaitRereads(ctx) }
	}
	return visibility.New(visibility.Config{
		Peers:    n.directory.AwaitedPeers,
		Send:     func(to string, message proto.Message) { n.send(to, dbnotify.Inbox, message) },
		Position: position,
		CatchUp: func(ctx context.Context, position uint64) error {
			if err := awaitStore(ctx, position); err != nil {
				return err
			}
			return n.configs.Flush()
		},
	})
}

// configInbox returns the handler for [dbnotify.Inbox].
func (n *Node) configInbox() func(from string, message proto.Message) {
	if n.database == nil {
		return n.visibility.Receive
	}
	reread := dbnotify.Handler(n.database.Reread, n.database.RereadAll)
	return func(from string, message proto.Message) {
		reread(from, message)
		n.visibility.Receive(from, message)
	}
}

// adoptionInbox is used only after a cutover or in a takeover, so only between nodes that have it.
const adoptionInbox = "adoption"

// newAdoptionBarrier returns the barrier at which the overrides of copied instances wait for the other nodes.
func (n *Node) newAdoptionBarrier() *visibility.Barrier {
	return visibility.New(visibility.Config{
		Peers:    n.directory.AwaitedPeers,
		Send:     func(to string, message proto.Message) { n.send(to, adoptionInbox, message) },
		Position: n.raft.Index,
		CatchUp:  n.raft.AwaitIndex,
		MaxWait:  time.Second, // all clients arrive at once, and the SDKs wait for 3 s
	})
}
