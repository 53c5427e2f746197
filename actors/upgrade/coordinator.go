package upgrade

import (
	"context"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pacluster "github.com/asynkron/protoactor-go/cluster"

	"nactor/actors/actorpb"
	"nactor/actors/query"
	"nactor/internal/naming/switchover"
)

// The coordinator is a singleton: its grain kind has one identity, which one node owns.
const (
	Kind     = "upgrade"
	Identity = "cluster"
)

// UpgradeCoordinator is the singleton actor that collects the nodes' votes and broadcasts the switch
// from the 1.X data model to that of 2.0, or back:
//
//  1. Each node's voter sends a vote, ready or not, every few seconds: see Receive.
//  2. When all are ready, it asks them to vote once more, and then decides: see step.
//  3. It commits the decision to the raft store, which delivers it to every node: see broadcast.
//  4. It reminds the nodes until each has reported that it applied the decision: see step.
//
// It persists nothing but decisions. After a restart, or on another node, it has all votes again
// within two rounds. The voting rules are in package switchover, which has no I/O.
//
// The name repeats the package's because it is the name that the design uses.
type UpgradeCoordinator struct {
	node  *Upgrade
	tally *switchover.Coordinator // counts the votes and picks the next action

	members    []Member
	version    uint64    // of the decision in the store, for compare-and-swap
	ticked     bool      // members and version are known
	decided    bool      // this activation has made a decision
	remindedAt time.Time // when nodes were last reminded to apply it

	closers    []func(error) // requests that wait for double write to be closed
	closeEpoch uint64        // of the decision that closes it
}

// Kinds returns the grain kind to start the cluster with.
func (u *Upgrade) Kinds() []*pacluster.Kind {
	return []*pacluster.Kind{{Kind: Kind, Props: u.meter.Props(func() actor.Actor {
		return &UpgradeCoordinator{node: u, tally: switchover.New(u.Rules, firstRound())}
	})}}
}

// The coordinator's messages.
type (
	// vote is a node's report: whether it is ready for 2.0, and which decision it has applied.
	vote = switchover.Report
	// tick comes from the coordinator's own node, several times a second.
	tick struct {
		topology *Topology
		stored   switchover.State
		version  uint64 // of stored
	}
	// committed is the result of writing a decision to the store.
	committed struct {
		epoch uint64
		err   error
	}
	// closeRequest is an operator's request to close double write.
	closeRequest struct{ reply func(error) }
	// explain asks for the votes and the last decision.
	explain struct {
		query.Inspection
		reply func(switchover.Explanation)
	}
)

// Receive implements actor.Actor. No reply function blocks: each sends a message.
func (c *UpgradeCoordinator) Receive(ctx actor.Context) {
	now := c.node.Clock.Now()
	switch m := ctx.Message().(type) {
	case *vote:
		c.tally.Report(now, *m)
		c.step(ctx)
	case *tick:
		if m.topology.Owner != c.node.Self {
			c.retire(ctx)
			return
		}
		c.observe(m)
		c.step(ctx)
	case *committed:
		c.committed(m)
		c.step(ctx)
	case *closeRequest:
		c.closeDoubleWrite(ctx, m.reply)
	case *explain:
		m.reply(c.tally.Explain(now))
	case *actor.Started:
		c.node.coordinator.Store(ctx.Self())
	case *actor.Stopped:
		c.node.coordinator.CompareAndSwap(ctx.Self(), nil)
	}
}

// step counts the votes and acts on the result.
func (c *UpgradeCoordinator) step(ctx actor.Context) {
	if !c.ticked {
		return
	}
	next := c.tally.Step(c.node.Clock.Now(), time.Now())
	if next.Poll != 0 { // all are ready: have them confirm it
		c.sendAll(&actorpb.UpgradeAsk{Round: next.Poll})
	}
	if next.Remind && time.Since(c.remindedAt) > c.node.Rules.Confirm { // some have not applied the decision
		c.remindedAt = time.Now()
		last, _ := c.tally.State()
		c.sendAll(&actorpb.UpgradeAsk{Epoch: last.Epoch})
	}
	if s := next.Settled; s != nil && s.Epoch > 0 { // all have applied it
		if c.decided {
			c.node.FaultPoint("upgrade.before-done")
		}
		c.node.Logger.Info("all members have applied the decision", "mode", s.Mode, "epoch", s.Epoch, "doubleWrite", s.DoubleWrite, "took", max(0, next.Took))
	}
	if next.Commit != nil { // all have confirmed, or a 1.X node has joined
		c.broadcast(ctx, *next.Commit)
	}
}

// commitTimeout limits the write of a decision. One that timed out may still have been committed.
const commitTimeout = 5 * time.Second

// broadcast publishes a decision to all nodes by committing it to the raft store. Each node gets it
// from its replica, in [Upgrade.decided], so one that is down now cannot miss it. The write is a
// compare-and-swap: of two coordinators, during a failover or a partition, only one succeeds.
func (c *UpgradeCoordinator) broadcast(ctx actor.Context, s switchover.State) {
	node := c.node
	node.Logger.Info("decided", "mode", s.Mode, "epoch", s.Epoch, "doubleWrite", s.DoubleWrite, "cause", s.Cause)
	c.decided = true // all may have applied it before the store responds
	node.FaultPoint("upgrade.before-commit")
	root, self, version := ctx.ActorSystem().Root, ctx.Self(), c.version
	go func() { // bounded by the timeout
		wait, cancel := context.WithTimeout(context.Background(), commitTimeout)
		defer cancel()
		_, err := node.Store.PutDocument(wait, Document, version, s.Encode())
		if err == nil {
			node.FaultPoint("upgrade.after-commit")
		}
		root.Send(self, &committed{s.Epoch, err})
	}()
}

// committed handles the result of a broadcast. What the store holds comes with the next tick.
func (c *UpgradeCoordinator) committed(m *committed) {
	if m.err == nil {
		c.node.wake.Send()
		return
	}
	c.node.Logger.Warn("the decision may not have been committed; it will be retried if it is still needed", "epoch", m.epoch, "err", m.err)
	c.tally.Failed(c.node.Clock.Now())
	if m.epoch == c.closeEpoch {
		c.replyToClosers(m.err)
	}
}

// sendAll sends a message to every member that is up, this node included.
func (c *UpgradeCoordinator) sendAll(m *actorpb.UpgradeAsk) {
	for i, member := range c.members {
		if member.Up {
			c.node.send(member.ID, m)
		}
		if i == 0 && m.Epoch != 0 {
			c.node.FaultPoint("upgrade.mid-broadcast")
		}
	}
}

// observe updates the membership, which determines the voters, and the stored decision.
func (c *UpgradeCoordinator) observe(t *tick) {
	now := c.node.Clock.Now()
	c.members, c.version, c.ticked = t.topology.Members, t.version, true
	members := make([]switchover.Member, len(c.members))
	for i, m := range c.members {
		members[i] = m.Member
	}
	c.tally.Members(now, members)
	c.tally.Committed(now, t.stored)
	if t.stored.Closed() {
		c.replyToClosers(nil)
	}
}

// closeDoubleWrite decides to close double write. reply is called once the store has that decision.
func (c *UpgradeCoordinator) closeDoubleWrite(ctx actor.Context, reply func(error)) {
	s, err := c.tally.Close(c.node.Clock.Now(), time.Now())
	if err != nil || s == nil {
		reply(err)
		return
	}
	c.closers, c.closeEpoch = append(c.closers, reply), s.Epoch
	c.broadcast(ctx, *s)
}

func (c *UpgradeCoordinator) replyToClosers(err error) {
	for _, reply := range c.closers {
		reply(err)
	}
	c.closers = nil
}

// retire stops a coordinator whose identity another node owns now.
func (c *UpgradeCoordinator) retire(ctx actor.Context) {
	c.node.Placement.Retire(Kind, Identity, ctx.Self())
	ctx.Stop(ctx.Self())
}
