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

// readiness decides whether the node serves: it joins, becomes unready while another node can do
// better (fitness.go), and hands its services over when it leaves.
type readiness struct {
	*env
	storage    *storage
	platform   *platform
	membership *membership
	registry   *registry
	migration  *migration
	listeners  *listeners
	tasks      *tasks

	status    atomic.Pointer[http.Status]
	stepsBack atomic.Bool // while another node can do better
	isolated  atomic.Bool // from the raft leader, while other nodes have one
}

// start makes a standalone node ready at once. In a cluster, becomeReady does that later.
func (rd *readiness) start(ctx context.Context) error {
	if !configured(rd.cfg) {
		rd.platform.appointAdmin(ctx)
		rd.setStatus("UP", "")
	}
	rd.tasks.Go(rd.platform.awaitAdmin)
	rd.tasks.Go(rd.watchStore)
	return nil
}

func (rd *readiness) stop(context.Context) error {
	rd.tasks.stop()
	return nil
}

// becomeReady takes this node into service: after it holds what the others hold.
func (rd *readiness) becomeReady(ctx context.Context) error {
	m := rd.membership.gossip()
	logged, alone := time.Now(), time.Now()
	for {
		wait, cancel := context.WithTimeout(ctx, readyPause)
		err := rd.inSync(wait)
		cancel()
		if err := rd.migration.tooLate(); err != nil {
			return err
		}
		if err := rd.Err(); err != nil {
			return err
		}
		other := m.Conflict()
		switch {
		case other == nil && err == nil:
			if err := rd.migration.goAlong(ctx); err != nil {
				return err
			}
			return rd.serveShare(ctx)
		case other == nil:
			alone = time.Now()
		case time.Since(alone) > conflictPatience:
			return fmt.Errorf("node %s at %s has the same id %s as this one: %w; move %s away on one of them and start it again",
				other.Process, other.Addr(), other.ID, ErrCopied, rd.cfg.DataDir())
		default:
			err = fmt.Errorf("another node, at %s, has this one's id: waiting whether it is an earlier life of this one", other.Addr())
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

// conflictPatience is for how long another node with this one's id may be an earlier life
// of it, killed, that gossip still believes in.
const conflictPatience = 8 * time.Second

// serveShare makes this node an owner.
func (rd *readiness) serveShare(ctx context.Context) error {
	rd.membership.gossip().Announce(func(self *cluster.Member) {
		if self.State == cluster.Joining { // it may have begun to leave
			self.State = cluster.Ready
		}
	})
	if err := rd.registry.services.AwaitOpen(ctx); err != nil {
		return err
	}
	if err := rd.migration.reconciled(ctx); err != nil {
		return err
	}
	if err := rd.migration.awaitSwitch(ctx); err != nil {
		return err
	}
	rd.platform.appointAdmin(ctx)
	rd.setStatus("UP", "")
	return nil
}

// stoodStill has this node join anew after it has not run for a while, unless it was alone.
// It reports whether it does.
func (rd *readiness) stoodStill(d time.Duration) bool {
	m := rd.membership.gossip()
	if m == nil {
		return false
	}
	joins, serves := joinsAnew(m.Self().State, rd.membership.alone())
	if !serves {
		return joins
	}
	rd.logs.Main.Warn("this node stood still; it joins again, as others may have taken over", "for", d.Round(time.Millisecond))
	rd.setStatus("STARTING", "this node stood still and has to hear first what happened meanwhile")
	rd.tasks.Go(func() {
		m.Announce(func(self *cluster.Member) { self.State = cluster.Joining })
		if err := rd.becomeReady(rd.tasks.ctx); err != nil && rd.tasks.ctx.Err() == nil {
			rd.end(fmt.Errorf("join again after a standstill: %w", err))
		}
	})
	return true
}

// joinsAnew tells whether a node that stood still has to hear what happened meanwhile before it serves again, and
// whether it still serves: one that starts, or has stepped back, waits for the others in any case.
func joinsAnew(s cluster.State, alone bool) (joins, serves bool) {
	joins = !alone && s != cluster.Leaving
	return joins, joins && s == cluster.Ready
}

// inSync waits until this node holds what the others do. The error says what is missing.
func (rd *readiness) inSync(ctx context.Context) error {
	if why := rd.membership.gossip().Members().Apart(rd.storage.id()); why != "" {
		<-ctx.Done()
		return errors.New(why)
	}
	err := rd.registry.services.AwaitSync(ctx, func() ([]string, bool) {
		return rd.membership.owners(), !rd.membership.alone() || len(rd.membership.missing()) == 0 || rd.migration.java.Lead() || len(rd.storage.raft.Peers()) == 1
	})
	switch waits := cmp.Or(rd.storage.storeReady(), rd.migration.java.Waits()); {
	case waits != "":
		<-ctx.Done()
		return errors.New(waits)
	case err == nil:
		return nil
	case rd.membership.alone():
		return fmt.Errorf("waiting for other nodes: none of %s answers", strings.Join(rd.membership.missing(), ", "))
	}
	return errors.New("waiting for the other nodes to tell what they hold")
}

// leaveCluster hands over what this node owns. Requests are still answered meanwhile, by
// the new owners.
func (rd *readiness) leaveCluster(ctx context.Context) {
	m := rd.membership.gossip()
	if m == nil {
		return
	}
	m.Announce(func(self *cluster.Member) { self.State = cluster.Leaving })
	ctx, cancel := context.WithTimeout(ctx, handOverTime)
	defer cancel()
	released := make(chan error, 1)
	go func() { released <- rd.registry.services.AwaitReleased(ctx) }() // ends with ctx
	t := time.NewTicker(readyPause)
	defer t.Stop()
	for rd.membership.heirs() {
		select {
		case err := <-released:
			if err != nil {
				rd.logs.Main.Warn("left without handing everything over; the other nodes go on from their replicas", "err", err)
			}
			return
		case <-t.C:
		}
	}
	cancel()
	<-released
	rd.logs.Main.Info("left; there is no other node to hand over to")
}

// readyPause is how often it is looked at what a node that starts still waits for.
const readyPause = 100 * time.Millisecond

// handOverTime bounds the hand-over at a graceful stop.
const handOverTime = 10 * time.Second

// Status implements http.Members. A node serves only once it is up.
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
