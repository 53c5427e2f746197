package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"nactor/internal/events"
	"nactor/internal/migrate/compat"
	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/settings"
)

// replacement is one run of nactor upgrade replace.
type replacement struct {
	command
	java       *nacosclient.Client
	version    string
	tokens     copies.JavaTokens
	store      stagedStore
	unstage    func() // nil until the binary is in the home
	fence      fence
	witness    witness
	shortLived shortLived
	breach     error     // why the fence did not hold until Java was killed
	pausedAt   time.Time // when the fence was raised
	killedAt   time.Time
}

// Replace replaces the Java node of a home with Nactor, together with all other members.
func Replace(ctx context.Context, o Options) error {
	java := o.JavaProc
	if java != nil {
		if err := checkMethod(ctx, o.Machine); err != nil {
			return err
		}
		if err := o.CheckJavaSettings(o.Force); err != nil {
			return err
		}
	}
	r := &replacement{shortLived: shortLived{}}
	unlock, err := r.open(ctx, o)
	if err != nil {
		return err
	}
	defer unlock()
	if r.Config.Storage == settings.External { // otherwise the first step names another method
		if err := r.CheckLaunchers(machine.Nactor); err != nil {
			return err
		}
	}
	r.java = r.clientBehindFence()
	defer r.java.Close()
	defer r.witness.reading.Wait()
	defer r.fence.lift()
	r.store = stagedStore{storage: r.Storage, home: r.Home, clustered: r.clustered()}
	defer r.store.close()
	do, err := r.resume(ctx, replaceVerb)
	if do == stepBack {
		err = r.stepBack()
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(r.Out, "Replacing Nacos at %s, in %s. All of %v switch together, with a pause of a few seconds.\n", r.Config.Self(), r.Home, r.members())
	if !r.Firewall && r.hasServices() {
		fmt.Fprintf(r.Out, "With --firewall=false, %s.\n", lossOfReplace)
	}
	err = r.run(ctx, direction{
		verb: replaceVerb, runsTarget: r.runsNactor, staged: copyStaged, undo: r.undo,
		stage: func(b *batch) error { return r.stageBatch(ctx, b) },
		before: []progress.Step{
			{Name: "check this machine", Run: r.check},
			{Name: "copy the binary and the configs", Run: r.prepare},
			{Name: "wait for all machines", Run: r.awaitVotes},
			{Name: "copy the services", Run: r.copy},
		},
		after: []progress.Step{
			{Name: "stop Java", Run: r.stopJava},
			{Name: "start Nactor", Run: r.startNactor},
		},
	}, do)
	if err != nil {
		return err
	}
	pause := time.Since(cmp.Or(r.pausedAt, r.killedAt))
	nextBoot, err := r.Confirm(r.Decided, machine.Nactor)
	if r.breach != nil {
		err = errors.Join(err, fmt.Errorf("this node runs Nactor, but clients could reach Java after the last copy: repeat the changes named above\n%w", r.breach))
	}
	if err == nil {
		fmt.Fprintf(r.Out, "\nDone. Check all nodes: nactor doctor --server %s\n%s\n", r.Config.Self(), nextBoot)
	}
	r.printSummary(pause)
	return err
}

// stepBack undoes a stopJava that Java has survived. A reboot would otherwise start Nactor without the copy.
func (r *replacement) stepBack() error {
	if err := machine.Deactivate(r.Home); err != nil {
		return err
	}
	return r.plan.record(r.Home, javaSurvived)
}

func (r *replacement) check(ctx context.Context) (string, error) {
	if err := machine.RunChecks(ctx, r.checks()); err != nil {
		return "", err
	}
	findings := needingForce(r.findUnsupported(ctx))
	if len(findings) > 0 && ctx.Err() == nil {
		fmt.Fprintln(r.Out)
		_ = r.Env.PrintFindings(r.Out, findings) // the command survives a closed output
		if !r.Force {
			return "", errors.New("this Nacos uses features that Nactor lacks: fix them as shown after the arrows, " +
				"add --force to do without, or " + bridgeAdvice)
		}
	}
	return "Nacos " + r.version, context.Cause(ctx)
}

// findUnsupported leaves the cluster's data to the coordinator, because that takes a request for each service.
func (r *replacement) findUnsupported(ctx context.Context) []compat.Finding {
	if r.peers.self == coordinator {
		return r.Unsupported(ctx, r.localClient(), r.Config.Raw)
	}
	return compat.Home(r.Config.Raw)
}

// prepare does the slow work. The home still starts Java afterwards.
func (r *replacement) prepare(ctx context.Context) (string, error) {
	unstage, err := machine.Stage(r.Home, r.Scripts)
	r.unstage, r.witness.source = unstage, r.localSource()
	if err != nil {
		return "", err
	}
	// An earlier copy would go on serving configs that were deleted in bulk since.
	if err := errors.Join(r.JavaCommand().Save(r.Home), r.Storage.RemoveDatabaseCopy(r.Config)); err != nil {
		return "", err
	}
	return "Java serves undisturbed", r.Storage.CopyDatabase(ctx, r.Config)
}

func (r *replacement) undo() error {
	if r.unstage == nil {
		return nil
	}
	if !r.plan.Phase.awaits(replaceWithdrawn) { // a return needs the files of the earlier cutover
		return nil
	}
	err := machine.Uninstall(r.Home) // after an earlier run that failed to stop Java
	r.unstage()
	return errors.Join(err, r.store.close(), r.plan.record(r.Home, replaceWithdrawn), r.Storage.RemoveDatabaseCopy(r.Config))
}

func (r *replacement) copy(ctx context.Context) (string, error) {
	defer r.extendFenceAtDecision(ctx)()
	return "from " + r.peers.members[coordinator].String(), r.agree(ctx, func(ctx context.Context) error {
		var p plan
		p.StoreID, p.Voters = r.Storage.NewCluster(r.peers.members)
		p.Origin.JavaTokens = r.tokens
		if r.tokens.OldTokenKey {
			p.OldKeyDigest = keyDigest(r.Config.Access.JavaSecret)
		}
		if !r.hasServices() {
			p.Began = time.Now()
			p.Origin.At = p.Began
			return r.peers.stageOnAll(ctx, &batch{Plan: p})
		}
		from := r.localSource()
		from.others, from.registered = map[settings.Peer]*nacosclient.SyncAPI{}, r.readRegistered
		for _, member := range r.peers.members[1:] {
			client := r.clientOf(member)
			defer client.Close()
			from.others[member] = client.SyncAPI(r.version)
		}
		return from.copy(ctx, p, r.peers.stageOnAll)
	})
}

func (r *replacement) localSource() source {
	return source{
		java: r.java.SyncAPI(r.version), fenced: r.fences(), switches: r.readSwitches,
		settingsChanged: func() time.Time { return settingsChanged(r.Home) },
	}
}

func (r *replacement) readSwitches(ctx context.Context) (*naming.Switches, error) {
	if nacosclient.MayHideSwitches(r.version) {
		return javahome.ReadSwitches(r.Home)
	}
	return r.java.SyncAPI(r.version).Switches(ctx)
}

func (r *replacement) readRegistered(ctx context.Context, services []service) copies.Registered {
	registered, err := readRegistered(ctx, r.java, services)
	if err != nil {
		fmt.Fprintf(r.Out, "(a change that an application makes in the pause will count as an operator's: %v) ", err)
	}
	return registered
}

func (r *replacement) stageBatch(ctx context.Context, b *batch) error {
	if r.JavaPID() != r.JavaProc.PID {
		return errors.New("its Java node has stopped since the check: start it, and wait until it is ready")
	}
	r.plan = b.Plan
	if err := r.store.apply(ctx, b, r.peers.self); err != nil {
		return err
	}
	if r.fences() && r.peers.self != coordinator {
		if err := r.witness.observe(ctx, b); err != nil {
			return err
		}
	}
	return r.updateFence(ctx, b)
}

// stopJava first makes the home start Nactor, in case systemd restarts it or the machine reboots. It
// kills Java, because a graceful stop would push lists without the clients that it has disconnected.
func (r *replacement) stopJava(context.Context) (string, error) {
	defer r.fence.lift()
	r.closePeers() // the server needs the port
	if err := r.store.close(); err != nil {
		return "", err
	}
	if err := r.CarryStartupOptions(); err != nil {
		return "", err
	}
	if err := r.CarrySettings(); err != nil {
		return "", err
	}
	if err := r.plan.record(r.Home, stoppingJava); err != nil {
		return "", err
	}
	installed, err := machine.Activate(r.Home, r.Scripts)
	if pid := r.JavaPID(); err == nil && pid != 0 {
		err = r.killJava(pid)
	}
	return "installed " + installed, err
}

func (r *replacement) startNactor(ctx context.Context) (string, error) {
	if err := r.StartServer(machine.Nactor, r.ServerCommand()); err != nil {
		return "", err
	}
	if err := machine.OpenPorts(r.Home); err != nil { // of a return in which Java did not start
		return "", err
	}
	err := r.AwaitNactor(ctx, 50*time.Millisecond, r.CheckReady)
	return fmt.Sprintf("process %d is ready", r.NactorPID()), err
}

func (r *replacement) printSummary(pause time.Duration) {
	wasOpen := !r.Firewall || r.breach != nil
	if !r.killedAt.IsZero() {
		fmt.Fprintf(r.Out, "The pause was %.1f s.\n", pause.Seconds())
	}
	if !r.killedAt.IsZero() && wasOpen && r.hasServices() {
		clock := func(t time.Time) string { return t.Local().Format(time.TimeOnly) }
		fmt.Fprintf(r.Out, "Repeat any change of persistent instances, offline states, weights, metadata, service settings or switches from %s to %s.\n",
			clock(r.plan.Origin.At.Add(-listLag)), clock(r.killedAt.Add(time.Second)))
	}
	if r.hasServices() {
		fmt.Fprintf(r.Out, "Values that operators have set are kept as inferred overrides. In a minute, list them:\n"+
			"  nactor events --kind %s --server %s\n", events.OverrideInferred, r.Config.Self())
	}
	if r.plan.Origin.OldTokenKey {
		fmt.Fprintf(r.Out, "Tokens of Java's key are accepted until %s. Applications get new ones by themselves.\n",
			r.plan.Origin.At.Add(r.Config.Access.TokenTTL).Local().Format(time.DateTime))
	}
}
