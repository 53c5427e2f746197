package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	api "nactor/internal/nacosclient"
)

// The steps of [replacement] that stop the Java node and let Nactor take over.

// takeOver stops Java, whose ports the new server takes at once. From here on there is no way back
// but through nactor upgrade return.
func (r *replacement) takeOver(ctx context.Context) (text string, err error) {
	if err := r.serverEnded(); err != nil {
		return "", err
	}
	cluster := r.nodes()
	if err := cluster.PauseOthers(ctx, r.self); err != nil { // a Java node may have lost the majority that this takes
		fmt.Fprintf(r.out, "(%v) ", err)
	}
	ring := distro.NewRing(cluster.Nodes...)
	shielded, err := cluster.Shield(ctx, ring, ring.Without(r.self))
	if err != nil {
		return "", err
	}
	var others, ours []string
	for _, m := range r.members {
		if m.Address == r.self || m.Problem != "" {
			continue
		}
		if others = append(others, m.Address); m.Ours {
			ours = append(ours, m.Address)
		}
	}
	last := len(cluster.Nodes) == 1
	if last {
		if err := r.persistentAt(ctx, cluster, ours[0]); err != nil {
			fmt.Fprintf(r.out, "(%v) ", err)
		}
	}
	gap := watchDowntime(r.newClient(r.address(), api.Options{Timeout: time.Second, Token: r.token}))
	defer func() {
		text = fmt.Sprintf("clients had no answer here for %.1f s; %d services have another owner", gap().Seconds(), shielded)
	}()
	owned, known, err := r.stopAndList(ctx, cluster, others)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // whoever interrupts it now would lose these
	defer cancel()
	if err := cluster.Tell(ctx, owned, known); err != nil {
		fmt.Fprintf(r.out, "(what clients have changed in the last two seconds may be lost for half a minute: %v) ", err)
	}
	if err := r.separate(ctx); err != nil {
		fmt.Fprintf(r.out, "(%v) ", err)
	}
	if last { // the others would find it out by themselves, a little later
		if err := r.askOurs(ours[0]).setLead(ctx, "nactor"); err != nil {
			fmt.Fprintf(r.out, "(%v) ", err)
		}
	}
	return "", r.pollServer(ctx, 10*time.Millisecond, func() error {
		address, err := r.env.AddressOf(r.cfg.DataDir())
		if err == nil {
			_, err = r.ask(address).Get(ctx, "/v1/ns/instance/list", url.Values{"serviceName": {"any"}})
		}
		return err
	})
}

// separate tells the Java nodes of 2.0 that stay that a node of 1.4 is at this address now. They would go on to connect to
// it as to one of 2.0, and send everything late meanwhile, to all nodes.
func (r *replacement) separate(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, separateTime)
	defer cancel()
	var errs []error
	for _, m := range r.members {
		if m.Address != r.self && !m.Ours && strings.HasPrefix(m.Version, "2.") {
			_, err := r.client.Node(m.Address).Report(ctx, r.self)
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

const separateTime = 5 * time.Second

// errPublished says that configurations have changed since they were copied.
var errPublished = errors.New("clients publish configurations all the time: stop that for some seconds, or add --skip-copy to lose the last ones")

// stopAndList stops the Java node. It returns the lists of its services, and what each of the others knew of them just
// before. Configurations that clients publish meanwhile are copied first.
func (r *replacement) stopAndList(ctx context.Context, cluster *handover.Cluster, others []string) (owned distro.Datums, known map[string]distro.Datums, err error) {
	for begun := time.Now(); ; {
		known = cluster.Known(ctx, others)
		owned, err = r.stopWith(ctx, cluster)
		if !errors.Is(err, errPublished) || time.Since(begun) > copyTime {
			return owned, known, err
		}
		if _, err := r.takeKept(ctx); err != nil {
			return nil, nil, err
		}
	}
}

// stopWith stops the Java node and returns the lists of its services. The others may not know all of them yet.
func (r *replacement) stopWith(ctx context.Context, cluster *handover.Cluster) (owned distro.Datums, err error) {
	if r.restart == "" && len(cluster.Nodes) == 1 {
		// What clients told it while it tells its lists would be lost. Nodes of ours repeat it until they lead. Other
		// Java nodes would not: clients would get errors from all, which is worse than to lose what is changed in
		// these milliseconds.
		defer func() {
			if err != nil { // it goes on
				err = errors.Join(err, resume(context.WithoutCancel(ctx), cluster))
			}
		}()
		if err := r.java().Pause(ctx, distro.RefuseInstances); err != nil { // it may have lost the majority that this takes
			fmt.Fprintf(r.out, "(%v) ", err)
		}
	}
	return cluster.Stop(ctx, r.self, func() error {
		if r.copied != "" && !r.skipCopy {
			now, err := r.ask(r.self).Revision(ctx)
			if err != nil {
				return err
			}
			if now != r.copied {
				return errPublished
			}
		}
		return r.stopJava(ctx)
	})
}

// persistentAt waits until a node of ours has the persistent services of the last Java node.
func (r *replacement) persistentAt(ctx context.Context, cluster *handover.Cluster, ours string) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second) // three times as long as ours need to find it out
	defer cancel()
	return poll(ctx, 100*time.Millisecond, func() error {
		service, err := cluster.Behind(ctx, r.self, ours)
		if err == nil && service != "" {
			err = fmt.Errorf("%s has not copied the service %s yet", ours, service)
		}
		return err
	})
}

// stopJava ends the Java node. Told to stop, it answers with errors for some time and then holds its
// raft port for 20 s more; all that it has to keep is on its disk.
func (r *replacement) stopJava(ctx context.Context) error {
	if r.restart != "" {
		if err := r.restartUnit(ctx); err != nil {
			return err
		}
	}
	r.stopped = true
	err := syscall.Kill(r.running.PID, syscall.SIGKILL)
	if errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
}

// restartUnit has systemd stop the Java node and start what is in the home now. It returns when the Java
// node does not serve any more.
func (r *replacement) restartUnit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*stopTimeout)
	defer cancel()
	cmd := exec.Command("sh", "-c", r.restart)
	cmd.Stdout, cmd.Stderr = r.out, r.out
	if err := cmd.Start(); err != nil {
		return err
	}
	r.stopped = true // systemd goes on, whatever happens here
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }() // after Java has stopped, the new server shows whether it has worked
	var failed error
	err := poll(ctx, 10*time.Millisecond, func() error {
		select {
		case err := <-ended:
			if err != nil {
				r.stopped = false
				failed = fmt.Errorf("%s: %w", r.restart, err)
				return nil
			}
		default:
		}
		conn, err := net.Dial("tcp", r.address())
		if err != nil {
			return nil
		}
		conn.Close()
		return fmt.Errorf("the Java node still serves although %s was run", r.restart)
	})
	return cmp.Or(failed, err)
}
