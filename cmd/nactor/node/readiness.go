package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"nactor/cluster"
	"nactor/http"
)

// readiness decides whether the node serves requests. It joins the cluster, makes the node unready
// while a healthier one is available (health.go), and hands off its services on shutdown.
type readiness struct {
	*env
	storage    *storage
	platform   *platform
	membership *membership
	registry   *registry
	migration  *migration
	listeners  *listeners
	tasks      *tasks

	status   atomic.Pointer[http.Status]
	degraded atomic.Bool            // unready because a healthier node is available
	isolated atomic.Bool            // cut off from the raft leader while other nodes are not
	cutOff   atomic.Pointer[string] // why it cannot reach the actors of the nodes that serve; nil if it can
}

// start makes a standalone node ready immediately. In a cluster, becomeReady does that later.
func (rd *readiness) start(ctx context.Context) error {
	if !clustered(rd.cfg) {
		rd.platform.bootstrapAdmin(ctx)
		rd.setStatus("UP", "")
	}
	rd.tasks.Go(rd.platform.awaitAdmin)
	rd.tasks.Go(rd.watchStore)
	if clustered(rd.cfg) {
		rd.tasks.Go(rd.watchRoutes)
	}
	return nil
}

func (rd *readiness) stop(context.Context) error {
	rd.tasks.stop()
	return nil
}

// becomeReady waits until this node has synced with the others, then puts it into service.
func (rd *readiness) becomeReady(ctx context.Context) error {
	m := rd.membership.gossip()
	logged, lastNoConflict := time.Now(), time.Now()
	for {
		wait, cancel := context.WithTimeout(ctx, readyPollInterval)
		err := rd.awaitSync(wait)
		cancel()
		if err := rd.migration.checkCanJoinAs1X(); err != nil {
			return err
		}
		if err := rd.Err(); err != nil {
			return err
		}
		other := m.Conflict()
		switch {
		case other == nil && err == nil:
			if err := rd.migration.adoptClusterMode(ctx); err != nil {
				return err
			}
			return rd.startServing(ctx)
		case other == nil:
			lastNoConflict = time.Now()
		case time.Since(lastNoConflict) > idConflictTimeout:
			return fmt.Errorf("node %s at %s has the same id %s as this one: %w; move %s away on one of them and start it again",
				other.Process, other.Addr(), other.ID, ErrCopied, rd.cfg.DataDir())
		default:
			err = fmt.Errorf("the node at %s has the same id: waiting to see whether it is a previous incarnation of this node", other.Addr())
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		rd.setStatus("STARTING", err.Error())
		if time.Since(logged) > 10*time.Second {
			logged = time.Now()
			rd.logs.Main.Info("not ready yet", "reason", err)
		}
	}
}

// idConflictTimeout is how long to wait when another node has this node's ID. It may be a killed
// previous incarnation that gossip has not yet declared dead.
const idConflictTimeout = 8 * time.Second

// startServing makes this node an owner of services and marks it ready.
func (rd *readiness) startServing(ctx context.Context) error {
	rd.membership.gossip().Announce(func(self *cluster.Member) {
		if self.State == cluster.Joining { // it may already be leaving
			self.State = cluster.Ready
		}
	})
	if err := rd.registry.services.AwaitOwnership(ctx); err != nil {
		return err
	}
	if err := rd.migration.reconcile(ctx); err != nil {
		return err
	}
	if err := rd.migration.awaitSwitch(ctx); err != nil {
		return err
	}
	rd.platform.bootstrapAdmin(ctx)
	rd.setStatus("UP", "")
	return nil
}

// onStall makes this node rejoin the cluster after the process was paused, unless no other node is
// up. It reports whether the node rejoins.
func (rd *readiness) onStall(d time.Duration) bool {
	m := rd.membership.gossip()
	if m == nil {
		return false
	}
	rejoin, serving := mustRejoin(m.Self().State, rd.membership.noLivePeers())
	if !serving {
		return rejoin
	}
	rd.logs.Main.Warn("this node stalled; rejoining, because other nodes may have taken over its services", "for", d.Round(time.Millisecond))
	rd.setStatus("STARTING", "this node stalled and is resyncing with the cluster")
	rd.tasks.Go(func() {
		m.Announce(func(self *cluster.Member) { self.State = cluster.Joining })
		if err := rd.becomeReady(rd.tasks.ctx); err != nil && rd.tasks.ctx.Err() == nil {
			rd.fail(fmt.Errorf("rejoin after a stall: %w", err))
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
func (rd *readiness) awaitSync(ctx context.Context) error {
	if reason := rd.membership.gossip().Members().Incompatibility(rd.storage.id()); reason != "" {
		<-ctx.Done()
		return errors.New(reason)
	}
	err := rd.registry.services.AwaitSync(ctx, func() ([]string, bool) {
		return rd.membership.owners(), !rd.membership.noLivePeers() || len(rd.membership.missing()) == 0 || rd.migration.java.Lead() || len(rd.storage.raft.Peers()) == 1
	})
	switch reason := cmp.Or(rd.storage.notReadyReason(), rd.migration.java.NotReadyReason()); {
	case reason != "":
		<-ctx.Done()
		return errors.New(reason)
	case err == nil:
		return nil
	case rd.cutOff.Load() != nil:
		return errors.New(rd.cutOffReason())
	case rd.membership.noLivePeers():
		return fmt.Errorf("waiting for other nodes: none of %s responds", strings.Join(rd.membership.missing(), ", "))
	}
	return errors.New("waiting for the initial sync from the other nodes")
}

// leaveCluster hands off this node's services. Meanwhile it still accepts requests, and the new
// owners execute them.
func (rd *readiness) leaveCluster(ctx context.Context) {
	m := rd.membership.gossip()
	if m == nil {
		return
	}
	m.Announce(func(self *cluster.Member) { self.State = cluster.Leaving })
	ctx, cancel := context.WithTimeout(ctx, handoffTimeout)
	defer cancel()
	released := make(chan error, 1)
	go func() { released <- rd.registry.services.AwaitReleased(ctx) }() // returns when ctx is done
	t := time.NewTicker(readyPollInterval)
	defer t.Stop()
	for rd.membership.hasSuccessors() {
		select {
		case err := <-released:
			if err != nil {
				rd.logs.Main.Warn("left the cluster before the handoff finished; the other nodes continue from their replicas", "err", err)
			}
			return
		case <-t.C:
		}
	}
	cancel()
	<-released
	rd.logs.Main.Info("left the cluster; there is no other node to hand off to")
}

// readyPollInterval is how often a starting node rechecks what it is waiting for.
const readyPollInterval = 100 * time.Millisecond

// handoffTimeout limits the handoff during a graceful shutdown.
const handoffTimeout = 10 * time.Second

// Status implements http.Members. A node serves requests only in state UP.
func (rd *readiness) Status() http.Status {
	if err := rd.Err(); err != nil {
		return http.Status{State: "DOWN", Reason: err.Error()}
	}
	if s := rd.status.Load(); s != nil {
		return http.Status{State: s.State, Reason: s.Reason, Isolated: s.State != "UP" && rd.isolated.Load()}
	}
	return http.Status{State: "STARTING"}
}

func (rd *readiness) setStatus(state, reason string) {
	rd.status.Store(&http.Status{State: state, Reason: reason})
}
