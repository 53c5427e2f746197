//go:build !race

package actors_test

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors"
	"nactor/actors/actorstest"
	"nactor/internal/naming"
)

// transport connects a node to the inboxes of the others, with no allocations but those of the codec.
type transport struct {
	t       *testing.T
	from    string
	inboxes map[string]map[string]func(string, proto.Message)
	busy    chan struct{} // capacity 1: one message at a time
}

func (w transport) Send(to, inbox string, message proto.Message) {
	decoded := message.ProtoReflect().New().Interface()
	if b, err := proto.Marshal(message); err != nil || proto.Unmarshal(b, decoded) != nil {
		w.t.Errorf("cannot send %v", message)
	}
	go func() {
		w.busy <- struct{}{}
		w.inboxes[to][inbox](w.from, decoded)
		<-w.busy
	}()
}

// Guards against regressions in the allocations of three nodes for a request that one of them
// forwards. No two requests share a message.
func TestAllocationsOfForwarding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const runs = 200
		all, w := nodes{}, transport{t: t, inboxes: map[string]map[string]func(string, proto.Message){}, busy: make(chan struct{}, 1)}
		for _, w.from = range []string{"a", "b", "c"} {
			all[w.from] = actorstest.Start(t, actors.Config{Self: w.from, MinAcks: 1, Store: all, Peers: w}, nil)
			w.inboxes[w.from] = all[w.from].Inboxes(nil)
		}
		all.setTopology("b", "a", "b", "c")
		time.Sleep(10 * time.Second)
		for _, tt := range []struct {
			name  string
			limit float64
			wait  time.Duration // until its batch is sent
			make  func(i int) naming.Command
		}{
			{"a new instance", 77, 6 * time.Millisecond, func(i int) naming.Command { return naming.Register{Instance: instance(i, true)} }},
			{"a heartbeat", 42, 51 * time.Millisecond, func(i int) naming.Command { return naming.Beat{Addr: instance(i, true).Addr()} }},
		} {
			commands := make([]naming.Command, runs+1)
			for i := range commands {
				commands[i] = tt.make(i)
			}
			do := func() {
				if _, err := all["a"].Do(t.Context(), key, commands[0]); err != nil {
					t.Fatal(err)
				}
				commands = commands[1:]
				time.Sleep(tt.wait)
			}
			if got := testing.AllocsPerRun(runs, do); got > tt.limit {
				t.Errorf("%s: %v allocations, want at most %v", tt.name, got, tt.limit)
			}
		}
	})
}
