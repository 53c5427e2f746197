package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/distro/handover"
	"nactor/internal/migrate/javahome"
	"nactor/internal/settings"
)

// Replace replaces the Java node of a home by Nactor. If restart is not empty, it is the shell
// command that stops Java and starts what is in the home. With skipCopy, Replace goes on although
// the configs and users of the last Java node cannot be copied.
func Replace(ctx context.Context, o Options, restart string, skipCopy bool) error {
	r := replacement{place: newPlace(o), restart: restart, skipCopy: skipCopy}
	return r.run(ctx)
}

// replacement is one run of nactor upgrade replace.
type replacement struct {
	place
	restart  string
	skipCopy bool
	copied   string // revision of the configurations that the cluster of ours has, too
	left     bool   // the Java node may have left the raft groups
	stopped  bool   // the Java node has ended, or is about to

	ended  <-chan error // how the new server has ended, if this run has started it
	failed error        // the same, once it was read
}

func (r *replacement) run(ctx context.Context) (err error) {
	if err := r.prepare(); err != nil {
		return err
	}
	if r.running != nil && javahome.IsReturning(r.home) {
		if err := r.endReturn(ctx); err != nil {
			return fmt.Errorf("end the interrupted nactor upgrade return: %w", err)
		}
	}
	if r.running == nil {
		return r.goOn(ctx)
	}
	if r.running.Unit != "" && r.restart == "" {
		return &UsageError{fmt.Errorf("systemd looks after the Java node and would start it again: add --restart 'systemctl restart %s'", r.running.Unit)}
	}
	if r.running.Command.Standalone() {
		return &UsageError{errors.New("the Java node runs standalone, so nobody would serve meanwhile: start Nactor beside it and a bridge to it, and move the applications one by one: docs/moving-in.md")}
	}
	fmt.Fprintf(r.out, "Replacing the Java node %s, process %d, in %s\n", r.self, r.running.PID, r.home)
	err = runSteps(ctx, r.out, []step{
		{"check the cluster", r.check},
		{"put the program in place", r.install},
		{"repair persistent services", r.repair},
		{"start the new server", r.start},
		{"leave the raft groups", r.leaveRaft},
		{"copy configurations and users", r.takeKept},
		{"take over", r.takeOver},
		{"wait until all is there", r.await},
		{"wait for heartbeats", r.awaitBeats},
	})
	if err != nil {
		r.giveUp(context.WithoutCancel(ctx))
		return r.explain(err)
	}
	r.next(ctx)
	return nil
}

// giveUp has the Java nodes that stay judge instances again. If the old node has stopped, they hear first of those
// that it looked after, else it is a full member again, and no server waits for its ports.
func (r *replacement) giveUp(ctx context.Context) {
	java, err := javahome.Find(r.home)
	gone := r.stopped || err == nil && java == nil // it may have died: then the new server is in its place
	if pid, _, err := r.env.ServedBy(r.cfg.DataDir()); err == nil && pid != 0 && r.ended != nil && !gone {
		if err := r.stopServer(ctx, pid); err != nil {
			fmt.Fprintln(r.out, err)
		}
	}
	if len(r.others().Nodes) == 0 {
		return
	}
	if gone || r.left {
		fmt.Fprintln(r.out, "\nCleaning up. This may take a minute; do not interrupt it.")
	}
	if gone {
		if _, err := awaitBeats(ctx, r.others()); err != nil {
			fmt.Fprintln(r.out, err)
		}
	} else if r.left {
		join, cancel := context.WithTimeout(ctx, raftTime)
		defer cancel()
		if err := r.nodes().JoinRaft(join, r.self); err != nil {
			fmt.Fprintf(r.out, "The Java node does not hear of all changes until you go on or back: %v\n", err)
		}
	}
	r.resumeOthers(ctx)
}

func (r *replacement) check(ctx context.Context) (string, error) {
	if err := r.survey(ctx); err != nil {
		return "", err
	}
	members := r.members
	if !slices.ContainsFunc(members, func(m handover.Member) bool { return m.Address == r.self }) {
		var list []string
		for _, m := range members {
			list = append(list, m.Address)
		}
		return "", fmt.Errorf("the cluster does not know this node as %s: set nacos.inetutils.ip-address to its address among %s", r.self, strings.Join(list, ", "))
	}
	if err := r.checkSignIn(ctx, r.address()); err != nil {
		return "", err
	}
	findings := handover.Preflight(ctx, r.client, members)
	if slices.ContainsFunc(findings, func(f handover.Finding) bool { return f.Level == handover.Stop }) {
		fmt.Fprintln(r.out)
		if err := r.env.PrintFindings(r.out, findings); err != nil {
			return "", err
		}
		return "", errors.New("do first what stands behind the arrows")
	}
	var ours []string
	for _, m := range members {
		if m.Ours && m.Address != r.self {
			ours = append(ours, m.Address)
		}
	}
	if err := cmp.Or(r.checkPorts(), r.env.CanJoin(ctx, r.cfg, ours)); err != nil {
		return "", fmt.Errorf("the new server could not serve here: %w", err)
	}
	java := len(handover.Java(members))
	return fmt.Sprintf("%d Java nodes, %d of Nactor", java, len(members)-java), nil
}

// checkPorts is an error when another program has a port that the new server needs and the Java node has not.
func (r *replacement) checkPorts() error {
	ports := []int{r.cfg.SerfPort()}
	for _, m := range r.members {
		if m.Address == r.self && strings.HasPrefix(m.Version, "1.") {
			ports = append(ports, r.cfg.GRPCPort(), r.cfg.RemotePort())
		}
	}
	port, err := takenPort(r.cfg.BindAddress, ports)
	if err == nil && port != 0 {
		err = fmt.Errorf("another program has port %d: end it, or have it use another one", port)
	}
	return err
}

// endReturn stops a Java node that was about to come back. One that has its full part among others, or leads, is replaced
// like any other.
func (r *replacement) endReturn(ctx context.Context) error {
	if err := r.survey(ctx); err != nil {
		return err
	}
	ours := ""
	for _, m := range r.members {
		if m.Address != r.self && m.Problem == "" && m.Ours {
			ours = m.Address
		}
	}
	java := &handover.Cluster{Client: r.client, Nodes: append(r.others().Nodes, r.self)}
	if len(java.Nodes) > 1 {
		if java.Complete(ctx, r.self) == nil {
			return nil
		}
		leave, cancel := context.WithTimeout(ctx, raftTime)
		defer cancel()
		if err := java.LeaveRaft(leave, r.self); err != nil { // without a leader they store nothing anyway
			fmt.Fprintf(r.out, "(%v) ", err)
		}
	} else {
		if ours == "" {
			return nil
		}
		e, err := r.upgradeAt(ctx, ours)
		if err != nil {
			return err
		}
		if e.Lead != nil && e.Lead.By == "java" && javahome.Alone(r.home) {
			return nil
		}
	}
	return r.killJava(ctx)
}

// install puts this program into the home. Java's own files stay.
func (r *replacement) install(context.Context) (string, error) {
	if r.running != nil {
		if err := errors.Join(r.running.Command.Remember(r.home), javahome.KeepMetadata(r.home)); err != nil {
			return "", err
		}
	}
	if err := javahome.Returned(r.home); err != nil { // after an interrupted nactor upgrade return
		return "", err
	}
	text, err := javahome.Install(r.home)
	if err == nil && r.restart != "" && !javahome.Starts(r.home) {
		err = errors.New("bin/startup.sh of the home would start Java again: run the nactor of an unpacked archive, which has its own scripts")
	}
	return text, err
}

// others are the Java nodes that stay.
func (r *replacement) others() *handover.Cluster {
	c := r.nodes()
	c.Nodes = slices.DeleteFunc(c.Nodes, func(a string) bool { return a == r.self })
	return c
}

// resumeOthers has the Java nodes that stay judge instances again. A command that was killed may have left them paused.
func (r *replacement) resumeOthers(ctx context.Context) {
	if err := resume(ctx, r.others()); err != nil {
		fmt.Fprintf(r.out, "(%v) ", err)
	}
}

// awaitBeats has the Java nodes that stay judge instances again as soon as they have heard of all that live. Until then
// they do not know of the heartbeats that the old node had.
func (r *replacement) awaitBeats(ctx context.Context) (string, error) {
	if len(r.others().Nodes) == 0 {
		return "no Java node is left", nil
	}
	text, err := awaitBeats(ctx, r.others())
	if err == nil {
		err = resume(ctx, r.others())
	}
	return text, err
}

func (r *replacement) repair(ctx context.Context) (string, error) {
	r.resumeOthers(ctx)
	if len(r.others().Nodes) == 0 {
		_, _ = r.java().Resume(ctx) // it may have no majority, and is about to go
	}
	n, err := r.nodes().Repair(ctx)
	if err != nil {
		return "", err
	}
	if n == 0 {
		return "all Java nodes know all", nil
	}
	return fmt.Sprintf("%d were not known to all Java nodes", n), nil
}

// start starts the new server, in place of one that is not ready and has read older settings.
func (r *replacement) start(ctx context.Context) (string, error) {
	if r.restart != "" && r.running != nil {
		return "left to " + r.restart, nil
	}
	old, _, err := r.env.ServedBy(r.cfg.DataDir())
	if err != nil {
		return "", err
	}
	if old != 0 && r.running == nil && (r.serves(ctx) == nil || !r.env.SettingsChanged(r.cfg)) {
		return fmt.Sprintf("process %d runs already", old), nil
	}
	if r.restart != "" {
		return r.restart, runCommand(ctx, r.restart)
	}
	if old != 0 {
		if unit := javahome.Unit(old); unit != "" {
			return "", &UsageError{fmt.Errorf("systemd looks after the new server, process %d, which is not ready: add --restart 'systemctl restart %s'", old, unit)}
		}
		if err := r.stopServer(ctx, old); err != nil {
			return "", err
		}
	}
	args := []string{filepath.Join(r.home, "target", "nactor"), "server", "--home", r.home, "-m", string(settings.Cluster)}
	o := r.options()
	if o.Storage != "" {
		args = append(args, "-p", o.Storage)
	}
	for _, s := range o.Set {
		args = append(args, "--set", s)
	}
	pid, ended, err := javahome.Start(r.home, javahome.Command{Args: args, Env: o.Environ, Dir: r.home})
	if err != nil {
		return "", err
	}
	r.ended, r.failed = ended, nil
	err = r.pollServer(ctx, 20*time.Millisecond, func() error {
		if now, _, err := r.env.ServedBy(r.cfg.DataDir()); err != nil || now != pid {
			return errors.Join(err, errors.New("the new server has not begun"))
		}
		return nil
	})
	if r.running == nil {
		return fmt.Sprintf("process %d", pid), err
	}
	return fmt.Sprintf("process %d waits for the ports", pid), err
}

// pollServer polls until a condition of the new server holds, or the server has ended.
func (r *replacement) pollServer(ctx context.Context, every time.Duration, holds func() error) error {
	err := poll(ctx, every, func() error {
		if r.serverEnded() != nil {
			return nil
		}
		return holds()
	})
	return cmp.Or(r.failed, err)
}

// serverEnded returns how the new server has ended; nil: it runs, or another run has started it.
func (r *replacement) serverEnded() error {
	select {
	case err := <-r.ended:
		r.failed = fmt.Errorf("the new server has ended (%v): see the end of %s/logs/start.out", err, r.home)
	default:
	}
	return r.failed
}

// serves is an error until the new server is ready.
func (r *replacement) serves(ctx context.Context) error {
	return r.env.Ready(ctx, r.cfg.DataDir())
}

const raftTime = 30 * time.Second

func (r *replacement) leaveRaft(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, raftTime)
	defer cancel()
	if len(r.nodes().Nodes) > 1 {
		r.left = true
		return "other Java nodes lead them", r.nodes().LeaveRaft(ctx, r.self)
	}
	for _, m := range r.members {
		if m.Ours {
			return "this is the last Java node", nil
		}
	}
	return "", errors.New("this is the only node, so nobody would serve meanwhile: start Nactor beside it and a bridge to it, and move the applications one by one: docs/moving-in.md")
}

const (
	readyTime     = 2 * time.Minute
	readyInterval = 100 * time.Millisecond
)

func (r *replacement) await(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, readyTime)
	defer cancel()
	if err := r.pollServer(ctx, readyInterval, func() error { return r.serves(ctx) }); err != nil {
		return "", err
	}
	text := "the new server is ready"
	n, err := r.takeMetadata(ctx)
	if n > 0 {
		text += fmt.Sprintf("; %d clusters of services have their metadata", n)
	}
	return text, err
}

// goOn takes the place of a Java node that has stopped: in an earlier run, or by itself.
func (r *replacement) goOn(ctx context.Context) error {
	fmt.Fprintf(r.out, "No Java node runs at %s, in %s: Nactor takes its place\n", r.self, r.home)
	err := runSteps(ctx, r.out, []step{
		{"look at the other nodes", func(ctx context.Context) (string, error) {
			if err := r.survey(ctx); err != nil {
				return "", err
			}
			r.resumeOthers(ctx)
			return fmt.Sprintf("%d Java nodes answer", len(handover.Java(r.members))), nil
		}},
		{"put the program in place", r.install},
		{"start the new server", r.start},
		{"wait until all is there", r.await},
	})
	if err != nil {
		return r.explain(err)
	}
	r.next(ctx)
	return nil
}

// explain adds to an error where things stand and what can be done.
func (r *replacement) explain(err error) error {
	state := "The Java node still serves"
	if java, e := javahome.Find(r.home); e == nil && java == nil {
		state = "The Java node has stopped; the other nodes serve"
	}
	fmt.Fprintf(r.out, "\n%s. To go on, run the same command again. To go back: nactor upgrade return --home %s\n", state, r.home)
	return err
}

// next says what to do after this node.
func (r *replacement) next(ctx context.Context) {
	if err := r.survey(ctx); err != nil {
		fmt.Fprintf(r.out, "\nDone. nactor upgrade status --server %s shows what is next.\n", r.self)
		return
	}
	if left := handover.Java(r.members); len(left) > 0 {
		fmt.Fprintf(r.out, "\nDone. Java nodes that are left: %s. Run this on their machines too.\n", strings.Join(left, ", "))
		return
	}
	fmt.Fprintf(r.out, "\nDone. No Java node is left. The switch to 2.0 follows: nactor upgrade status --wait v2 --server %s\n", r.self)
}
