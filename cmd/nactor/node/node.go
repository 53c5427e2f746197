package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/cluster/guard"
	"nactor/cluster/members"
	"nactor/cluster/raftpeers"
	"nactor/cmd/nactor/exit"
	"nactor/internal/logging"
	"nactor/internal/nodestate"
	"nactor/internal/settings"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
	"nactor/persistence/quorum"
)

// Options configure a node.
type Options struct {
	Config *settings.Config
	Logs   *logging.Logs
	// Replace is set for --replace-node: after a [Replaceable] error, the caller archives the data
	// and calls Start again with the same value.
	Replace *raftpeers.Replacement
	// Listening, if set, is called with the HTTP port as soon as that is open.
	Listening func(port int)
	// Serving, if set, is called when the HTTP server is up, which may be before the node is
	// ready. An error aborts the start.
	Serving func(addr string) error
	// Print, if set, shows the operator a line that is also logged.
	Print func(text string)
	// ShortOfCPU, if set, is called when a CPU overload begins and when it has ended. It must not block.
	ShortOfCPU func(bool)
	// Version and Commit identify this binary.
	Version, Commit string
	Environment     Environment
}

// Node is a running node.
type Node struct {
	opts      Options
	env       Environment
	cfg       *settings.Config
	logs      *logging.Logs
	key       guard.Key
	clustered bool
	started   bool // Start has succeeded
	ports     ports
	ip        netip.Addr // at which other nodes reach this one; cfg.IP may be a name

	parts
	data         platformData
	hooks        hooks
	grpcRequests *prometheus.SummaryVec

	stopping  context.Context // canceled when Stop is called, before any part stops
	beginStop context.CancelFunc
	stops     []func(context.Context) error // run in reverse order
}

// Start starts a node and returns when it is ready. On error nothing is left running, except after
// a [exit.DiskError].
func Start(ctx context.Context, o Options) (*Node, error) {
	if o.Print == nil {
		o.Print = func(string) {}
	}
	n, err := startOnce(ctx, o)
	if errors.Is(err, raftpeers.ErrAmbiguousAddress) {
		return nil, exit.With(exit.Usage, err)
	}
	move, mustMove := errors.AsType[*raftpeers.MoveError](err)
	if !mustMove {
		return n, err
	}
	o.Logs.Main.Info(move.Error())
	o.Print("Nacos is restarting: " + move.Error())
	if err := members.Move(o.Config, move.To); err != nil {
		return nil, fmt.Errorf("save this node's address: %w", err)
	}
	return startOnce(ctx, o)
}

func startOnce(ctx context.Context, o Options) (*Node, error) {
	key, err := clusterKey(o.Config)
	if err != nil {
		return nil, err
	}
	n := &Node{opts: o, env: o.Environment, cfg: o.Config, logs: o.Logs, key: key, clustered: o.Config.Mode == settings.Cluster}
	n.state = nodestate.NewTracker()
	n.hooks.votersOutdated, n.hooks.stallChanged = wake.New(), wake.New()
	n.stopping, n.beginStop = context.WithCancel(n.onNetwork(context.Background()))
	if err := n.start(n.onNetwork(ctx)); err != nil {
		if disk, failed := errors.AsType[*exit.DiskError](n.Err()); failed {
			return nil, disk
		}
		return nil, errors.Join(err, n.Stop(context.WithoutCancel(ctx)))
	}
	n.started = true
	return n, nil
}

// FailReadiness tells load balancers that the node is about to stop. It goes on serving.
func (n *Node) FailReadiness() { n.http.FailReadiness() }

// ProbeClients makes each gRPC client use its connection, and so notice if that is broken.
func (n *Node) ProbeClients() {
	if n.grpc != nil {
		n.grpc.Probe()
	}
}

// Stop shuts the node down gracefully: it finishes accepted requests and flushes pending writes. It
// returns when that is complete or ctx is done.
func (n *Node) Stop(ctx context.Context) (err error) {
	ctx = n.onNetwork(ctx)
	if n.clustered && n.mirror != nil {
		n.mirror.Downgrade.Prepare(ctx, n.state.Up())
	}
	if n.witness != nil {
		n.witness.Stopping(n.Err())
	}
	n.beginStop()
	if n.clients != nil {
		n.clients.DetachAll()
	}
	if n.grpc != nil {
		_ = n.grpc.Shutdown(ctx) // sends 2.x clients to other nodes; it closes the rest when ctx is done
	}
	if n.http == nil { // the start failed: refuse clients instead of letting them wait
		n.ports.close()
	}
	if n.Err() == nil && n.readiness != nil && n.directory.Gossip() != nil {
		n.readiness.Leave(ctx)
		n.peers.StopVoting(ctx)
		if text := n.peers.Stays(n.directory.Gossip().Self()); text != "" && n.started {
			n.logs.Main.Info(text)
			n.opts.Print(text)
		}
	}
	for _, stop := range slices.Backward(n.stops) {
		err = errors.Join(err, stop(ctx))
	}
	return err
}

// Addr returns the address of the HTTP server.
func (n *Node) Addr() string { return n.ports.http.Addr().String() }

// Done returns a channel that is closed when the node has failed; Err then returns the cause. The
// caller must still call Stop.
func (n *Node) Done() <-chan struct{} { return n.state.Failed() }

// Err returns the error that made the node fail, or nil.
func (n *Node) Err() error { return n.state.Err() }

// onStop is like defer, for [Node.Stop].
func (n *Node) onStop(stop func(context.Context) error) { n.stops = append(n.stops, stop) }

// cleanup is like onStop, for a function that cannot fail.
func (n *Node) cleanup(stop func()) {
	n.onStop(func(context.Context) error {
		stop()
		return nil
	})
}

// run starts tasks that the parts started later depend on. They are canceled once those have stopped.
func (n *Node) run(tasks ...func(context.Context)) { n.spawn(context.WithoutCancel(n.stopping), tasks) }

// background starts tasks that are canceled as soon as Stop is called.
func (n *Node) background(tasks ...func(context.Context)) { n.spawn(n.stopping, tasks) }

func (n *Node) spawn(parent context.Context, tasks []func(context.Context)) {
	ctx, cancel := context.WithCancel(parent)
	var wg sync.WaitGroup
	for _, task := range tasks {
		wg.Go(func() { task(ctx) })
	}
	n.cleanup(func() {
		cancel()
		wg.Wait()
	})
}

func (n *Node) onNetwork(ctx context.Context) context.Context {
	return network.With(ctx, n.env.Network)
}

// failOn fails the node if err is not nil.
func (n *Node) failOn(err error) {
	if err != nil {
		n.state.Fail(err)
	}
}

func (n *Node) diskFailed(err error) { n.state.Fail(&exit.DiskError{Err: err}) }

// raftFailed stops the node after a fatal error of the raft store.
func (n *Node) raftFailed(err error) {
	if errors.Is(err, quorum.ErrDiverged) {
		n.state.Fail(err)
		return
	}
	n.diskFailed(err)
}
