package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	"nactor/internal/migrate/javahome"
	"nactor/internal/settings"
)

// The steps of [rollback] that start the Java process and watch it.

// javaStartTime is how long a Java node may take until it listens.
const javaStartTime = 10 * time.Minute

// startJava starts the Java node and returns when it listens.
func (r *rollback) startJava(ctx context.Context) (string, error) {
	pid, printed := 0, javahome.Printed(r.home)
	if r.running != nil {
		pid = r.running.PID
	} else {
		c, err := javahome.Recall(r.home)
		if errors.Is(err, fs.ErrNotExist) {
			c, err = javahome.Usual(r.home, r.cfg.Storage == settings.Embedded), nil
		}
		if err != nil {
			return "", err
		}
		if err := javahome.Uninstall(r.home); err != nil {
			return "", err
		}
		if err := javahome.PutAside(r.home, time.Now()); err != nil {
			return "", err
		}
		var members []string
		for _, peer := range r.cfg.Peers {
			members = append(members, peer.String())
		}
		if err := javahome.Returning(r.home, r.allNodes().Nodes, members); err != nil {
			return "", err
		}
		r.open = len(r.others) == 0 && r.cfg.Storage == settings.Embedded
		if len(r.others) > 0 {
			// It would answer clients before it has everything, and delete instances that it has not heard of since it
			// began to start.
			if err := javahome.KeepSwitches(r.home, r.client.PausedSwitches()); err != nil {
				return "", err
			}
		}
		// It reads the names of users that it is given in the encoding of the system.
		if pid, _, err = javahome.Start(r.home, c.With("-Dnacos.naming.data.warmup=true", "-Dfile.encoding=UTF-8")); err != nil {
			return "", errors.Join(err, javahome.ForgetSwitches(r.home, r.client.PausedSwitches()))
		}
	}
	r.pid = pid
	wait, cancel := context.WithTimeout(ctx, javaStartTime)
	defer cancel()
	joining, join := context.WithCancel(wait)
	var joined sync.WaitGroup
	var apart error // why it is not in the raft groups
	joinedAll := make(chan struct{})
	if len(r.others) > 0 {
		// A node that misses a raft group waits for it before it listens. The others may see it up as soon as it does.
		joined.Go(func() {
			if apart = r.allNodes().JoinRaft(joining, r.self); apart == nil {
				close(joinedAll)
				_ = r.allNodes().PauseOthers(joining, r.self) // it is done again in the next step
			}
		})
	}
	looked, failed := time.Now(), false
	var raftSince time.Time // since when it could be in the raft groups
	err := poll(wait, 50*time.Millisecond, func() error {
		failed = errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
		if !failed && time.Since(looked) > time.Second {
			looked, failed = time.Now(), javahome.GaveUp(r.home, printed)
			select {
			case <-joinedAll:
			default:
				if len(r.others) > 0 && raftSince.IsZero() && !refuses(distro.MemberAt(r.self).RaftAddress()) {
					raftSince = time.Now()
				}
				failed = failed || !raftSince.IsZero() && time.Since(raftSince) > 2*raftTime
			}
		}
		if failed {
			return nil
		}
		_, err := r.java().Nodes(wait)
		return err
	})
	join()
	joined.Wait()
	if err == nil {
		err = javahome.ForgetSwitches(r.home, r.client.PausedSwitches())
	}
	if failed || err != nil && ctx.Err() == nil {
		err = cmp.Or(err, fmt.Errorf("the Java node has failed to start: see %s/logs/start.out", r.home))
		if errors.Is(apart, handover.ErrNoLeader) && len(r.away) > 0 {
			apart = fmt.Errorf("%w. Start %s again, or run nactor upgrade return on its machine", apart, strings.Join(r.away, ", "))
		}
		err = errors.Join(err, apart, r.abandon(ctx, pid))
	}
	return "it listens", err
}

// abandon ends a Java node that has failed to start. It leaves the raft groups first: without it, the others
// may be no majority. It is an error if it cannot, and goes on.
func (r *rollback) abandon(ctx context.Context, pid int) error {
	ctx, cancel := context.WithTimeout(ctx, raftTime)
	defer cancel()
	r.forgetDead()
	if len(r.others) > 0 {
		if err := r.otherNodes().LeaveRaft(ctx, r.self); err != nil && !errors.Is(err, handover.ErrNoLeader) { // else it does not help to keep it
			return fmt.Errorf("the Java node was not stopped, as the others may need it to save anything: run this command again soon: %w", err)
		}
	}
	_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended since
	if err := javahome.ForgetSwitches(r.home, r.client.PausedSwitches()); err != nil {
		fmt.Fprintf(r.out, "(%v) ", err)
	}
	return nil
}

// forgetDead forgets the other Java nodes that have died since. A slow one takes connections.
func (r *rollback) forgetDead() {
	r.others = slices.DeleteFunc(r.others, func(address string) bool {
		conn, err := net.DialTimeout("tcp", address, 3*time.Second)
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
}

// endJava ends a Java node that has to begin anew.
func (r *rollback) endJava(ctx context.Context) error {
	r.begun = true
	return r.killJava(ctx)
}

// attended carries out a step that ends early when a Java node does: it would wait for that one in vain.
func (r *rollback) attended(do func(context.Context) (string, error)) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		ctx, end := context.WithCancelCause(ctx)
		pid, others := r.pid, slices.Clone(r.others) // the step may change them
		var watch sync.WaitGroup
		watch.Go(func() {
			if err := r.death(ctx, pid, others); err != nil {
				end(err)
			}
		})
		text, err := do(ctx)
		if err != nil && ctx.Err() == nil && r.died(pid) != nil {
			end(r.died(pid))
		}
		if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(cause, context.Canceled) {
			err = cause
		}
		end(nil)
		watch.Wait()
		return text, err
	}
}

// died is an error when the Java node of this place has ended.
func (r *rollback) died(pid int) error {
	if pid != 0 && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
		return fmt.Errorf("the Java node has ended: see %s/logs/start.out", r.home)
	}
	return nil
}

// death returns which Java node has died, as soon as one has. It is nil when ctx ends first.
func (r *rollback) death(ctx context.Context, pid int, others []string) error {
	t := time.NewTicker(time.Second)
	defer t.Stop()
	refused := map[string]int{} // how often in a row
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return nil
		}
		if err := r.died(pid); err != nil {
			return err
		}
		for _, address := range others {
			if !refuses(address) {
				refused[address] = 0
			} else if refused[address]++; refused[address] == 3 {
				return fmt.Errorf("the Java node %s has ended: start it again, or run nactor upgrade return on its machine, too", address)
			}
		}
	}
}
