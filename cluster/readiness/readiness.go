// Package readiness decides whether a node serves requests. It puts the node into service once it
// has synced with the others, makes it unready while a healthier node is available, and hands off
// its services on shutdown.
package readiness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"nactor/cluster"
	"nactor/cluster/members"
	"nactor/cluster/raftpeers"
	"nactor/internal/migrate/javanodes"
	"nactor/internal/nodestate"
	"nactor/internal/wake"
)

// ErrCopied means that two nodes have the same ID, because one runs on a copy of the other's data
// directory.
var ErrCopied = errors.New("its home was copied")

// Services is the node's registry. Package actors implements it.
type Services interface {
	AwaitSync(ctx context.Context, owners func() (ids []string, known bool)) error
	AwaitOwnership(context.Context) error
	AwaitReleased(context.Context) error
	SetCutOff(cutOff, othersServe bool)
}

// Upgrade is the node's part in the upgrade from 1.x to 2.0. Package actors/upgrade implements it.
type Upgrade interface {
	CheckCanJoin() error
	AdoptMode(context.Context) error
	AwaitFirstDecision(context.Context) error
}

// Config holds the dependencies of a [Controller].
type Config struct {
	Logger    *slog.Logger
	DataDir   string
	State     *nodestate.Tracker
	Directory *members.Directory
	// BeforeServing is called each time before the node reports that it is up.
	BeforeServing func(context.Context)

	// The remaining fields are for cluster mode.

	Peers    *raftpeers.Manager
	Java     *javanodes.Mirror
	Upgrade  Upgrade
	Services Services
	Routes   cluster.Routes
	Stale    func() bool // whether the replica has yet to sync after a stall
	Missed   wake.Signal // the store lacked the disk space for a write
	// OnUnready sends the node's clients to other nodes.
	OnUnready func()
	// OnWaiting shows the operator why the node is still not ready, each time that changes.
	OnWaiting func(reason string)
}

// Controller sets the state of one node.
type Controller struct {
	cfg   Config
	dir   *members.Directory
	state *nodestate.Tracker
	tasks *tasks

	degraded atomic.Bool            // unready because a healthier node is available
	cutOff   atomic.Pointer[string] // why it cannot reach the actors of the nodes that serve; nil if it can
}

// New returns a controller. Call Stop even if the node never serves.
func New(cfg Config) *Controller {
	return &Controller{cfg: cfg, dir: cfg.Directory, state: cfg.State, tasks: newTasks()}
}

// Stop ends an attempt to become ready again, and prevents new ones.
func (rd *Controller) Stop() { rd.tasks.stop() }

// ServeStandalone puts a standalone node into service. It has nothing to wait for.
func (rd *Controller) ServeStandalone(ctx context.Context) {
	rd.cfg.BeforeServing(ctx)
	rd.state.Set(nodestate.Up, "")
}

// Join waits until this node of a cluster has synced with the others, then puts it into service.
func (rd *Controller) Join(ctx context.Context) error {
	m := rd.dir.Gossip()
	logged, lastNoConflict, shown := time.Now(), time.Now(), ""
	for {
		wait, cancel := context.WithTimeout(ctx, nodestate.PollInterval)
		err := rd.awaitSync(wait)
		cancel()
		if err := rd.cfg.Upgrade.CheckCanJoin(); err != nil {
			return err
		}
		if err := rd.state.Err(); err != nil {
			return err
		}
		other := m.Conflict()
		switch {
		case other == nil && err == nil:
			if err := rd.cfg.Upgrade.AdoptMode(ctx); err != nil {
				return err
			}
			return rd.startServing(ctx)
		case other == nil:
			lastNoConflict = time.Now()
		case time.Since(lastNoConflict) > idConflictTimeout:
			return fmt.Errorf("node %s at %s has the same id %s as this one: %w; "+
				"move %s away on one of them and start it again",
				other.Process, other.Addr(), other.ID, ErrCopied, rd.cfg.DataDir)
		default:
			err = fmt.Errorf("the node at %s has the same id: "+
				"waiting to see whether it is a previous incarnation of this node", other.Addr())
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		rd.state.Set(nodestate.Starting, err.Error())
		if time.Since(logged) > 10*time.Second {
			logged = time.Now()
			rd.cfg.Logger.Info("not ready yet", "reason", err)
			if shown != err.Error() {
				shown = err.Error()
				rd.cfg.OnWaiting(shown)
			}
		}
	}
}

// idConflictTimeout is how long to wait when another node has this node's ID. It may be a killed
// previous incarnation that gossip has not yet declared dead.
const idConflictTimeout = 8 * time.Second

// startServing makes this node an owner of services and marks it ready.
func (rd *Controller) startServing(ctx context.Context) error {
	rd.dir.Gossip().Announce(func(self *cluster.Member) {
		if self.State == cluster.Joining { // it may already be leaving
			self.State = cluster.Ready
		}
	})
	if err := rd.cfg.Services.AwaitOwnership(ctx); err != nil {
		return err
	}
	if err := rd.cfg.Java.AwaitReconciled(ctx); err != nil {
		return err
	}
	if err := rd.cfg.Upgrade.AwaitFirstDecision(ctx); err != nil {
		return err
	}
	rd.cfg.BeforeServing(ctx)
	rd.state.Set(nodestate.Up, "")
	return nil
}

// OnStall makes this node rejoin the cluster after the process was paused, unless no other node is
// up. It reports whether the node rejoins.
func (rd *Controller) OnStall(d time.Duration) bool {
	m := rd.dir.Gossip()
	if m == nil {
		return false
	}
	rejoin, serving := mustRejoin(m.Self().State, rd.alone())
	if !serving {
		return rejoin
	}
	rd.cfg.Logger.Warn("this node stalled; rejoining, because other nodes may have taken over its services",
		"for", d.Round(time.Millisecond))
	rd.state.Set(nodestate.Starting, "this node stalled and is resyncing with the cluster")
	rd.tasks.Go(func() {
		m.Announce(func(self *cluster.Member) { self.State = cluster.Joining })
		if err := rd.Join(rd.tasks.ctx); err != nil && rd.tasks.ctx.Err() == nil {
			rd.state.Fail(fmt.Errorf("rejoin after a stall: %w", err))
		}
	})
	return true
}

// mustRejoin reports whether a stalled node must resync before it serves again, and whether it is
// currently serving. A node that is starting or unready waits for the others anyway.
func mustRejoin(s cluster.State, noPeers bool) (rejoin, serving bool) {
	rejoin = !noPeers && s != cluster.Leaving
	return rejoin, rejoin && s == cluster.Ready
}

// awaitSync waits until this node has synced with the others. The error says what it is still
// waiting for.
func (rd *Controller) awaitSync(ctx context.Context) error {
	if reason := rd.dir.Members().Incompatibility(rd.dir.ID); reason != "" {
		<-ctx.Done()
		return errors.New(reason)
	}
	err := rd.cfg.Services.AwaitSync(ctx, func() ([]string, bool) {
		onlyNactorNode := rd.dir.Java.Lead() || len(rd.dir.Raft.Peers()) == 1
		ownersKnown := !rd.alone() || len(rd.dir.Missing()) == 0 || onlyNactorNode
		return rd.dir.OtherOwners(), ownersKnown
	})
	reason := cmp.Or(rd.cfg.Peers.NotReadyReason(), rd.cfg.Java.NotReadyReason())
	switch {
	case reason != "":
		<-ctx.Done()
		return errors.New(reason)
	case err == nil:
		return nil
	case rd.cutOff.Load() != nil:
		return errors.New(rd.cutOffReason())
	case rd.alone():
		return fmt.Errorf("waiting for other nodes: none of %s responds", strings.Join(rd.dir.Missing(), ", "))
	}
	return errors.New("waiting for the initial sync from the other nodes")
}

// alone reports whether no other node is up.
func (rd *Controller) alone() bool { return len(rd.dir.LivePeers()) == 0 }

// Leave hands off this node's services. Meanwhile it still accepts requests, and the new
// owners execute them.
func (rd *Controller) Leave(ctx context.Context) {
	m := rd.dir.Gossip()
	if m == nil {
		return
	}
	m.Announce(func(self *cluster.Member) { self.State = cluster.Leaving })
	ctx, cancel := context.WithTimeout(ctx, handoffTimeout)
	defer cancel()
	released := make(chan error, 1)
	go func() { released <- rd.cfg.Services.AwaitReleased(ctx) }() // returns when ctx is done
	t := time.NewTicker(nodestate.PollInterval)
	defer t.Stop()
	for rd.dir.HasSuccessors() {
		select {
		case err := <-released:
			if err != nil {
				rd.cfg.Logger.Warn("left the cluster before the handoff finished; the other nodes continue from their replicas", "err", err)
			}
			return
		case <-t.C:
		}
	}
	cancel()
	<-released
	rd.cfg.Logger.Info("left the cluster; there is no other node to hand off to")
}

// handoffTimeout limits the handoff during a graceful shutdown.
const handoffTimeout = 10 * time.Second
