package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"nactor/internal/migrate/distro/handover"
	"nactor/internal/migrate/javahome"
	"nactor/internal/settings"
)

// ErrNotRunning means that no Java node is running in a home.
var ErrNotRunning = errors.New("no Java node is running in this home")

// Stop prepares the other Java nodes, and stops the Java node of a home. It is for operators who
// start Nactor themselves. If the others cannot be prepared, it warns and stops the node anyway,
// unless that would lose configs or users.
func Stop(ctx context.Context, o Options) (err error) {
	r := replacement{localNode: newLocalNode(o)}
	if r.home, err = settings.FindHome(r.home); err != nil {
		return &UsageError{err}
	}
	if r.javaProc, err = javahome.Find(r.home); err != nil || r.javaProc == nil {
		return cmp.Or(err, ErrNotRunning)
	}
	pid := r.javaProc.PID
	if err := syscall.Kill(pid, 0); err != nil {
		return &UsageError{fmt.Errorf("cannot signal the Java node, process %d: run this as user %s: %w", pid, userName(r.javaProc.UID), err)}
	}
	fmt.Fprintf(r.out, "The nacosServer(%d) is running...\n", pid)
	if unit := r.javaProc.Unit; unit != "" {
		fmt.Fprintf(r.out, "systemd manages it, and may restart it: see systemctl status %s\n", unit)
	}
	if !r.javaProc.Command.Standalone() {
		err := r.stopPrepared(ctx)
		interrupted, wouldLoseData := ctx.Err() != nil, !r.javaStopped && r.holdsLastCopy()
		if err != nil && (interrupted || wouldLoseData) {
			r.cleanUp(context.WithoutCancel(ctx))
			return fmt.Errorf("%w\nTo stop the Java node regardless: kill %d", err, pid)
		}
		if err != nil {
			fmt.Fprintf(r.out, "Warning: the other nodes may drop instances for some seconds: %v\n", err)
			defer r.resumeOthers(context.WithoutCancel(ctx))
		}
	}
	if r.javaStopped {
		err = r.awaitJavaExit(ctx)
	} else {
		err = r.signalJava(ctx, syscall.SIGTERM)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(r.out, "nacosServer(%d) has stopped\n", pid)
	return nil
}

// holdsLastCopy reports whether this is the last Java node with embedded storage in a mixed cluster.
func (r *replacement) holdsLastCopy() bool {
	return r.javaProc.Command.Embedded() && len(r.others().Nodes) == 0 && len(r.otherNactorNodes()) > 0
}

// stopPrepared runs the steps of a replacement that do not involve the new server.
func (r *replacement) stopPrepared(ctx context.Context) error {
	if err := r.loadSettings(); err != nil {
		return err
	}
	return runSteps(ctx, r.out, []step{
		{"check the cluster", func(ctx context.Context) (string, error) {
			err := errors.Join(r.survey(ctx), javahome.ResetMetadataImported(r.home))
			if err == nil && r.javaProc.UID == os.Geteuid() { // a rollback runs as the owner of this file
				err = r.javaProc.Command.Save(r.home)
			}
			if err != nil {
				return "", err
			}
			java := handover.JavaNodes(r.members)
			if !slices.Contains(java, r.self) {
				return "", fmt.Errorf("no Java node responds as %s: check nacos.inetutils.ip-address", r.self)
			}
			return fmt.Sprintf("%d Java nodes respond", len(java)), nil
		}},
		{"repair persistent services", r.repair},
		{"hand over the raft groups", r.prepareRaft},
		{"copy configs and users", r.copyEmbedded},
		{"stop Java", func(ctx context.Context) (string, error) {
			moved, err := r.handOver(ctx, func() {})
			return fmt.Sprintf("%d services changed owners", moved), err
		}},
		{"wait for heartbeats", r.awaitHeartbeats},
	})
}
