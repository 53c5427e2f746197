package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/sys/files"
)

// rollback is one run of nactor upgrade return.
type rollback struct {
	command
	java    *nacosclient.Client
	version string

	// found has the facts that this run has learned once. [rollback.situation] adds those that change.
	found situation

	stopGuard func()           // see [rollback.guardRule]; idempotent
	flushedAt []string         // the times at which the guard has missed the rule
	openedAt  time.Time        // when this run removed the firewall rule
	copies    *ephemeralCopies // nil unless this run has registered them

	// For the [copies.Release], from the start of Java.
	saved     map[naming.Key][]*naming.Instance
	ports     copies.Ports
	namingLog javahome.LogTail
}

// Return brings back the Java node that [Replace] has replaced, together with all other members.
func Return(ctx context.Context, o Options) error {
	r := &rollback{stopGuard: func() {}}
	r.Options = o
	defer r.reportClosedPorts()
	p, err := loadPlan(o.Home)
	if err != nil {
		return err
	}
	// A home that has not switched gets its answer without the lock, and without valid settings.
	do, err := resume(situation{verb: returnVerb, home: o.Home, phase: p.Phase})
	if do != refuse && do != doNothing {
		var unlock func()
		unlock, err = r.open(ctx, o)
		if err != nil {
			return err
		}
		defer unlock()
		do, err = r.resume(ctx, returnVerb)
	}
	switch do {
	case refuse:
		return err
	case doNothing:
		fmt.Fprintln(o.Out, "Java runs in this home: there is nothing to return.")
		return machine.OpenPorts(o.Home)
	case keepJava:
		return r.keepJava(ctx)
	}
	if err := r.CheckLaunchers(machine.Java); err != nil {
		return err
	}
	r.java = r.localClient()
	defer r.java.Close()
	r.found = situation{verb: returnVerb, home: r.Home, phase: r.plan.Phase}
	rule := machine.FindClosedPorts(r.Home)
	r.found.known.set(ruleRecorded, rule != nil)
	if rule != nil && rule.Intact() {
		r.tool = rule.Tool
		r.found.known |= portsClosed
	}
	defer func() { r.stopGuard() }()
	r.Firewall = r.should(whetherFirewall)
	if r.should(whetherDiscard) {
		if err := errors.Join(os.RemoveAll(path(r.Home, lastInstancesFile)), os.RemoveAll(path(r.Home, restoredFile))); err != nil {
			return err
		}
	}
	defer r.endCopies()
	r.printCost(ctx)
	err = r.run(ctx, direction{
		verb: returnVerb, runsTarget: r.runsJava, staged: returnAgreed, undo: r.undo,
		stage: func(*batch) error { // each machine already has the data
			r.found.known.set(storeCurrent, r.CheckReady(ctx) == nil)
			return nil
		},
		before: []progress.Step{
			{Name: "check this machine", Run: r.check},
			{Name: "wait for all machines", Run: r.awaitVotes},
			{Name: "agree on the switch", Run: r.decide},
		},
		after: r.switchSteps(),
	}, do)
	if err != nil {
		return err
	}
	r.removeMarker(r.Decided)
	if r.Firewall && len(r.peers.members) > 1 {
		r.removeCompletionMarker(r.Decided)
	}
	nextBoot, err := r.Confirm(r.Decided, machine.Java)
	err = errors.Join(err, r.errFlushed())
	if err == nil {
		fmt.Fprintf(r.Out, "\nDone. Java serves. If an application is still not listed in a minute, restart it.\n%s\n", nextBoot)
	}
	return err
}

func (r *rollback) switchSteps() []progress.Step {
	ifFirewall := func(name string, run func(context.Context) (string, error)) []progress.Step {
		if !r.Firewall {
			return nil
		}
		return []progress.Step{{Name: name, Run: run}}
	}
	return slices.Concat(
		ifFirewall("close the ports", r.closePorts),
		[]progress.Step{
			{Name: "stop Nactor", Run: r.stopNactor},
			{Name: "start Java", Run: r.startJava},
			{Name: "give Java the services", Run: r.restore},
		},
		ifFirewall("open the ports", r.openPorts),
		// A rerun with Nactor's data would overwrite what clients have written since, so this precedes the wait.
		[]progress.Step{{Name: "archive Nactor's data", Run: r.archive}},
		ifFirewall("wait for the clients", r.awaitClients),
		ifFirewall("check Java's replicas", r.repairReplicas),
	)
}

// keepJava cleans up a home in which Java was never stopped, or was started by hand. Its data is the newer.
func (r *rollback) keepJava(ctx context.Context) error {
	if err := errors.Join(machine.OpenPorts(r.Home), machine.Uninstall(r.Home)); err != nil {
		return err
	}
	where, err := r.archive(ctx)
	if err == nil {
		fmt.Fprintf(r.Out, "Java already runs in this home, and keeps its own services. Nactor's data is %s\n", where)
		r.PrintNextBoot()
	}
	return err
}

func (r *rollback) check(ctx context.Context) (string, error) {
	java, err := machine.LoadCommand(r.Home)
	if err != nil {
		return "", fmt.Errorf("read the command that starts Java: %w", err)
	}
	if r.NactorPID() == 0 { // it may never have started
		if err := Install(ctx, r.Config, r.Storage); err != nil {
			return "", err
		}
	}
	if err := r.checkFirewall(ctx); err != nil {
		return "", err
	}
	err = errors.Join(r.Env.CheckJava(java), r.CheckEdits(), r.checkMembers(ctx), r.checkCurrent(ctx), r.checkKinds(ctx), r.checkTokens())
	if err != nil && r.Force {
		return "continuing because of --force: " + err.Error(), nil
	}
	return "Java can start", err
}

// checkCurrent returns an error if Java would get the services from a store that may lag.
func (r *rollback) checkCurrent(ctx context.Context) error {
	if r.peers.self != coordinator || !r.clustered() {
		return nil
	}
	if err := r.CheckReady(ctx); err != nil {
		return fmt.Errorf("this node gives Java the services, and may lack recent changes (%w): make it ready, or add --force", err)
	}
	return nil
}

func (r *rollback) decide(ctx context.Context) (string, error) {
	return "agreed", r.agree(ctx, func(ctx context.Context) error {
		if err := r.checkCurrent(ctx); err != nil && !r.Force { // again, because the wait may have been long
			return err
		}
		return r.peers.stageOnAll(ctx, &batch{})
	})
}

func (r *rollback) undo() error { return r.plan.record(r.Home, returnWithdrawn) }

// stopNactor first makes the home start Java, in case systemd restarts it or the machine reboots.
func (r *rollback) stopNactor(ctx context.Context) (string, error) {
	ctx = context.WithoutCancel(ctx)
	if r.plan.Phase.awaits(stoppingNactor) {
		if err := r.setMetadataAside(); err != nil {
			return "", err
		}
		if err := r.plan.record(r.Home, stoppingNactor); err != nil {
			return "", err
		}
	}
	if r.StopCommand != "" && r.NactorPID() != 0 {
		if err := r.RunStopCommand(ctx); err != nil {
			return "", err
		}
	}
	if err := machine.Uninstall(r.Home); err != nil {
		return "", err
	}
	if r.RestartCommand != "" { // a manager may start Java as soon as Nactor has ended, so the flags come first
		if err := machine.SetJavaFlags(r.Home, r.javaFlags()...); err != nil {
			return "", err
		}
	}
	return "Java's scripts and settings are back", r.KillNactor(ctx) // what it has acknowledged is in its store
}

// setMetadataAside renames two of Java's raft groups. Java's API cannot remove an override, and replaying
// overrides or service settings can turn a persistent service into an ephemeral one. So Java starts without both.
func (r *rollback) setMetadataAside() error {
	for _, group := range []string{overridesGroup, serviceSettingsGroup} {
		dir := raftGroupDir(r.Home, group)
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := errors.Join(os.RemoveAll(dir+".old"), os.Rename(dir, dir+".old")); err != nil {
			return err
		}
	}
	return nil
}

func (r *rollback) javaFlags() []string {
	if r.clustered() {
		return []string{retrySnapshotSoon, retrySnapshotSoonBefore22}
	}
	return nil
}

func (r *rollback) startJava(ctx context.Context) (string, error) {
	java, err := machine.LoadCommand(r.Home)
	if err != nil {
		return "", err
	}
	logged := machine.OutputSize(r.Home)
	defer func() { _ = machine.SetJavaFlags(r.Home) }() // they are harmless
	if err := r.StartServer(machine.Java, java.WithToolOptions(r.javaFlags()...)); err != nil {
		return "", err
	}
	logged = min(logged, machine.OutputSize(r.Home)) // Java's startup.sh truncates it
	var probing sync.WaitGroup
	defer probing.Wait()
	ctx, stop := r.WatchJavaStart(ctx)
	defer stop()
	if r.Firewall {
		r.saved, _ = r.savedInstances() // the next step reports the error
		probing.Go(func() { r.ports.Record(ctx, r.saved) })
	}
	var failure error
	err = r.Poll(ctx, 250*time.Millisecond, func() error {
		if pid := r.JavaPID(); pid != 0 && machine.StartFailed(r.Home, logged) {
			failure = errors.Join(errors.New("it has failed to start: see logs/start.out"), r.Kill(pid))
			return nil
		}
		return r.checkJavaServes(ctx)
	})
	if err := cmp.Or(failure, err); err != nil {
		return "", fmt.Errorf("%w. If Java starts on no machine, nactor upgrade replace on all starts Nactor again", err)
	}
	if r.Firewall {
		r.namingLog = javahome.LogEnd(r.JavaLog("naming-server.log"))
		r.awaitCluster(ctx)
	}
	return fmt.Sprintf("process %d is ready", r.JavaPID()), nil
}

func (r *rollback) checkJavaServes(ctx context.Context) error {
	state, err := r.java.State(ctx)
	if err != nil {
		return err
	}
	r.version = state.Version
	if later, err := r.Client.Node(r.Config.Self().String()).Runs2X(ctx, r.version); !later {
		return cmp.Or(err, errors.New("it is still in 1.x mode"))
	}
	if !r.hasServices() {
		return nil
	}
	_, _ = r.findTokenKey(ctx) // the next request reports the error
	_, err = r.java.SyncAPI(r.version).Switches(ctx)
	return err
}

func (r *rollback) restore(ctx context.Context) (string, error) {
	if skipped, err := r.awaitTurn(ctx); skipped != "" || err != nil {
		if err == nil && r.isSecond() {
			_ = r.duplicateCopies(ctx) // the first set is complete
		}
		return skipped, err
	}
	guarded := r.should(whetherComplete)
	before, after, err := r.readStores(guarded)
	if kept := after.keptDrains(time.Now()); len(kept) > 0 {
		fmt.Fprintf(r.Out, "Java cannot keep a drain. These instances come back online if they are stopped for over 60 s: %s\n", someOf(kept))
	}
	java, closeJava := r.javaCluster()
	defer closeJava()
	writing, stop := r.untilRestoredElsewhere(ctx)
	defer stop()
	if err == nil {
		err = giveBack(writing, java, before, after)
	}
	result := fmt.Sprintf("%d with persistent instances, overrides or settings", len(after.services))
	checked := r.startedMembers()
	if guarded && r.hasServices() && (err == nil || r.should(whetherLoseData)) {
		var completeErr error
		checked, completeErr = r.complete(writing, java, before, after)
		err = errors.Join(err, completeErr)
		result += fmt.Sprintf(", %d with ephemeral instances", len(after.ephemeral))
	}
	switch {
	case err == nil:
	case r.isRestored():
		return string(alreadyRestored), nil
	case r.should(whetherLoseData) && ctx.Err() == nil:
		result = "continuing because of --force: " + err.Error()
	default:
		return "", fmt.Errorf("%w\nTo finish without that data, run the command again with --force", err)
	}
	if r.peers.self != coordinator {
		if err := r.leaveMarker(ctx); err != nil {
			result += fmt.Sprintf("; run this command on %s before you change a service, because it will write them again (%v)",
				r.peers.members[coordinator], err)
		}
	}
	if r.Firewall && len(r.peers.members) > 1 {
		r.leaveCompletionMarker(ctx)
	}
	if names := mixedServices(before, after); len(names) > 0 {
		result += "; Java takes these services for persistent, and rejects their ephemeral instances: " + someOf(names)
	}
	_ = files.WriteAtomic(path(r.Home, restoredFile), nil, 0o600) // without it, a rerun writes them again
	r.peers.announce(ctx, func(own *vote, _ []vote) {
		own.Stance = finished
		own.Complete = checked
		own.HoldsCopies = r.copies != nil
	})
	return result, nil
}

// untilRestoredElsewhere ends the writes of a coordinator that was rerun while another machine took its place.
func (r *rollback) untilRestoredElsewhere(parent context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(parent)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer cancel()
		_ = r.peers.changed.WaitUntil(ctx, func() bool { return r.isRestored() }) // or until stop
	})
	return ctx, func() {
		cancel()
		watcher.Wait()
	}
}

// awaitTurn waits for the machines with lower addresses, and returns why this one need not give Java
// the services, or "".
func (r *rollback) awaitTurn(ctx context.Context) (skipped string, err error) {
	served := func() bool { return r.findMember(ctx, r.servesClients) != "" }
	if r.situation().probedFor(whoRestores, javaServesClients, served).answer(whoRestores) == restoredEarlier {
		return string(restoredEarlier), nil
	}
	if r.should(whetherMayBeLate) {
		marked, err := r.findMarker(ctx)
		r.found.known.set(markerFound, marked)
		if err != nil && !r.isRestored() {
			return "", err
		}
	}
	var next answer
	err = r.peers.changed.WaitUntil(ctx, func() bool {
		next = r.situation().answer(whoRestores)
		return next != awaitEarlier
	})
	switch next {
	case alreadyRestored:
		skipped = string(alreadyRestored)
	case leaveToCoordinator:
		skipped = fmt.Sprintf("left to %s: unless another command has succeeded, run it again there", r.peers.members[coordinator])
	}
	return skipped, err
}

func (r *rollback) archive(context.Context) (string, error) {
	if err := r.plan.record(r.Home, archiving); err != nil {
		return "", err
	}
	dir, err := r.Env.ArchiveData(r.Config.DataDir())
	return "in " + dir, err
}
