package node

import (
	"context"
	"errors"
	"fmt"

	"nactor/cluster/gossipport"
	"nactor/cluster/guard"
	"nactor/cluster/members"
	"nactor/cluster/raftpeers"
	"nactor/internal/naming"
	"nactor/persistence/quorum"
	"nactor/persistence/records"
	"nactor/persistence/standalone"
	"nactor/persistence/transport"
)

// openStore opens the durable store: bbolt when standalone, raft in a cluster.
func (n *Node) openStore(context.Context) (err error) {
	if n.clustered {
		err = n.openRaft()
	} else {
		err = n.openBolt()
	}
	if err != nil {
		return err
	}
	n.directory = &members.Directory{
		Logger:   n.logs.Main,
		ID:       n.store.NodeID(),
		Addr:     hostPort(n.cfg.IP, n.ports.httpPort()),
		Network:  n.env.Network,
		List:     n.list,
		Removals: n.removals,
		Cluster:  n.cluster,
		Java:     n.java,
		Store:    n.store,
		Raft:     n.raft,
	}
	n.switches, err = n.store.Settings(n.switchesChanged)
	return err
}

func (n *Node) openBolt() error {
	if err := checkDerby(n.cfg); err != nil {
		return err
	}
	bolt, err := standalone.Open(standalone.Options{
		Dir:     n.cfg.DataDir(),
		Logger:  n.logs.Raft,
		MinFree: n.cfg.StoreMinFree,
		Fatal:   n.diskFailed,
		OnApply: func(records []naming.Record) { n.recordsApplied(records, false) },
	})
	if err != nil {
		return err
	}
	n.store = bolt
	n.onStop(func(context.Context) error { return bolt.Close() })
	return nil
}

// trailingEntries is the number of log entries kept after a snapshot, for lagging followers.
const trailingEntries = 1024

func (n *Node) openRaft() error {
	if n.opts.Replace == nil {
		raftpeers.ForgetReplacement(n.cfg.DataDir())
	}
	filter := guard.Filter{Logger: n.logs.Raft, PlainGRPC: n.java.WitnessFor}
	listener, err := n.bind("other nodes (raft)", "server.port", n.cfg.RaftPort())
	if err != nil {
		return err
	}
	n.gossip = gossipport.New(gossipport.Config{
		Logger: n.logs.Main, Key: n.key, Network: n.env.Network,
		Tunneled: func(process string) bool { return n.directory.Tunneled(process) },
	})
	stream, err := guard.NewStream(guard.NewListener(listener, n.key, filter), hostPort(n.cfg.IP, n.cfg.RaftPort()))
	if err != nil {
		return fmt.Errorf("listen for raft connections: %w", err)
	}
	stream.Network = n.env.Network
	gate := raftpeers.Gate{Cluster: n.cluster, Removals: n.removals, Replace: n.opts.Replace}
	n.raft, err = quorum.Open(quorum.Options{
		Dir:             n.cfg.DataDir(),
		Logger:          n.logs.Raft,
		MinFree:         n.cfg.StoreMinFree,
		Fatal:           n.raftFailed,
		Fsync:           n.env.Fsync,
		Stream:          stream,
		Gossip:          n.gossip.Serve,
		AddressOf:       gate.AddressOf,
		EndpointOf:      gate.EndpointOf,
		CheckPeer:       gate.CheckPeer,
		StoreOf:         gate.StoreOf,
		MemberList:      n.list.Addresses,
		MayCampaign:     gate.MayCampaign,
		IsRemote:        gate.IsRemote,
		Relays:          &transport.Relays{Dial: stream.DialContext, Candidates: gate.RelaysTo, IsMember: gate.IsAlive},
		ElectionTimeout: n.cfg.ElectionTimeout,
		SnapshotEntries: n.cfg.SnapshotThreshold,
		TrailingEntries: min(n.cfg.SnapshotThreshold, trailingEntries),
		OnApply:         n.recordsApplied,
		OnRestore:       n.servicesRestored,
		OnIdentity:      n.hooks.votersOutdated.Send,
		OnStall:         n.hooks.stallChanged.Send,
		OnLeader:        func(string) { n.hooks.votersOutdated.Send() },
	})
	if err != nil {
		return err
	}
	n.store = n.raft
	n.onStop(func(context.Context) error { return n.raft.Close() })
	n.onStop(func(ctx context.Context) error {
		if n.peers != nil && n.Err() == nil {
			n.peers.AwaitRemoval(ctx)
		}
		return nil
	})
	n.onStop(func(context.Context) error { return n.gossip.Shutdown() }) // serf does that too, if it gets to start
	if err := raftpeers.CheckNotRemoved(n.cfg.DataDir(), n.raft.NodeID()); err != nil {
		return err
	}
	return n.removals.Watch(n.raft, n.logs.Main, n.hooks.votersOutdated.Send)
}

// syncStore waits until this node has applied every write to services, switches and documents that
// was acknowledged before the call.
func (n *Node) syncStore(ctx context.Context) error {
	if !n.clustered {
		return nil
	}
	if err := n.barrier(ctx); err != nil {
		return err
	}
	return n.switches.Reload(ctx)
}

func (n *Node) barrier(ctx context.Context) error { return records.Barrier(ctx, n.raft) }

// syncConfigs is like syncStore, for configs, accounts and namespaces.
func (n *Node) syncConfigs(ctx context.Context) error {
	if err := n.configs.Sync(ctx); err != nil {
		return err
	}
	return errors.Join(n.data.reloadAccounts(), n.switches.Reload(ctx))
}
