package rolling

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	api "nactor/internal/nacosclient"
)

// The steps of [replacement] that stop the Java node and give Nactor its place.

// swapServers stops Java, and the new server binds its ports immediately. From here on, only nactor
// upgrade return can undo the replacement.
func (r *replacement) swapServers(ctx context.Context) (result string, err error) {
	if err := r.Exited(); err != nil {
		return "", err
	}
	downtime := watchDowntime(ctx, r.newClient(r.Address(), api.Options{Timeout: time.Second, Token: r.Token}))
	defer func() { result += fmt.Sprintf("; this node was unavailable for %.1f s", downtime().Seconds()) }()
	defer func() { r.warn(javahome.WithdrawRestart(r.Home)) }()
	result, err = r.retireJava(ctx)
	if err != nil {
		return "", err
	}
	if !r.Launched() {
		if err := r.ensureNactor(); err != nil {
			return "", err
		}
	}
	return result, r.AwaitNactor(context.WithoutCancel(ctx), 10*time.Millisecond, func(ctx context.Context) error {
		address, err := r.Env.ServerAddress(r.Config.DataDir())
		if err == nil {
			_, err = r.clientFor(address).Get(ctx, "/v1/ns/instance/list", url.Values{"serviceName": {"any"}})
		}
		return err
	})
}

// retireJava pauses the other Java nodes, stops this one, and gives its services to the others.
func (r *replacement) retireJava(ctx context.Context) (result string, err error) {
	defer r.logWrites(ctx)()
	cluster := r.javaCluster()
	r.warn(cluster.PauseOthers(ctx, r.Self)) // may fail if a Java node has lost its quorum
	ring := distro.NewRing(cluster.Nodes...)
	wrongHealth, err := cluster.WrongHealth(ctx, ring.Without(r.Self))
	if err := r.unlessForced(ctx, err); err != nil {
		return "", err
	}
	r.warn(cluster.CopyHealth(ctx, wrongHealth))
	moved, err := cluster.RefreshMoving(ctx, ring, ring.Without(r.Self))
	if err := r.unlessForced(ctx, err); err != nil {
		return "", err
	}
	if len(cluster.Nodes) == 1 {
		err = r.stopLast(ctx, cluster)
	} else {
		err = r.stopOneOfSeveral(ctx, cluster)
	}
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	if len(cluster.Nodes) == 1 { // faster than waiting for the Nactor nodes to notice
		r.warn(r.adminClient(r.otherNactorNodes()[0]).setLead(ctx, "nactor"))
	} else {
		r.warn(r.awaitRing(ctx))
	}
	r.endPause()
	r.warn(javahome.EndHold(r.Home))
	if err := cluster.FixHealth(ctx, wrongHealth); err != nil {
		fmt.Fprintf(r.Out, "(%v; correct it with PUT /nacos/v1/ns/health/instance) ", err)
	}
	return fmt.Sprintf("writes waited up to %.1f s; %d services changed owners", r.longestPause.Seconds(), moved), nil
}

// announceDowngrade reports to the remaining Nacos 2.0 nodes that this address is now a 1.4 node.
// Otherwise they would keep trying to connect to it as a 2.0 node, which delays their replication
// to all nodes.
func (r *replacement) announceDowngrade(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	var errs []error
	for _, m := range r.members {
		if m.Address != r.Self && !m.Nactor && strings.HasPrefix(m.Version, "2.") {
			_, err := r.Client.Node(m.Address).Report(ctx, r.Self)
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

const announceTimeout = 5 * time.Second

// stopJava kills the Java node. In a graceful shutdown it would return errors for a while and then
// hold its raft port for another 20 s. Everything that it needs to keep is already on disk.
// The restart command comes second, because a manager's stop would resume the node and its stalled writes.
func (r *replacement) stopJava() error {
	r.javaStopped = true
	if r.RestartCommand == "" {
		return r.Kill(r.JavaProc.PID)
	}
	r.warn(javahome.AnnounceRestart(r.Home))
	err := r.Kill(r.JavaProc.PID)
	if err == nil {
		r.BeginRestartAfterKill()
	}
	return err
}
