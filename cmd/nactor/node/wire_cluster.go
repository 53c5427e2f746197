package node

import (
	"context"
	"path/filepath"
	"strings"

	"nactor/actors/actorpb"
	"nactor/actors/dbnotify"
	"nactor/actors/upgrade"
	"nactor/cluster"
	"nactor/cluster/guard"
	"nactor/cluster/members"
	"nactor/cluster/raftpeers"
	"nactor/cluster/readiness"
	"nactor/internal/auth/firstadmin"
	"nactor/internal/backup/server"
	"nactor/internal/events"
	"nactor/internal/migrate/bridge"
	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/observer"
	"nactor/internal/mixed"
	"nactor/internal/naming"
	"nactor/internal/settings"
)

// findMembers gets the member list, and finds the address at which the members reach this node.
func (n *Node) findMembers(ctx context.Context) (err error) {
	n.list = members.NewList(n.cfg, n.logs.Main)
	n.cluster = cluster.New()
	n.removals = &members.Removals{}
	n.decision = &upgrade.Decision{}
	n.java = &mixed.View{
		Logger:     n.logs.Main,
		Settings:   n.cfg,
		MemberList: n.list.Peers,
		Decision:   n.decision.Stored,
		HadNactor:  func(addr string) bool { return n.cluster.Membership().Members().At(addr) != nil },
		HadJava:    func() bool { return distro.HasStore(n.cfg.Home) },
	}
	if !n.clustered {
		return nil
	}
	if n.cfg.AddressServer != "" {
		if err := n.list.Fetch(ctx); err != nil {
			return err
		}
		if err := CheckKey(n.cfg); err != nil { // now that the members are known
			return err
		}
	}
	n.ip, err = members.Locate(ctx, n.cfg, n.ports.bindAddr(), n.logs.Main)
	return err
}

// buildMigration builds the bridge to another registry and the mirror of the Java nodes.
func (n *Node) buildMigration(context.Context) (err error) {
	n.contents = &server.Server{Settings: n.data.withNamespaces(n.switches), Configs: n.configs, Access: n.access}
	n.bridge = bridge.New(bridge.Config{
		Logger:     n.logs.Main,
		Clock:      n.clock,
		Registry:   n.services.Router,
		Views:      n.views,
		Contents:   n.contents,
		Decrypts:   n.cfg.EncryptAES,
		Documents:  n.store,
		ProcessID:  n.services.Table.Process,
		NewVersion: n.services.NewVersion,
		Standalone: !n.clustered,
		Role: func() bridge.Role {
			if !n.state.Up() || n.java.Lead() {
				return bridge.RoleIdle
			}
			return bridge.RoleAmong(n.directory.Owners(), n.directory.ID)
		},
		UDPSubscribers: n.services.Querier.MayHaveUDPSubscribers,
		Push:           n.pushTo,
	})
	n.takeover = copies.NewBridgeAdopter(n.copiesConfig(), n.bridge)
	n.views.Watch(n.bridge.Changed)
	n.store.OnDocument(n.bridge.DocumentChanged)
	if !n.clustered {
		return nil
	}
	n.mirror, err = observer.NewNode(n.java, n.env.Network, n.contents, observer.Config{
		Logger:       n.logs.Naming,
		Self:         n.directory.Addr,
		Others:       n.directory.Unoccupied,
		Store:        n.raft,
		HasStore:     n.raft.HasState,
		CaughtUp:     n.raft.CaughtUp,
		IsLeader:     n.raft.IsLeader,
		SyncStore:    n.syncStore,
		Registry:     n.services.Router,
		Reader:       naming.InV1(n.views),
		Switches:     n.switches.Switches,
		OnLeadChange: n.leadChanged,
		Owns:         func(key naming.Key) bool { return n.services.Owner(key) == n.directory.ID },
		AnyReady:     func() bool { return n.state.Up() || n.directory.AnyOtherInRing() },
		IsNew: func() bool {
			return upgrade.NeverDecided(n.raft) && n.views.Counts().Services == 0 && n.directory.RingIsEmpty()
		},
	})
	return err
}

// buildReadiness builds the parts that decide whether this node is a member, and whether it serves.
func (n *Node) buildReadiness(context.Context) (err error) {
	n.upgrade = upgrade.New(n.decision)
	n.upgrading = &upgrade.Node{
		Upgrade:   n.upgrade,
		Events:    n.events,
		Settings:  n.cfg,
		Directory: n.directory,
		Services:  n.services,
		Views:     n.views,
		State:     n.state,

		RejectedClients: n.rejections.Clients,
	}
	if n.clustered {
		n.peers, err = raftpeers.New(raftpeers.Config{
			Logs:              n.logs,
			Settings:          n.cfg,
			DataDir:           n.cfg.DataDir(),
			DeadServerTimeout: n.cfg.DeadServerTimeout,
			Expect:            n.cfg.BootstrapExpect,
			MinVoters:         n.cfg.MinVoters,
			Replace:           n.opts.Replace,
			Directory:         n.directory,
			Wake:              n.hooks.votersOutdated,
			Decision:          n.decision.Stored,
			FirstAmongJava:    n.mirror.ShouldBootstrap,
		})
		if err != nil {
			return err
		}
		n.upgrading.StoreNotReady = n.peers.NotReadyReason
		n.upgrading.Mirror = n.mirror
	}
	n.readiness = readiness.New(readiness.Config{
		Logger:        n.logs.Main,
		DataDir:       n.cfg.DataDir(),
		State:         n.state,
		Directory:     n.directory,
		BeforeServing: n.firstAdmin().Try,
		Peers:         n.peers,
		Java:          n.mirror,
		Upgrade:       n.upgrading,
		Services:      n.services,
		Routes:        n.services.Mesh,
		Stale:         n.views.Stale,
		Database:      n.databaseProgress,
		DatabaseID:    n.databaseID,
		StallChanged:  n.hooks.stallChanged,
		OnUnready:     n.becameUnready,
		OnWaiting:     n.printWaiting,
	})
	return nil
}

func (n *Node) firstAdmin() firstadmin.Setup {
	return firstadmin.Setup{Logger: n.logs.Main, Settings: n.cfg, Access: n.access}
}

// joinCluster starts the actor system and, in a cluster, gossip and the parts that need it. It does
// not make the node ready.
func (n *Node) joinCluster(ctx context.Context) (err error) {
	c := cluster.Config{Logger: n.logs.Main, Network: n.env.Network, StartActorPort: n.env.StartActorPort, Hosts: []cluster.Host{n.services.Host}}
	if n.clustered {
		err = n.startGossip(ctx, c)
	} else {
		err = n.cluster.StartStandalone(c)
	}
	if err != nil {
		return err
	}
	n.services.Host.SetSystem(n.cluster.System())
	n.run(causedBy(events.Bridge, n.bridge.Run))
	if !n.clustered {
		return nil
	}
	n.cluster.OnLost(n.services.ConnectionLost)
	n.run(n.visibility.Run)
	n.run(n.adoptions.Run)
	n.background(func(ctx context.Context) { n.list.ResolveAliases(ctx, n.directory.Members) }, n.directory.SaveHosts)
	if n.cfg.AddressServer != "" {
		n.background(func(ctx context.Context) { n.list.Poll(ctx, n.key) })
	}
	n.upgrading.Configure(n.logs.Naming, n.clock, n.env.FaultPoint)
	n.run(n.upgrade.Run, causedBy(events.Java, n.mirror.Run))
	n.background(causedBy(events.Java, n.mirror.Sync))
	n.run(func(ctx context.Context) { n.failOn(n.peers.Run(ctx)) })
	if n.database != nil {
		n.background(n.directory.RememberDatabase)
	}
	if n.cfg.Remote {
		n.background(n.peers.AvoidLeadership)
	}
	return nil
}

func (n *Node) startGossip(ctx context.Context, c cluster.Config) (err error) {
	if err := n.openGossipPort(); err != nil {
		return err
	}
	intent := n.peers.Intent()
	self := cluster.Member{
		ID:         n.directory.ID,
		Host:       n.cfg.IP,
		HTTPPort:   n.ports.httpPort(),
		ActorPort:  n.cfg.ActorPort(),
		RaftPort:   n.cfg.RaftPort(),
		SerfPort:   n.cfg.SerfPort(),
		Version:    n.cfg.AsVersion,
		Release:    n.opts.Version,
		Cluster:    n.directory.ClusterID(),
		Store:      n.raft.StoreID(),
		Database:   n.databaseProgress(),
		DatabaseID: n.databaseID(),
		// This must be in the first gossip message, or a new node could bootstrap a second cluster
		// with restarting nodes.
		Bootstrapped: intent == "",
		Intent:       intent,
		Tunneled:     n.gossip.Tunneled(),
		Remote:       n.cfg.Remote,
	}
	n.actorPort, err = guard.NewActorPort(n.key, guard.Policy{
		Self:     self.ActorAddr(),
		Types:    actorpb.MessageNames(),
		MaxBytes: 64 << 20,
		Target:   func(id string) bool { return strings.HasPrefix(id, cluster.InboxPrefix) },
		Endpoint: n.cluster.ActorEndpoint,
		Filter:   guard.Filter{Logger: n.logs.Main},
	})
	if err != nil {
		return err
	}
	inboxes := n.upgrade.Inboxes()
	inboxes[dbnotify.Inbox] = n.configInbox()
	inboxes[adoptionInbox] = n.adoptions.Receive
	c.Inboxes = n.services.Inboxes(inboxes) // last, so that all of them get relayed messages
	c.Kinds, c.ActorPortOptions = n.upgrade.Kinds(), n.actorPort.Options()
	c.Arriving = n.actorPort.Arriving
	if n.env.Arriving != nil {
		c.Arriving = n.env.Arriving
	}
	c.Gossip = cluster.Gossip{
		Self:      self,
		Logger:    n.logs.Main,
		Advertise: n.ip.String(),
		Seeds:     n.directory.Seeds,
		Lookup:    n.cfg.Lookup,
		Transport: n.gossip,
		Tunnel:    n.gossip,
		Key:       n.cfg.GossipKey,
		Snapshot:  filepath.Join(n.cfg.DataDir(), settings.GossipFile),
		Removed:   n.removals.Has,
		Lineage:   n.directory.Lineage,
		Relayed:   n.services.Mesh.Relayed,
		Changed:   n.membersChanged,
	}
	if bind := n.ports.bindAddr(); bind.IsValid() {
		c.Gossip.Bind = bind.String()
	}
	if c.Gossip.Key == nil && !n.key.IsZero() {
		c.Gossip.Key = n.key.GossipKey()
	}
	if err := n.cluster.Start(c); err != nil {
		return err
	}
	return members.CheckReachable(ctx, hostPort(n.ip.String(), self.ActorPort))
}

func (n *Node) watchHealth(ctx context.Context) error {
	if n.clustered {
		n.background(n.readiness.WatchRoutes, n.readiness.WatchProgress)
	} else if n.accountsProblem() == "" { // otherwise awaitAccounts does it
		n.readiness.ServeStandalone(ctx)
	}
	n.background(n.readiness.LogWritable, func(ctx context.Context) { n.firstAdmin().Run(ctx, n.state) })
	return nil
}
