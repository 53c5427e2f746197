package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/progress"
	"nactor/internal/settings"
)

// ErrNotRunning means that no Java node is running in a home.
var ErrNotRunning = errors.New("no Java node is running in this home")

// Stop prepares the other Java nodes, and stops the Java node of a home. It is for operators who
// start Nactor themselves. It refuses unless the other nodes are verified to have the node's data.
func Stop(ctx context.Context, o machine.Options) error {
	r := replacement{localNode: newLocalNode(o)}
	if err := r.findJavaToStop(); err != nil {
		switch {
		case !errors.Is(err, ErrNotRunning):
		case javahome.RestartAnnounced(r.Home): // the restart command may start the server only after a successful stop
			return nil
		case javahome.InStop(r.Home):
			if err := r.finishStop(ctx); err != nil {
				return fmt.Errorf("the Java node has stopped, but the others may still be paused: %w", err)
			}
		}
		return err
	}
	r.ThawJava()
	pid := r.JavaProc.PID
	fmt.Fprintf(r.Out, "The nacosServer(%d) is running...\n", pid)
	settingsErr := r.ResolveSettings()
	r.FindLaunchers(machine.Nactor)
	if owner := r.Owner(); owner != nil {
		fmt.Fprintf(r.Out, "%s manages it, and may restart it: see %s\n", owner.Manager, owner.Name)
	}

	versionErr := r.checkVersion(ctx)
	if versionErr != nil && !r.Force && !isExecStop() {
		return fmt.Errorf("%w. The node was not stopped; to stop it anyway, add --force", versionErr)
	}
	if err := r.carryBeforeStop(settingsErr); err != nil {
		return err
	}
	if versionErr == nil && !r.JavaProc.Command.Standalone() {
		if err := r.stopPrepared(ctx); err != nil {
			switch {
			case ctx.Err() != nil || r.javaStopped:
				r.cleanUp(context.WithoutCancel(ctx))
				return err
			case errors.Is(err, errSoleMember):
			case !r.Force:
				r.cleanUp(context.WithoutCancel(ctx))
				return cannotVerify(err)
			default:
				fmt.Fprintf(r.Out, "Warning: stopping because of --force; data may be lost: %v\n", err)
			}
			defer r.resumeOthers(context.WithoutCancel(ctx))
		}
	}

	if err := r.ensureJavaExits(ctx); err != nil {
		return err
	}
	fmt.Fprintf(r.Out, "nacosServer(%d) has stopped\n", pid)
	return nil
}

// carryBeforeStop gives Java's settings to the server that the operator will start, unless they could
// not be resolved.
func (r *replacement) carryBeforeStop(resolveErr error) error {
	stopsAnyway := r.Force || isExecStop()
	err := cmp.Or(resolveErr, r.CheckJavaSettings(stopsAnyway))
	if err == nil {
		r.warn(r.CarryStartupOptions()) // the operator can pass them
		err = r.CarrySettings()
	}
	if err != nil && stopsAnyway {
		fmt.Fprintln(r.Out, "Warning:", err)
		return nil
	}
	return err
}

// isExecStop reports whether systemd runs this command, and will stop the node even if it fails.
// Before version 232, as in CentOS 7, it sets only MAINPID.
func isExecStop() bool { return os.Getenv("SERVICE_RESULT")+os.Getenv("MAINPID") != "" }

// findJavaToStop finds the home and its Java process, and checks that this user may signal it.
func (r *replacement) findJavaToStop() (err error) {
	r.Home, err = settings.FindHome(r.Home)
	if err != nil {
		return &machine.UsageError{Err: err}
	}
	r.JavaProc, err = r.Env.FindJava(r.Home)
	if err != nil {
		return err
	}
	if r.JavaProc == nil {
		return ErrNotRunning
	}
	if err := r.Env.Signal(r.JavaProc.PID, 0); err != nil {
		return machine.Usagef("cannot signal the Java node, process %d: run this as user %s: %w",
			r.JavaProc.PID, machine.UserName(r.JavaProc.UID), err)
	}
	return nil
}

// ensureJavaExits terminates the Java node, or only waits if retireJava has already stopped it.
func (r *replacement) ensureJavaExits(ctx context.Context) error {
	if r.javaStopped {
		return r.AwaitJavaExit(ctx)
	}
	return r.SignalJava(ctx, syscall.SIGTERM)
}

// errSoleMember means that the cluster has no other member that could get the services.
var errSoleMember = errors.New("the cluster has no other member")

// stopPrepared runs the steps of a replacement that do not involve the new server.
func (r *replacement) stopPrepared(ctx context.Context) error {
	if err := r.LoadSettings(); err != nil {
		return err
	}
	r.releaseConfigs(ctx)
	return progress.RunSteps(ctx, r.Out, []progress.Step{
		{Name: "check the cluster", Run: r.checkBeforeStop},
		{Name: "compare the Java nodes", Run: r.repair},
		{Name: "check the raft groups", Run: r.prepareRaft},
		{Name: "copy services, configs and users", Run: r.copyAhead},
		{Name: "stop Java", Run: func(ctx context.Context) (string, error) {
			r.warn(javahome.BeginStop(r.Home))
			return r.retireJava(ctx)
		}},
		{Name: "wait for heartbeats", Run: func(ctx context.Context) (string, error) {
			result, err := r.awaitHeartbeats(ctx)
			if err == nil {
				r.warn(javahome.EndStop(r.Home))
			}
			return result, err
		}},
	})
}

// finishStop resumes the Java nodes that an earlier run may have left rejecting writes.
func (r *replacement) finishStop(ctx context.Context) error {
	if err := r.LoadSettings(); err != nil {
		return err
	}
	if err := r.survey(ctx); err != nil {
		return err
	}
	allowHeartbeats(ctx, r.others())
	if err := resume(ctx, r.others()); err != nil {
		return err
	}
	return javahome.EndStop(r.Home)
}

// checkBeforeStop surveys the cluster, and checks that this node is one of the Java nodes that respond.
func (r *replacement) checkBeforeStop(ctx context.Context) (string, error) {
	surveyErr := r.survey(ctx)
	resetErr := javahome.ResetMetadataImported(r.Home)
	if err := errors.Join(surveyErr, resetErr); err != nil {
		return "", err
	}
	java := javanodes.JavaNodes(r.members)
	if !slices.Contains(java, r.Self) {
		return "", fmt.Errorf("no Java node responds as %s: check nacos.inetutils.ip-address", r.Self)
	}
	switch {
	case len(r.members) == 1:
		return "", errSoleMember
	case len(java) == 1 && len(r.otherNactorNodes()) == 0:
		return "", errors.New("no other member responds and is ready")
	}
	return fmt.Sprintf("%d Java nodes respond", len(java)), nil
}
