package cluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pacluster "github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"nactor/cluster/protocol"
)

// echo responds with its actor id.
type echo struct{}

func (echo) Receive(ctx actor.Context) {
	if ctx.Message() == "who" {
		ctx.Respond(ctx.Self().Id)
	}
}

// The subtests share one cluster, because Proto.Actor takes seconds to start and stop.
func TestStandalone(t *testing.T) {
	c := New()
	onProduce := func() {} // called when an actor of the kind "made" is created
	err := c.StartStandalone(Config{
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
		Kinds: []*pacluster.Kind{
			{Kind: "echo", Props: actor.PropsFromProducer(func() actor.Actor { return echo{} })},
			{Kind: "made", Props: actor.PropsFromProducer(func() actor.Actor { onProduce(); return echo{} })},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop(t.Context())

	t.Run("identities are activated once", func(t *testing.T) {
		for _, identity := range []string{"public@@g@@s", "a/b$1:c", "", "服务 with space"} {
			pid := c.Activate("echo", identity)
			if again := c.Activate("echo", identity); !again.Equal(pid) {
				t.Errorf("%q: activated twice, %v and %v", identity, pid, again)
			}
			got, err := c.System().Root.RequestFuture(pid, "who", time.Minute).Result()
			if err != nil || !strings.HasPrefix(fmt.Sprint(got), "echo:"+identity+"$") {
				t.Errorf("%q has the id %q, %v", identity, got, err)
			}
		}
	})
	t.Run("the framework finds them too", func(t *testing.T) {
		got, err := c.pa.Request("x", "echo", "who")
		if err != nil || got != c.Activate("echo", "x").Id {
			t.Errorf("%v, %v", got, err)
		}
	})
	t.Run("a retired identity is activated again", func(t *testing.T) {
		pid := c.Activate("echo", "old")
		c.Retire("echo", "old", pid)
		fresh := c.Activate("echo", "old")
		if fresh.Equal(pid) {
			t.Error("Activate returned the retired PID")
		}
		c.Retire("echo", "old", pid) // late: must not touch the new one
		if again := c.Activate("echo", "old"); !again.Equal(fresh) {
			t.Error("a late retirement removed the new activation")
		}
	})
	t.Run("a failed activation can be retried", func(t *testing.T) {
		onProduce = func() { panic("no actor") }
		func() {
			defer func() { recover() }()
			t.Errorf("activated %v", c.Activate("made", "x"))
		}()
		onProduce = func() {}
		done := make(chan *actor.PID, 1)
		go func() { done <- c.Activate("made", "x") }()
		select {
		case pid := <-done:
			if pid == nil {
				t.Error("not activated")
			}
		case <-time.After(time.Minute):
			t.Fatal("the second Activate blocks on the failed first one")
		}
	})
	t.Run("unknown kind", func(t *testing.T) {
		if pid := c.Activate("none", "x"); pid != nil {
			t.Errorf("activated %v", pid)
		}
	})
	t.Run("messages of incompatible and unknown nodes are dropped", func(t *testing.T) {
		var ms Membership
		ms.current.Store(newMembers([]*Member{
			{ID: "self", Protocols: protocol.Supported(), Status: Alive, State: Ready},
			{ID: "peer", Protocols: protocol.Supported(), Status: Alive, State: Joining},
			{ID: "old", Protocols: protocol.Range{First: 1, Last: 3}, Status: Alive, State: Joining},
		}, "self", nil))
		c.membership.Store(&ms)
		defer c.membership.Store(nil)
		senders := make(chan string, 3)
		if err := c.openInbox("test", func(from string, _ proto.Message) { senders <- from }); err != nil {
			t.Fatal(err)
		}
		local := c.System().NewLocalPID
		for _, from := range []string{"old", "unknown", "peer"} {
			c.System().Root.RequestWithCustomSender(local(InboxPrefix+"test"), &emptypb.Empty{}, local(senderPrefix+from))
		}
		if got := <-senders; got != "peer" {
			t.Errorf("the first message is from %q, want that of the compatible member", got)
		}
	})
	t.Run("remote calls are rejected", func(t *testing.T) {
		conn, err := grpc.NewClient(c.System().Address(), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		client := remote.NewRemotingClient(conn)
		// Without the guard, this call crashes the process.
		if _, err := client.ListProcesses(ctx, &remote.ListProcessesRequest{}); status.Code(err) != codes.PermissionDenied {
			t.Errorf("ListProcesses: %v", err)
		}
		stream, err := client.Receive(ctx)
		if err != nil {
			t.Fatal(err)
		}
		stream.Send(&remote.RemoteMessage{MessageType: &remote.RemoteMessage_MessageBatch{MessageBatch: &remote.MessageBatch{
			Envelopes: []*remote.MessageEnvelope{{Target: 7, TypeId: 9}},
		}}})
		if _, err := stream.Recv(); status.Code(err) != codes.PermissionDenied {
			t.Errorf("Receive: %v", err)
		}
	})
}
