package readiness

import (
	"context"
	"slices"
	"time"

	"nactor/cluster"
	"nactor/internal/nodestate"
	"nactor/internal/sys/wake"
)

const (
	healthInterval = 250 * time.Millisecond
	// firstContactTime is how long the first leader of a new cluster has to reach this node. Until
	// then the node is waiting for a bootstrap, and has not lost contact.
	firstContactTime = 3 * time.Second
)

// LogWritable logs when the store stops and starts to accept writes, until ctx is done.
func (rd *Controller) LogWritable(ctx context.Context) {
	writable := true
	wake.Every(ctx, time.Second, func() {
		err := rd.dir.Store.Writable()
		switch {
		case err != nil && writable:
			rd.cfg.Logger.Error("this node rejects persistent writes", "reason", err)
		case err == nil && !writable:
			rd.cfg.Logger.Info("this node accepts persistent writes again")
		}
		writable = err == nil
	})
}

// WatchProgress gossips the progress of this node's stores until ctx is done. While another node
// does better, this one yields its services and its leadership.
func (rd *Controller) WatchProgress(ctx context.Context) {
	t := wake.NewTicker(healthInterval)
	defer t.Stop()
	gossip := rd.dir.Gossip()
	var standing cluster.Standing
	for {
		rd.announceProgress()
		v := standing.Update(gossip.Members(), *gossip.Self(), rd.dir.VoterIDs(), gossip.PingAndSync)
		rd.lasting.Store(&v)
		if v.Yield || v.Isolated {
			rd.wake.Send()
		}
		if v.Successors != nil {
			if err := rd.dir.Raft.NameSuccessor(v.Successors); err != nil {
				rd.cfg.Logger.Warn("this node's store makes no progress, but it is still the raft leader", "err", err)
			}
		}
		select {
		case <-t.C:
		case <-rd.cfg.StallChanged:
		case <-ctx.Done():
			return
		}
	}
}

// announceProgress gossips the progress of this node's stores.
func (rd *Controller) announceProgress() {
	gossip := rd.dir.Gossip()
	if !slices.ContainsFunc(gossip.Members().All(), func(m *cluster.Member) bool { return m.Bootstrapped }) {
		rd.noStore.Store(new(time.Now()))
	}
	var before, problem string
	gossip.Announce(func(self *cluster.Member) {
		before = self.Problem()
		self.Stall, self.Database, self.DatabaseID = rd.dir.Raft.Stall(), rd.cfg.Database(), rd.cfg.DatabaseID()
		if at := rd.noStore.Load(); self.Stall == nodestate.NoLeader && at != nil && time.Since(*at) < firstContactTime {
			self.Stall = nodestate.NoStall
		}
		problem = self.Problem()
	})
	switch problem {
	case before:
	case "":
		rd.cfg.Logger.Info("this node's store makes progress again")
	default:
		rd.cfg.Logger.Warn("this node's store makes no progress", "reason", problem)
	}
}

// WatchRoutes makes the node unready while it is cut off from the actors of the nodes that serve. It
// runs until ctx is done.
func (rd *Controller) WatchRoutes(ctx context.Context) {
	var cutoff cluster.Cutoff
	wake.Every(ctx, healthInterval, func() {
		reason := cutoff.Update(rd.dir.Gossip(), rd.cfg.Routes)
		rd.cfg.Services.SetCutOff(reason != "", len(rd.dir.OtherOwners()) > 0)
		rd.cutOff.Store(&reason)
		if reason != "" {
			rd.wake.Send()
		}
	})
}
