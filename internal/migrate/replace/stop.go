package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"nactor/internal/migrate/handover"
	"nactor/internal/migrate/javahome"
	"nactor/internal/progress"
	"nactor/internal/settings"
)

// ErrNotRunning means that no Java node is running in a home.
var ErrNotRunning = errors.New("no Java node is running in this home")

// Stop prepares the other Java nodes, and stops the Java node of a home. It is for operators who
// start Nactor themselves. It refuses unless the other nodes are verified to have the node's data.
func Stop(ctx context.Context, o Options) error {
	r := replacement{localNode: newLocalNode(o)}
	if err := r.findJavaToStop(); err != nil {
		if errors.Is(err, ErrNotRunning) && javahome.InStop(r.home) {
			if err := r.finishStop(ctx); err != nil {
				return fmt.Errorf("the Java node has stopped, but the others may still be paused: %w", err)
			}
		}
		return err
	}
	r.thawJava()
	pid := r.javaProc.PID
	fmt.Fprintf(r.out, "The nacosServer(%d) is running...\n", pid)
	if unit := r.javaProc.Unit; unit != "" {
		fmt.Fprintf(r.out, "systemd manages it, and may restart it: see systemctl status %s\n", unit)
	}

	settingsErr := r.resolveSettings()
	versionErr := r.checkVersion(ctx)
	if versionErr != nil && !r.force && !isExecStop() {
		return fmt.Errorf("%w. The node was not stopped; to stop it anyway, add --force", versionErr)
	}
	canHandOver := versionErr == nil && !r.javaProc.Command.Standalone()
	if r.stoppedByReplace(ctx) {
		if err := r.stopJava(ctx); err != nil {
			return err
		}
	} else if err := r.carryBeforeStop(settingsErr); err != nil {
		return err
	} else if canHandOver {
		if err := r.stopPrepared(ctx); err != nil {
			switch {
			case ctx.Err() != nil || r.javaStopped:
				r.cleanUp(context.WithoutCancel(ctx))
				return err
			case errors.Is(err, errSoleMember):
			case !r.force:
				r.cleanUp(context.WithoutCancel(ctx))
				return cannotVerify(err)
			default:
				fmt.Fprintf(r.out, "Warning: stopping because of --force; data may be lost: %v\n", err)
			}
			defer r.resumeOthers(context.WithoutCancel(ctx))
		}
	}

	if err := r.ensureJavaExits(ctx); err != nil {
		return err
	}
	fmt.Fprintf(r.out, "nacosServer(%d) has stopped\n", pid)
	return nil
}

// carryBeforeStop gives Java's settings to the server that the operator will start, unless they could
// not be resolved.
func (r *replacement) carryBeforeStop(resolveErr error) error {
	stopsAnyway := r.force || isExecStop()
	err := cmp.Or(resolveErr, r.checkJavaSettings(stopsAnyway))
	if err == nil {
		err = r.carrySettings()
	}
	if err != nil && stopsAnyway {
		fmt.Fprintln(r.out, "Warning:", err)
		return nil
	}
	return err
}

// isExecStop reports whether systemd runs this command, and will stop the node even if it fails.
func isExecStop() bool { return os.Getenv("SERVICE_RESULT") != "" }

// findJavaToStop finds the home and its Java process, and checks that this user may signal it.
func (r *replacement) findJavaToStop() (err error) {
	if r.home, err = settings.FindHome(r.home); err != nil {
		return &UsageError{err}
	}
	if r.javaProc, err = r.env.FindJava(r.home); err != nil {
		return err
	}
	if r.javaProc == nil {
		return ErrNotRunning
	}
	if err := r.env.Signal(r.javaProc.PID, 0); err != nil {
		return &UsageError{fmt.Errorf("cannot signal the Java node, process %d: run this as user %s: %w",
			r.javaProc.PID, userName(r.javaProc.UID), err)}
	}
	return nil
}

// stoppedByReplace reports whether this is systemd's ExecStop within nactor upgrade replace --restart.
// That has prepared the stop, and relies on the node accepting no more writes.
func (r *replacement) stoppedByReplace(ctx context.Context) bool {
	if !isExecStop() || r.loadSettings() != nil {
		return false
	}
	s, err := r.java().Switches(ctx)
	return err == nil && r.client.RejectsWrites(s)
}

// ensureJavaExits terminates the Java node, or only waits if the handover has already stopped it.
func (r *replacement) ensureJavaExits(ctx context.Context) error {
	if r.javaStopped {
		return r.awaitJavaExit(ctx)
	}
	return r.signalJava(ctx, syscall.SIGTERM)
}

// errSoleMember means that the cluster has no other member to hand over to.
var errSoleMember = errors.New("the cluster has no other member")

// stopPrepared runs the steps of a replacement that do not involve the new server.
func (r *replacement) stopPrepared(ctx context.Context) error {
	if err := r.loadSettings(); err != nil {
		return err
	}
	r.releaseConfigs(ctx)
	return progress.RunSteps(ctx, r.out, []progress.Step{
		{Name: "check the cluster", Run: r.checkBeforeStop},
		{Name: "compare the Java nodes", Run: r.repair},
		{Name: "check the raft groups", Run: r.prepareRaft},
		{Name: "copy services, configs and users", Run: r.copyAhead},
		{Name: "stop Java", Run: func(ctx context.Context) (string, error) {
			r.warn(javahome.BeginStop(r.home))
			return r.handOver(ctx)
		}},
		{Name: "wait for heartbeats", Run: func(ctx context.Context) (string, error) {
			result, err := r.awaitHeartbeats(ctx)
			if err == nil {
				r.warn(javahome.EndStop(r.home))
			}
			return result, err
		}},
	})
}

// finishStop resumes the Java nodes that an earlier run may have left rejecting writes.
func (r *replacement) finishStop(ctx context.Context) error {
	if err := r.loadSettings(); err != nil {
		return err
	}
	if err := r.survey(ctx); err != nil {
		return err
	}
	if err := resume(ctx, r.others()); err != nil {
		return err
	}
	return javahome.EndStop(r.home)
}

// checkBeforeStop surveys the cluster, and checks that this node is one of the Java nodes that respond.
func (r *replacement) checkBeforeStop(ctx context.Context) (string, error) {
	surveyErr := r.survey(ctx)
	resetErr := javahome.ResetMetadataImported(r.home)
	if err := errors.Join(surveyErr, resetErr); err != nil {
		return "", err
	}
	java := handover.JavaNodes(r.members)
	if !slices.Contains(java, r.self) {
		return "", fmt.Errorf("no Java node responds as %s: check nacos.inetutils.ip-address", r.self)
	}
	switch {
	case len(r.members) == 1:
		return "", errSoleMember
	case len(java) == 1 && len(r.otherNactorNodes()) == 0:
		return "", errors.New("no other member responds and is ready")
	}
	return fmt.Sprintf("%d Java nodes respond", len(java)), nil
}
