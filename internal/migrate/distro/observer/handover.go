package observer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	"nactor/internal/naming"
)

// Every rollback ends here, whether nactor upgrade return has started the Java node or an operator:
// the node is paused, made equal to this cluster, and given the lead.

const (
	// handoverTimeout limits one attempt to fill restarted Java nodes.
	handoverTimeout = 5 * time.Minute
	// freezeDelay lets the writes that began before a freeze reach this node.
	freezeDelay = 200 * time.Millisecond
)

// handOverToRestarted gives the lead to Java nodes that have started while Nactor leads, because
// clients use them whichever side leads. It runs until ctx is done.
func (o *Observer) handOverToRestarted(ctx context.Context) {
	lastErr := ""
	for {
		select {
		case <-o.restarted:
		case <-ctx.Done():
			return
		}
		lead := o.Lead()
		if lead.Java {
			continue
		}
		attempt, cancel := context.WithTimeout(ctx, handoverTimeout)
		err := o.checkStartedByHand(attempt)
		if err == nil {
			err = o.giveLeadToJava(attempt, lead, "a Java node has come back")
		}
		cancel()
		if err == nil {
			lastErr = ""
		} else if err.Error() != lastErr && ctx.Err() == nil {
			lastErr = err.Error()
			o.Logger.Warn("cannot hand the lead to the Java nodes yet; retrying. "+
				"If this persists, run nactor upgrade return on their machines", "err", err)
		}
	}
}

// requestHandover gives the lead to the Java nodes at an operator's request.
func (o *Observer) requestHandover(ctx context.Context, lead Lead) error {
	err := o.giveLeadToJava(ctx, lead, causeOperator)
	if err != nil && !o.handoverDue.Load() { // nothing will try again
		o.resumeAwaiting(ctx)
	}
	return err
}

// checkStartedByHand returns an error if nactor upgrade return may be filling a Java node. It starts
// the node without the Nactor members, and pauses it before it adds them.
func (o *Observer) checkStartedByHand(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	for _, peer := range o.Peers() {
		if peer.Kind != Java {
			continue
		}
		s, err := o.Client.Node(peer.Address).Switches(ctx)
		switch {
		case err != nil:
			return err
		case len(peer.Members) == 0:
			return fmt.Errorf("%s rejects this node: check nacos.core.auth.server.identity.key and .value", peer.Address)
		case !slices.ContainsFunc(peer.Members, func(m distro.Member) bool { return m.Address == o.Self }):
			return fmt.Errorf("%s does not list this node, as while nactor upgrade return runs", peer.Address)
		case distro.Paused(s) && !o.Client.AwaitsLead(s):
			return fmt.Errorf("nactor upgrade return has paused %s", peer.Address)
		}
	}
	return nil
}

// giveLeadToJava makes the Java nodes equal to this cluster, and then makes them lead. After an
// error they stay paused, so that their clients use Nactor nodes.
func (o *Observer) giveLeadToJava(ctx context.Context, old Lead, cause string) error {
	select {
	case o.handingOver <- struct{}{}:
		defer func() { <-o.handingOver }()
	case <-ctx.Done():
		return errdefs.Unavailable("the Java nodes are still being filled; try again in a moment")
	}
	if lead := o.Lead(); lead.version != old.version {
		if lead.Java {
			return nil
		}
		return errdefs.Unavailable("the lead has just changed; try again")
	}
	if err := o.CheckHandover(); errdefs.KindOf(err) == errdefs.KindInvalid {
		return err
	}
	java := &handover.Cluster{Client: o.Client, Nodes: o.NodesFor(naming.Key{})}
	if len(java.Nodes) == 0 {
		return errdefs.Invalid("no Java node responds at the listed addresses: start one first")
	}
	// The nodes that led until they stopped have their own switches, and configs were read-only since.
	ownData := !slices.ContainsFunc(java.Nodes, func(address string) bool { return !slices.Contains(old.Last, address) })
	sent, err := o.fill(ctx, java, ownData)
	if err == nil {
		err = o.putLead(ctx, old, Lead{Java: true, Cause: cause})
	}
	if err != nil {
		if o.Frozen() {
			err = errors.Join(err, o.setFrozen(context.WithoutCancel(ctx), false))
		}
		return errdefs.Unavailable("hand the lead to the Java nodes: %w", err)
	}
	if err := o.sendLateChanges(ctx, sent); err != nil {
		o.Logger.Warn("client writes of the last second may be lost for half a minute", "err", err)
	}
	o.resumeAwaiting(ctx)
	return nil
}

// fill pauses the Java nodes and makes them equal to this cluster. It leaves persistent writes
// frozen, and returns the ephemeral instances that it has sent.
func (o *Observer) fill(ctx context.Context, java *handover.Cluster, ownData bool) (distro.Datums, error) {
	byCommand, err := o.pause(ctx, java, ownData)
	if err != nil {
		return nil, err
	}
	if err := o.restoreEmbedded(ctx, java, ownData); err != nil { // first: a pause does not cover configs and users
		return nil, err
	}
	if err := o.CheckHandover(); err != nil {
		return nil, err
	}
	if err := java.CheckWritable(ctx); err != nil {
		return nil, err
	}
	restorer, err := java.NewRestorer(ctx)
	if err != nil {
		return nil, err
	}
	if base := o.base.Load(); base != nil && ownData {
		restorer.Base = *base
	}
	want := handover.ServicesOf(o.Reader)
	if rejected := want.Rejected(); len(rejected) > 0 {
		o.Logger.Warn("the Java nodes cannot store these persistent services, because of their names", "services", rejected)
	}
	if err := restorer.Restore(ctx, want); err != nil {
		return nil, err
	}
	if !byCommand { // which starts the node without files
		if err := restorer.Replicate(ctx); err != nil {
			return nil, err
		}
	}

	if err := o.setFrozen(ctx, true); err != nil {
		return nil, err
	}
	select {
	case <-time.After(freezeDelay):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if err := o.SyncStore(ctx); err != nil {
		return nil, err
	}
	_, err = o.pause(ctx, java, ownData) // again, for the switches
	if err := errors.Join(err, restorer.Restore(ctx, handover.ServicesOf(o.Reader)), o.restoreEmbedded(ctx, java, ownData)); err != nil {
		return nil, err
	}
	sent, err := o.sendEphemeral(ctx, java)
	if err == nil && !o.Frozen() {
		err = errors.New("the last changes took longer to copy than writes may be held")
	}
	return sent, err
}

// pause pauses the nodes, and gives them this cluster's switches unless they keep their own. It
// reports whether nactor upgrade return had paused them, which then also resumes them.
func (o *Observer) pause(ctx context.Context, java *handover.Cluster, ownSwitches bool) (byCommand bool, err error) {
	for _, address := range java.Nodes {
		node, rejected := o.Client.Node(address), distro.RejectUntilLead
		s, err := node.Switches(ctx)
		if err != nil {
			return false, err
		}
		if distro.Paused(s) && !o.Client.AwaitsLead(s) {
			byCommand, rejected = true, distro.RejectInstances
		}
		if ownSwitches {
			err = node.Pause(ctx, rejected)
		} else {
			err = node.PauseWith(ctx, o.Switches(), rejected)
		}
		if err != nil {
			return false, err
		}
	}
	return byCommand, nil
}

// resumeAwaiting resumes the Java nodes that [Observer.pause] has paused.
func (o *Observer) resumeAwaiting(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), decideTimeout)
	defer cancel()
	awaiting := &handover.Cluster{Client: o.Client}
	for _, address := range o.JavaNodes() {
		if s, err := o.Client.Node(address).Switches(ctx); err == nil && o.Client.AwaitsLead(s) {
			awaiting.Nodes = append(awaiting.Nodes, address)
		}
	}
	if err := awaiting.Resume(ctx); err != nil {
		o.Logger.Warn("cannot resume the Java nodes", "nodes", awaiting.Nodes, "err", err)
	}
}

// restoreEmbedded fills the embedded storage of the Java nodes. Users come first, because until
// then the administrator has the default password.
func (o *Observer) restoreEmbedded(ctx context.Context, java *handover.Cluster, ownData bool) error {
	if o.Embedded == nil {
		return nil
	}
	if !ownData || o.SharesAccounts {
		password, err := java.RestoreAccounts(ctx, o.Embedded)
		if err != nil {
			return err
		}
		if password != "" {
			o.Logger.Warn("the default administrator of the Java nodes has a random password, because this cluster has no such user",
				"user", "nacos")
		}
	}
	if ownData {
		return nil
	}
	return java.RestoreConfigs(ctx, o.Embedded)
}

// sendEphemeral overwrites the ephemeral instances of the Java nodes, and returns what it has sent.
func (o *Observer) sendEphemeral(ctx context.Context, java *handover.Cluster) (distro.Datums, error) {
	theirs, err := java.Lists(ctx)
	if err != nil {
		return nil, err
	}
	all := distro.DatumsOf(o.Reader)
	for key, list := range theirs {
		if all[key] == nil && len(list) > 0 {
			all[key] = nil // its last instance has left since the node loaded it
		}
	}
	return all, o.sendToJava(ctx, all)
}

// sendLateChanges sends the Java nodes the local changes made since the snapshot in sent was taken.
// It preserves changes made on the Java nodes in the meantime.
func (o *Observer) sendLateChanges(ctx context.Context, sent distro.Datums) error {
	current := distro.DatumsOf(o.Reader)
	for key := range sent {
		if _, exists := current[key]; !exists {
			current[key] = nil // its last instance was removed
		}
	}
	maps.DeleteFunc(current, func(key naming.Key, list []distro.Instance) bool {
		return distro.Checksum(list) == distro.Checksum(sent[key])
	})
	nodes := o.JavaNodes()
	if len(current) == 0 || len(nodes) == 0 {
		return nil
	}
	remote, err := o.Client.Node(nodes[0]).Datum(ctx, slices.Collect(maps.Keys(current))...)
	if err != nil {
		return err
	}
	for key, list := range current {
		current[key] = distro.Merge(sent[key], list, remote[key])
	}
	return o.sendToJava(ctx, current)
}

// sendToJava overwrites the given lists on all Java nodes.
func (o *Observer) sendToJava(ctx context.Context, lists distro.Datums) error {
	for _, address := range o.JavaNodes() {
		if err := o.Client.Node(address).Send(ctx, lists); err != nil {
			return err
		}
	}
	return nil
}

// handoverWait is how long a stopping node waits for a handover, which may need its vote.
const handoverWait = 15 * time.Second

// awaitHandover waits while Java nodes that have restarted do not lead yet. If they still do not,
// the last Nactor node resumes them, because no other could.
func (o *Observer) awaitHandover(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, handoverWait)
	defer cancel()
	t := time.NewTicker(initialSyncPoll)
	defer t.Stop()
	for o.handoverDue.Load() && !o.Lead().Java && wait.Err() == nil {
		select {
		case <-t.C:
		case <-wait.Done():
		}
	}
	if len(o.Others()) == len(o.Members())-1 {
		o.resumeAwaiting(ctx)
	}
}
