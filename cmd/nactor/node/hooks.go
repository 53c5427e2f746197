package node

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors"
	"nactor/actors/connections"
	"nactor/actors/push"
	"nactor/actors/replica"
	"nactor/cluster"
	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// hooks is the state of the methods below, which deliver the events of one part to parts that are
// built after it. An event that comes before its receiver exists is dropped: the receiver reads the
// current state when it starts.
type hooks struct {
	services       atomic.Pointer[actors.Services]
	subscribers    atomic.Pointer[subscribers]
	leadChangedAt  atomic.Int64 // a naming.Instant, since which one side has received all heartbeats
	databaseDownAt atomic.Pointer[time.Time]
	votersOutdated wake.Signal // the raft configuration may have to change
	stallChanged   wake.Signal // the store has stalled, or makes progress again
}

type subscribers struct {
	udp  *push.Push
	grpc *connections.Clients
}

// From the store.

func (n *Node) recordsApplied(records []naming.Record, unsolicited bool) {
	if services := n.hooks.services.Load(); services != nil {
		services.Applied(records, unsolicited)
	}
}

func (n *Node) servicesRestored(keys []naming.Key) {
	if services := n.hooks.services.Load(); services != nil {
		services.Restored(keys)
	}
}

func (n *Node) switchesChanged(sw *naming.Switches) {
	if services := n.hooks.services.Load(); services != nil {
		services.Host.SetRules(n.rules(sw))
		n.prober.Retune()
	}
}

// send sends a message for the database, which has no peers to send to before the registry runs.
func (n *Node) send(to, inbox string, message proto.Message) { n.services.Send(to, inbox, message) }

// announceRevocations leaves out the nodes that would log the message as rejected traffic.
func (n *Node) announceRevocations(batch []byte) {
	n.services.Querier.AnnounceRevocations(n.directory.LivePeers(), batch)
}

// From the registry.

func (n *Node) serviceChanged(notice replica.Notice) {
	s := n.hooks.subscribers.Load()
	if s == nil {
		return
	}
	if notice.New == nil {
		n.services.ExpectDelivery(notice.Key)
	}
	s.udp.Notify(notice)
	if notice.New == nil {
		s.grpc.Notify(notice.Key)
	}
}

func (n *Node) pushTo(key naming.Key, subscribers []naming.Subscriber) {
	if s := n.hooks.subscribers.Load(); s != nil {
		for _, subscriber := range subscribers {
			n.views.Subscribe(key, subscriber)
		}
		s.udp.Notify(replica.Notice{Key: key})
	}
}

func (n *Node) healthChecked(ctx context.Context, key naming.Key, cmd naming.SetHealth) error {
	_, err := n.services.Router.Do(ctx, key, cmd)
	return err
}

func (n *Node) paused(d time.Duration) (rejoins bool) { return n.readiness.OnPause(d) }

// From gossip, the Java nodes and readiness.

func (n *Node) membersChanged(ms *cluster.Members) {
	if ms.Duplicate() != nil {
		return // a copied node must not act as the original; readiness checks for a previous incarnation
	}
	n.services.SetTopology(actors.TopologyOf(ms, n.directory.ID))
	n.witness.MembersChanged(ms)
	n.upgrade.Changed()
	n.bridge.OwnersChanged()
	n.hooks.votersOutdated.Send()
}

// leadChanged turns this node's health checks on or off, depending on whether the Java nodes lead.
func (n *Node) leadChanged(mixed.Lead) {
	n.hooks.leadChangedAt.Store(int64(n.clock.Now()))
	n.switchesChanged(n.switches.Switches())
}

// databaseRecovery is how long a node that has the database again does not count as better than the
// others, which may still be comparing their copies after the same outage.
const databaseRecovery = 5 * time.Second

func (n *Node) databaseProgress() cluster.Database {
	switch {
	case n.database == nil:
		return cluster.DatabaseNone
	case n.database.Status().Restoring:
		n.hooks.databaseDownAt.Store(new(time.Now()))
		return cluster.DatabaseRestoring
	case n.database.Health() != nil:
		n.hooks.databaseDownAt.Store(new(time.Now()))
		return cluster.DatabaseDown
	}
	if at := n.hooks.databaseDownAt.Load(); at != nil && time.Since(*at) < databaseRecovery {
		return cluster.DatabaseBack
	}
	if n.database.Status().Vanished > 0 {
		return cluster.DatabaseVanished
	}
	return cluster.DatabaseUp
}

func (n *Node) becameUnready() {
	n.http.ReleaseLongPolls()
	if n.env.OnUnready != nil {
		n.env.OnUnready()
	}
	if n.grpc != nil {
		n.grpc.Shrink(0, "")
	}
}
