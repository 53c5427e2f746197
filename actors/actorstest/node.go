// Package actorstest runs a node's services in tests without opening ports, so that they work in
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
	"nactor/internal/naming"
)

// Node holds the services of one node. It stops when the test ends.
type Node struct {
	*actors.Services
	Views *replica.Views
	Clock clock.Clock
}

// Send receives the messages that a node sends to its peers.
type Send func(to, inbox string, message proto.Message)

// Send implements actors.Peers. It passes on a copy that was marshaled and unmarshaled, as on the
// wire.
func (s Send) Send(to, inbox string, message proto.Message) {
	if name := string(proto.MessageName(message)); !slices.Contains(actorpb.MessageNames(), name) {
		panic(name + " is not a registered message between nodes")
	}
	b, err := proto.Marshal(message)
	decoded := message.ProtoReflect().New().Interface()
	if err := errors.Join(err, proto.Unmarshal(b, decoded)); err != nil {
		panic(err)
	}
	s(to, inbox, decoded)
}

// Start starts the services of a node. Unset fields of cfg default to those of a new node "a". If
// send is nil, the node is standalone.
func Start(t testing.TB, cfg actors.Config, send Send) *Node {
	rules := naming.DefaultRules()
	cfg.Logger, cfg.Rules = slog.New(slog.DiscardHandler), &rules
	if cfg.Self == "" {
		cfg.Self = "a"
	}
	if cfg.Clock == nil {
		cfg.Clock = clock.New()
		time.Sleep(time.Millisecond) // so that Now is later than the clock's start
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
	n.Host.SetSystem(System(t))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { n.Run(ctx); close(done) }()
	t.Cleanup(func() { cancel(); <-done })
	return n
}

// Do executes a command on the service's owner.
func (n *Node) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	return n.Router.Do(ctx, key, cmd)
}

// store commits synchronously.
type store struct{ n *Node }

func (s store) Commit(batch []naming.Record, done func(error)) {
	s.n.Applied(batch, false)
	done(nil)
}

// Listed returns an instance as the node's readers see it, or nil if it is not listed.
func (n *Node) Listed(key naming.Key, addr naming.Addr) *naming.Instance {
	if v := n.Views.View(key); v != nil {
		return v.Find(addr)
	}
	return nil
}

// OwnedBy returns node "a"'s topology of a cluster in which one node owns every partition.
func OwnedBy(owner string, others ...string) partitions.Topology {
	t := partitions.Topology{Process: "a1", Owner: func(int) string { return owner }}
	for _, id := range others {
		t.Peers = append(t.Peers, replication.Peer{ID: id, Process: id + "1"})
	}
	return t
}
