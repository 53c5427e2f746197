// Package readiness decides whether a node serves requests. It puts the node into service once it
// has synced with the others, makes it unready while a healthier node is available, and hands off
// its services on shutdown.
package readiness

import (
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
	"nactor/internal/sys/wake"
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
	Database func() cluster.Database
	// StallChanged is signaled when the raft store's progress changes.
	StallChanged wake.Signal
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

	noStore atomic.Pointer[time.Time] // when no member had a store yet
	cutOff  atomic.Pointer[string]    // why it cannot reach the actors of the nodes that serve; nil if it can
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
	rd.announceProgress()
	return rd.join(ctx, started)
}

// absence is why a node is out of service.
type absence int

const (
	started absence = iota
	paused          // other nodes may have taken it for dead
	yielded
)

// rejoin takes this node out of the ring, and puts it back into service when it may serve.
func (rd *Controller) rejoin(after absence) {
	rd.dir.Gossip().Announce(func(self *cluster.Member) {
		if self.State == cluster.Ready { // it may already be leaving
			self.State = cluster.Joining
		}
	})
	switch err := rd.join(rd.tasks.ctx, after); {
	case err == nil:
		rd.cfg.Logger.Info("this node is ready again")
	case rd.tasks.ctx.Err() == nil:
		rd.state.Fail(fmt.Errorf("rejoin the cluster: %w", err))
	}
}

func (rd *Controller) join(ctx context.Context, after absence) error {
	m := rd.dir.Gossip()
	logged, lastNoConflict, shown := time.Now(), time.Now(), ""
	quorumDue := time.Now()
	if after == started {
		quorumDue = quorumDue.Add(quorumTimeout)
	}
	for {
		next := time.After(nodestate.PollInterval)
		if after == started && rd.alone() {
			quorumDue = time.Now().Add(quorumTimeout)
		}
		state, err := rd.awaitTurn(ctx, after, quorumDue)
		if err := rd.cfg.Upgrade.CheckCanJoin(); err != nil {
			return err
		}
		if err := rd.state.Err(); err != nil {
			return err
		}
		other := m.Conflict()
		if after == yielded {
			other = nil // it has been a member all along, so the other one is the copy
		}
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
		if after == started && state == nodestate.WriteOnly { // it forwards writes from now on
			if err := rd.cfg.Upgrade.AdoptMode(ctx); err != nil {
				return err
			}
		}
		rd.state.Set(state, err.Error())
		if after != yielded && time.Since(logged) > 10*time.Second {
			logged = time.Now()
			rd.cfg.Logger.Info("not ready yet", "reason", err)
			if shown != err.Error() {
				shown = err.Error()
				rd.cfg.OnWaiting(shown)
			}
		}
		<-next
	}
}

// quorumTimeout is how long a node that has started and found other nodes waits for its store to
// catch up, before it settles for the data of its last run.
const quorumTimeout = 10 * time.Second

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
	rd.tasks.Go(func() { rd.rejoin(paused) })
	return true
}

// mustRejoin reports whether a stalled node must resync before it serves again, and whether it is
// currently serving. A node that is starting or unready waits for the others anyway.
func mustRejoin(s cluster.State, noPeers bool) (rejoin, serving bool) {
	rejoin = !noPeers && s != cluster.Leaving
	return rejoin, rejoin && s == cluster.Ready
}

// awaitTurn waits briefly until this node may serve. The error says what it is still waiting for, and
// the state what it accepts meanwhile.
func (rd *Controller) awaitTurn(ctx context.Context, after absence, quorumDue time.Time) (nodestate.State, error) {
	err := rd.awaitServices(ctx, after == yielded)
	ms, self := rd.dir.Members(), rd.dir.Gossip().Self()
	state, reason := rd.apply(ms.Compare(self, rd.dir.VoterIDs()))
	// A store that cannot catch up is good enough if none does better, unless it has never had the data.
	stuck := self.Stall == nodestate.NoLeader || self.Stall == nodestate.Full || self.Stall == nodestate.FullAndBehind
	goodEnough := stuck && !time.Now().Before(quorumDue) && !ms.Outdone(self) && rd.dir.Raft.EverSynced()
	if after != yielded && !goodEnough && ms.Incompatibility(self.ID) == "" {
		if store := rd.cfg.Peers.NotReadyReason(); store != "" {
			return nodestate.Starting, errors.New(store)
		}
	}
	if state == "" && after == yielded {
		state = nodestate.WriteOnly
	} else if state == "" || after == started && err != nil {
		state = nodestate.Starting
	}
	if reason == "" && after != yielded {
		reason = rd.cfg.Java.NotReadyReason()
	}
	if storage := ms.OtherStorage(self); after == started && storage != "" {
		return nodestate.Starting, errors.New(storage)
	}
	switch {
	case reason != "":
		return state, errors.New(reason)
	case err == nil:
		return state, nil
	case rd.alone():
		return state, fmt.Errorf("waiting for other nodes: none of %s responds", strings.Join(rd.dir.Missing(), ", "))
	}
	return state, errors.New("waiting for the initial sync from the other nodes")
}

// awaitServices waits briefly until this node has synced with the current owners. Unless it has been
// in contact with them, finding none is no evidence that there are none.
func (rd *Controller) awaitServices(ctx context.Context, inContact bool) error {
	ctx, cancel := context.WithTimeout(ctx, nodestate.PollInterval)
	defer cancel()
	return rd.cfg.Services.AwaitSync(ctx, func() ([]string, bool) {
		onlyNactorNode := rd.dir.Java.Lead() || len(rd.dir.Raft.Peers()) == 1
		known := inContact || !rd.alone() || len(rd.dir.Missing()) == 0 || onlyNactorNode
		return rd.dir.OtherOwners(), known && rd.dir.Members().Incompatibility(rd.dir.ID) == ""
	})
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
