package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/distro/handover"
	"nactor/internal/migrate/javahome"
	api "nactor/internal/nacosclient"
)

// Rollback starts the Java node of a home again, in place of the Nactor that replaced it. If stop
// is not empty, it is the shell command that stops Nactor.
func Rollback(ctx context.Context, o Options, stop string) error {
	r := rollback{place: newPlace(o), stopUnit: stop}
	return r.run(ctx)
}

// rollback is one run of nactor upgrade return.
type rollback struct {
	place
	stopUnit string   // command that has systemd stop the node of ours
	others   []string // Java nodes at the other addresses that have everything
	ours     []string // nodes of ours there
	away     []string // listed nodes that do not answer
	begun    bool     // the place is no longer Nactor's
	open     bool     // the Java node has an administrator whose password everybody knows
	leads    bool     // the Java node leads, since an earlier run: what it has is newer than what ours have
	answers  bool     // the Java node answers clients
	pid      int      // the process of the Java node; 0: not started yet
}

func (r *rollback) run(ctx context.Context) error {
	if err := r.prepare(); err != nil {
		return err
	}
	if r.running != nil && !javahome.IsReturning(r.home) {
		return r.undo(ctx)
	}
	if pid, _, err := r.env.ServedBy(r.cfg.DataDir()); err == nil && pid != 0 && r.stopUnit == "" {
		if unit := javahome.Unit(pid); unit != "" {
			return &UsageError{fmt.Errorf("systemd looks after Nactor here and would start it again: add --stop 'systemctl stop %s'", unit)}
		}
	}
	fmt.Fprintf(r.out, "Giving the place of %s, in %s, back to Java\n", r.self, r.home)
	err := runSteps(ctx, r.out, []step{
		{"look at the other nodes", r.look},
		{"stop Nactor", r.stop},
		{"start Java, which takes a minute or two", r.attended(r.startJava)},
		{"copy configurations and users", r.attended(r.restoreKept)},
		{"hand over services", r.attended(r.handOver)},
		{"wait until it lists everything", r.attended(r.compare)},
		{"wait for heartbeats", r.attended(r.awaitBeats)},
	})
	if err == nil {
		err = javahome.Returned(r.home)
	}
	if err != nil {
		r.giveUp(ctx)
		if !r.begun {
			fmt.Fprintln(r.out, "\nNothing was changed.")
			return err
		}
		fmt.Fprintf(r.out, "\nThe other nodes serve. To go on, run the same command again. To have Nactor here instead: nactor upgrade replace --home %s\n", r.home)
		return err
	}
	if len(r.ours) > 0 {
		fmt.Fprintf(r.out, "\nDone. Nodes of Nactor that are left: %s. Run this on their machines too, or upgrade again.\n", strings.Join(r.ours, ", "))
	} else {
		fmt.Fprintln(r.out, "\nDone. All nodes are Java's.")
	}
	return nil
}

// giveUp leaves a cluster behind that serves. The next run starts the Java node again if it does not answer clients
// yet: other Java nodes would send it what they are asked.
func (r *rollback) giveUp(ctx context.Context) {
	ctx = context.WithoutCancel(ctx)
	r.forgetDead()
	if java, _ := javahome.Find(r.home); java == nil {
		r.answers, r.leads = false, false
	} else {
		fmt.Fprintln(r.out, "\nCleaning up. This may take a minute; do not interrupt it.")
		if !r.answers && (len(r.others) > 0 || r.open) {
			if err := r.abandon(ctx, java.PID); err != nil { // all stay paused: the new node takes part, and has not heard of all
				fmt.Fprintln(r.out, err)
				return
			}
		}
		if _, err := awaitBeats(ctx, r.serving()); err != nil { // the heartbeats of some went to another node
			fmt.Fprintln(r.out, err)
		}
	}
	if err := resume(ctx, r.serving()); err != nil {
		fmt.Fprintln(r.out, err)
	}
}

// undo goes back from a replacement that has not come to the stop of the Java node.
func (r *rollback) undo(ctx context.Context) error {
	r.stopUnit = "" // it would stop the Java node
	fmt.Fprintf(r.out, "The Java node %s still runs: everything stays with it\n", r.self)
	return runSteps(ctx, r.out, []step{
		{"stop the server that waits", r.stopOurs},
		{"join the raft groups again", func(ctx context.Context) (string, error) {
			if err := r.survey(ctx); err != nil {
				return "", err
			}
			ctx, cancel := context.WithTimeout(ctx, raftTime)
			defer cancel()
			return "it is in all", r.nodes().JoinRaft(ctx, r.self)
		}},
		{"have it answer clients", func(ctx context.Context) (string, error) {
			return "it does", r.nodes().Resume(ctx)
		}},
		{"put Java's scripts back", func(context.Context) (string, error) {
			return "bin", javahome.Uninstall(r.home)
		}},
	})
}

// stop ends the node of ours for good: the others no longer count on it, and its data goes aside.
func (r *rollback) stop(ctx context.Context) (string, error) {
	r.begun = true
	if r.running != nil {
		return "it has stopped", nil
	}
	if len(r.ours) == 1 && r.env.IsMember(r.cfg.DataDir()) {
		// The last other node of ours would have no majority of two, and nobody could join it any more. So this one
		// is removed while it lives. Whether it hears that or is told to stop, it ends.
		pid, _, err := r.env.ServedBy(r.cfg.DataDir())
		if err != nil {
			return "", err
		}
		at := r.address()
		if pid == 0 { // an earlier run may have done it
			at = r.ours[0]
		}
		err = r.leave(ctx, at)
		if _, ended := errors.AsType[*api.NoAnswer](err); err != nil && (pid == 0 || !ended) {
			return "", fmt.Errorf("this node cannot be removed from the cluster; if it does not run, start Nactor here again, and repeat the command: %w", err)
		}
	}
	text, err := r.stopOurs(ctx)
	if err != nil {
		return "", err
	}
	if len(r.ours) > 1 {
		if err := r.leave(ctx, r.ours[0]); err != nil {
			return "", err
		}
	}
	wait, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	return text, poll(wait, 50*time.Millisecond, func() error { // the last moment of a process that ends by itself
		_, err := r.env.ArchiveData(r.cfg.DataDir())
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// leave has a node remove ours for good. One that has never joined the others is no member.
func (r *rollback) leave(ctx context.Context, at string) error {
	wait, cancel := context.WithTimeout(ctx, 2*stopTimeout)
	defer cancel()
	via := r.askOurs(at)
	var err error
	late := poll(wait, time.Second, func() error {
		var retry bool
		if retry, err = r.env.RemoveMember(wait, via.Client, r.self); retry {
			return err // it has just ended: the others do not know yet
		}
		return nil
	})
	return via.explain(cmp.Or(late, err))
}

// stopOurs asks the server of ours to end and waits for it.
func (r *rollback) stopOurs(ctx context.Context) (string, error) {
	if r.stopUnit != "" { // also when none runs: systemd may be about to start it again
		if err := runCommand(ctx, r.stopUnit); err != nil {
			return "", err
		}
	}
	pid, _, err := r.env.ServedBy(r.cfg.DataDir())
	if err != nil || pid == 0 {
		return "none runs", err
	}
	return fmt.Sprintf("process %d", pid), r.stopServer(ctx, pid)
}

func (r *rollback) otherNodes() *handover.Cluster {
	return &handover.Cluster{Client: r.client, Nodes: r.others}
}

// allNodes returns all Java nodes, with the one that comes back.
func (r *rollback) allNodes() *handover.Cluster {
	return &handover.Cluster{Client: r.client, Nodes: append(slices.Clone(r.others), r.self)}
}

// serving returns the Java nodes that clients use.
func (r *rollback) serving() *handover.Cluster {
	if r.answers || r.leads {
		return r.allNodes()
	}
	return r.otherNodes()
}
