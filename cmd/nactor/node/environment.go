package node

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"nactor/actors"
	"nactor/actors/clock"
	"nactor/actors/connections"
	"nactor/actors/replica"
	"nactor/actors/upgrade"
	"nactor/cluster/members"
	"nactor/internal/configs/center"
	"nactor/internal/nodestate"
	"nactor/internal/sys/network"
	"nactor/persistence/records"
)

// Environment replaces what cannot run in virtual time, so that test/sim can start this node. The
// zero value is the real machine.
type Environment struct {
	Network network.Network
	// StartActorPort connects the actor system to those of other nodes. Proto.Actor's own remote always
	// opens a socket.
	StartActorPort func(*actor.ActorSystem)
	Arriving       func(addr string) bool // belongs to StartActorPort; see [cluster.Config]
	Clock          clock.Clock            // monotonic
	Wall           time.Time              // the wall clock at the start, which may be skewed
	Fsync          func()                 // takes as long as a write of the store does
	// Heap and Yield are what admission control sees of the memory and the CPU.
	Heap  func(collect bool) (held int64, cycles uint64)
	Yield func()

	// The remaining fields are for clients that enter below HTTP and gRPC, and for their checker.

	OnBuilt    func(Parts) // before the node becomes ready
	OnUnready  func()      // the node sends its clients to other nodes
	FaultPoint func(name string)
}

// Parts are what the servers of a node call.
type Parts struct {
	State     *nodestate.Tracker
	Directory *members.Directory
	Switches  *records.Settings
	Configs   *center.Service
	Views     *replica.Views
	Services  *actors.Services
	Upgrade   *upgrade.Upgrade
	Clients   *connections.Clients
}
