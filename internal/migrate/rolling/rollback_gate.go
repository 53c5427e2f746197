package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/sys/wake"
)

// Once the Java node listens, services move between the other nodes, which would expire their instances.
// Offline ones have no lease against that, because sending it delays 1.4 subscribers. So the node waits
// at a gate until the others are paused, whatever happens to this command or its machine. The gate closes
// again behind it, for any restart before it serves.

// installGate must precede the start of Java. If Java would not wait, it leases the offline instances instead.
func (r *rollback) installGate(ctx context.Context, java machine.Command) {
	err := errors.Join(distro.InstallGate(r.Home), distro.CloseGate(r.Home))
	if err == nil && distro.LoadsGate(func(key string) string { return java.Java().Setting(r.Home, key) }) {
		return
	}
	r.warn(err)
	ctx, cancel := context.WithTimeout(ctx, raftTimeout)
	defer cancel()
	r.warn(r.otherNodes().LeaseOffline(ctx, r.Self)) // only needed if this command dies too
}

// openGate pauses the others and lets the Java node listen. It first waits for the node's raft groups,
// because nothing expires during a pause, and the others may need the node for their quorum.
func (r *rollback) openGate(ctx context.Context) error {
	const interval = 200 * time.Millisecond
	if err := wake.Retry(ctx, interval, func() error {
		if !hasRaftGroup(ctx, r.Self) {
			return errors.New("the Java node has started no raft group")
		}
		return nil
	}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	if err := wake.Retry(ctx, interval, func() error { return r.allNodes().PauseOthers(ctx, r.Self) }); err != nil {
		return fmt.Errorf("pause the other Java nodes: %w", err)
	}
	return distro.OpenGate(r.Home)
}

// isPeerWaiting reports whether the surveyed cluster has two members, and the other is not up although an earlier run
// has closed the gate. After a restart, it needs this node's vote, and with [distro.WarmUpKey] its instances.
func (r *rollback) isPeerWaiting(ctx context.Context) bool {
	self := slices.IndexFunc(r.members, func(m javanodes.Member) bool { return m.Address == r.Self })
	return len(r.members) == 2 && self >= 0 && distro.GateClosed(r.Home) && r.Client.Node(r.members[1-self].Address).CheckUp(ctx) != nil
}

// discardWaitingJava kills a Java node that an earlier run has left at the gate. It has accepted no
// write, and is not safe to join: [delayCleaning] may have run out, or a boot has started it without that.
func (r *rollback) discardWaitingJava(ctx context.Context) error {
	if r.JavaProc == nil || !distro.GateClosed(r.Home) || !isDown(ctx, r.Self) {
		return nil
	}
	if len(r.others) > 0 && javanodes.CheckLeader(ctx, r.others[0]) != nil {
		return nil // it may still be starting, and their quorum needs its log
	}
	if owner := r.Owner(); owner != nil {
		if r.OwnerStopCommand() == "" {
			return machine.Usagef("the Java node must start over, and %s would restart it too early: "+
				"add the --restart or --stop of the interrupted command", owner.Manager)
		}
		if err := r.CheckPermitted(r.OwnerStopCommand()); err != nil {
			return err
		}
	}
	if err := r.abandon(ctx, r.JavaProc.PID); err != nil {
		return err
	}
	if err := r.AwaitJavaExit(ctx); err != nil {
		return err
	}
	return r.awaitMembers(ctx) // abandon forgets those that do not respond
}
