// Package actorstest runs the services of a node under test without ports, so that they work in
// virtual time.
package actorstest

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors"
	"nactor/actors/actorpb"
	"nactor/actors/clock"
	"nactor/actors/partitions"
	"nactor/actors/replica"
	"nactor/actors/replication"
	"nactor/cluster/protocol"
	"nactor/internal/naming"
)

// Node has the services of one node. It ends with the test.
type Node struct {
	*actors.Services
	Views *replica.Views
	Clock clock.Clock
}

// Send takes what a node sends to others.
type Send func(to, inbox string, message proto.Message)

// Send implements actors.Peers. Messages are what they are after they have travelled.
func (s Send) Send(to, inbox string, message proto.Message) {
	if name := string(proto.MessageName(message)); !slices.Contains(actorpb.Wire(), name) {
		panic(name + " is not among the messages that nodes take from each other")
	}
	b, err := proto.Marshal(message)
	arrives := message.ProtoReflect().New().Interface()
	if err := errors.Join(err, proto.Unmarshal(b, arrives)); err != nil {
		panic(err)
	}
	s(to, inbox, arrives)
}

// Protocol implements actors.Peers.
func (s Send) Protocol() int { return protocol.Spoken().Last }

// Start starts the services of a node. What cfg leaves out is as in a fresh node "a". send nil: it
// is alone.
func Start(t testing.TB, cfg actors.Config, send Send) *Node {
	rules := naming.DefaultRules()
	cfg.Logger, cfg.Rules = slog.New(slog.DiscardHandler), &rules
	if cfg.Self == "" {
		cfg.Self = "a"
	}
	if cfg.Clock == nil {
		cfg.Clock = clock.New()
		time.Sleep(time.Millisecond) // nothing happens at the beginning of time
	}
	n := &Node{Views: replica.New(cfg.Clock.Now, nil), Clock: cfg.Clock}
	cfg.Views = n.Views
	if cfg.Store == nil {
		cfg.Store = store{n}
	}
	if send != nil {
		cfg.Peers = send
	}
	n.Services = actors.NewServices(cfg)
	n.Host.Place(System(t))
	ctx, end := context.WithCancel(context.Background())
	over := make(chan struct{})
	go func() { n.Run(ctx); close(over) }()
	t.Cleanup(func() { end(); <-over })
	return n
}

// Do has a command carried out by the service, wherever it lives.
func (n *Node) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	return n.Router.Do(ctx, key, cmd)
}

// store writes at once.
type store struct{ n *Node }

func (s store) Commit(batch []naming.Record, done func(error)) {
	s.n.Applied(batch, false)
	done(nil)
}

// Listed returns an instance as readers of the node are shown it; nil: they are not.
func (n *Node) Listed(key naming.Key, addr naming.Addr) *naming.Instance {
	if v := n.Views.View(key); v != nil {
		return v.Find(addr)
	}
	return nil
}

// OwnedBy is how node "a" sees a cluster in which one node owns everything.
func OwnedBy(owner string, others ...string) partitions.Topology {
	t := partitions.Topology{Process: "a1", Owner: func(int) string { return owner }}
	for _, id := range others {
		t.Peers = append(t.Peers, replication.Peer{ID: id, Process: id + "1"})
	}
	return t
}
