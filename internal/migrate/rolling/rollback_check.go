package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/progress"
	"nactor/internal/settings"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

// settleTimeout is how long to wait for nodes that are still busy with a previous operation.
const settleTimeout = 5 * time.Second

// check identifies the other members and verifies that a rollback is possible.
func (r *rollback) check(ctx context.Context) (string, error) {
	pid, _, err := r.Env.RunningServer(r.Config.DataDir())
	if err != nil {
		return "", err
	}
	r.inProgress = r.inProgress || javahome.InRollback(r.Home) || pid == 0 && !r.isMember()
	if err := r.awaitMembers(ctx); err != nil {
		return "", err
	}
	if err := r.discardWaitingJava(ctx); err != nil {
		return "", err
	}
	if err := r.checkJavaStarts(); err != nil {
		return "", err
	}
	if len(r.others) > 0 {
		err = r.prepareJoin(ctx)
	} else {
		err = r.prepareFirst(ctx)
	}
	if err == nil && pid != 0 && len(r.others) > 0 {
		err = r.checkJavaHasAll(ctx)
	}
	return fmt.Sprintf("%d Java nodes, %d Nactor nodes", len(r.others), len(r.nactor)), err
}

// checkJavaStarts returns an error if the Java node is known not to start, or not to get its data.
func (r *rollback) checkJavaStarts() error {
	if r.JavaProc != nil || r.Force {
		return nil
	}
	c, err := r.javaCommand()
	if err != nil {
		return err
	}
	if err := c.CheckCanLead(); err != nil {
		return err
	}
	err = r.Env.CheckJava(c)
	if len(r.others) == 0 && r.Config.Storage == settings.Embedded { // later nodes load the storage of the first
		err = cmp.Or(err, c.CheckStartsEmpty(), c.CheckDateFormat(r.Home))
	}
	if err != nil {
		return fmt.Errorf("the Java node would not start serving: %w\n"+
			"To try it regardless, add --force, which also skips the verification of data", err)
	}
	return nil
}

// awaitMembers repeats checkMembers for at most settleTimeout.
func (r *rollback) awaitMembers(ctx context.Context) error {
	wait, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	return wake.Retry(wait, time.Second, func() error { return r.checkMembers(ctx) })
}

// checkMembers returns an error unless the local node can be rolled back now. A rollback that has
// already started may continue even if other nodes are unhealthy, because they may be waiting for
// this one.
func (r *rollback) checkMembers(ctx context.Context) error {
	if err := r.survey(ctx); err != nil {
		if r.JavaProc == nil && distro.GateClosed(r.Home) { // with embedded storage, they listen only with a quorum
			return fmt.Errorf("%w\nStart the other nodes. If they wait for this one's vote, start Java here with bin/startup.sh too. Then run this again", err)
		}
		return err
	}
	r.peerWaits = r.isPeerWaiting(ctx)
	r.members = slices.DeleteFunc(r.members, func(m javanodes.Member) bool { return m.Address == r.Self })
	r.others, r.nactor, r.unreachable = nil, nil, nil
	java := &javanodes.Cluster{Client: r.Client, Nodes: append(javanodes.JavaNodes(r.members), r.Self)}
	incomplete, pausedErr, hasLeader := "", error(nil), true
	for _, m := range r.members {
		switch {
		case m.Problem != "":
			r.unreachable = append(r.unreachable, m.Address)
		case m.Nactor:
			r.nactor = append(r.nactor, m.Address)
		default:
			pausedErr = cmp.Or(pausedErr, r.checkNotPaused(ctx, m.Address))
			err := java.CheckJoined(ctx, m.Address)
			if errors.Is(err, javanodes.ErrNoLeader) {
				hasLeader = false
			}
			needsOurVote := r.inProgress && !hasLeader
			if err == nil || needsOurVote || r.peerWaits {
				r.others = append(r.others, m.Address)
			} else {
				incomplete = fmt.Sprintf("the Java node %s has not fully joined (%v): "+
					"run nactor upgrade return on its machine first, or nactor upgrade replace to run Nactor there", m.Address, err)
			}
		}
	}
	resuming := r.inProgress && len(r.others) > 0
	alone := len(r.others)+len(r.nactor) == 0
	quorumMayBeLost := !hasLeader && len(r.unreachable) > 0
	switch {
	case incomplete != "" && !resuming && !quorumMayBeLost:
		return errors.New(incomplete)
	case len(r.unreachable) > 0 && !r.inProgress:
		return fmt.Errorf("%s does not respond or is not ready: "+
			"restart it, or run nactor upgrade return on its machine if a rollback was interrupted there. "+
			"If it is permanently gone, run nactor members remove with its address, and remove it from conf/cluster.conf on all nodes",
			strings.Join(r.unreachable, ", "))
	case pausedErr != nil && !r.inProgress:
		return pausedErr
	case alone && distro.GateClosed(r.Home):
		return errors.New("no other node responds, so the Java node has nowhere to get its data: start the other nodes first")
	case alone:
		return errors.New("no other node responds, so the Java node has nowhere to get its data. " +
			"If Java was the last server to run here, start it with bin/startup.sh: it still has its data")
	}
	return nil
}

// checkNotPaused returns an error while another command has paused a Java node.
func (r *rollback) checkNotPaused(ctx context.Context, address string) error {
	switches, err := r.Client.Node(address).Switches(ctx)
	if err == nil && distro.Paused(switches) {
		err = errors.New("another nactor upgrade command is working on the Java nodes: wait for it. If it was killed, run it again")
	}
	return err
}

// prepareJoin prepares the local node to join other Java nodes.
func (r *rollback) prepareJoin(ctx context.Context) error {
	if r.JavaProc != nil {
		r.javaServes = r.allNodes().CheckJoined(ctx, r.Self) == nil // true after an earlier run
		if !r.javaServes && javahome.StartedFirst(r.Home) {
			if err := r.discardJava(ctx); err != nil { // it has raft groups of its own
				return err
			}
		}
	}
	if err := r.checkAuth(ctx, r.others[0]); err != nil || r.JavaProc != nil {
		return err
	}
	needsOurVote := r.inProgress && javanodes.CheckLeader(ctx, r.others[0]) != nil
	if needsOurVote || r.peerWaits {
		return nil
	}
	wait, cancel := progress.WithTimeout(ctx, stallTimeout)
	defer cancel()
	return r.otherNodes().ReplicateInstances(wait)
}

// prepareFirst prepares the local node to be the first Java node.
func (r *rollback) prepareFirst(ctx context.Context) error {
	nactor := r.adminClient(r.nactor[0])
	for _, err := range nactor.Contents(ctx, backup.Users) {
		if err != nil { // fail now, while this node is still serving
			return nactor.explain(err)
		}
	}
	e, err := r.upgradeStatus(ctx, r.nactor[0])
	if err != nil {
		return err
	}
	if e.Phase == switchover.Closed {
		return errors.New("double write is turned off: services are no longer stored in the 1.x data model, so a rollback is not possible")
	}
	if err := r.checkNames(ctx); err != nil {
		return err
	}
	if r.JavaProc != nil && !javahome.StartedFirst(r.Home) {
		if err := r.discardJava(ctx); err != nil { // it is waiting for Java nodes that are gone
			return err
		}
	}
	javaLeads := e.Lead != nil && e.Lead.By == "java"
	r.javaLeads = r.JavaProc != nil && javaLeads
	switch {
	case r.javaLeads:
		return nil
	case !javaLeads && r.JavaProc == nil: // it starts empty, so Nactor must not expect it back with its data
		return nactor.setLead(ctx, "nactor")
	case !javaLeads:
		return nil
	}
	// The Java nodes that led are gone and this one starts empty, so Nactor must lead until its
	// data has been copied.
	for _, address := range r.unreachable {
		if !isDown(ctx, address) {
			return fmt.Errorf("%s does not respond but may still be serving clients: restart it. "+
				"If it is permanently gone, confirm that with PUT /nacos%s?by=nactor at %s, and run this command again",
				address, leadPath, r.nactor[0])
		}
	}
	return nactor.setLead(ctx, "nactor")
}

// checkNames returns an error if Java would reject a persistent service.
func (r *rollback) checkNames(ctx context.Context) error {
	nactor, services := r.adminClient(r.nactor[0]), javanodes.Services{}
	for o, err := range nactor.Contents(ctx, backup.Services) { // unlike the catalog, this has hidden twins
		if err != nil {
			return nactor.explain(err)
		}
		s, v := o.Service, &naming.View{}
		if s.Persistent() {
			v.Meta = &naming.ServiceMeta{}
		}
		for _, in := range s.Instances {
			v.Instances = append(v.Instances, in.Instance())
		}
		services[naming.Key{Namespace: s.Namespace, Group: s.Group, Name: s.Name}] = v
	}
	if rejected := services.Rejected(); len(rejected) > 0 {
		return fmt.Errorf("these persistent services have a name, or a cluster with a name, that Nacos 1.x rejects; "+
			"delete or rename them first: %v", rejected)
	}
	return nil
}

// isDown reports whether address refuses connections, which means for certain that no node is
// running there.
func isDown(ctx context.Context, address string) bool {
	return errno.Is(connect(ctx, address), syscall.ECONNREFUSED)
}

// connect opens a connection and closes it. It ignores an interrupt, which says nothing about the node.
func connect(ctx context.Context, address string) error {
	conn, err := network.Of(ctx).Dial(context.WithoutCancel(ctx), address, 3*time.Second)
	if err == nil {
		conn.Close()
	}
	return err
}
