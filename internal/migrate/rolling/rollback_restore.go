package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/backup"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming/switchover"
	"nactor/internal/progress"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// The steps of [rollback] that copy the cluster's data to the Java node.

// restoreTimeout is how long a copy may make no progress. An overloaded Java node lists a write more
// than a minute after it has acknowledged it.
const restoreTimeout = 150 * time.Second

// giveServices gives the Java node the services of the other nodes.
func (r *rollback) giveServices(ctx context.Context) (string, error) {
	ctx, cancel := progress.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	if len(r.others) > 0 {
		return r.joinJava(ctx)
	}
	return r.giveLeadToJava(ctx)
}

// giveLeadToJava makes the first Java node authoritative for naming data. (That is "the lead" in
// this package; it is not raft leadership.) It is paused first: it would lose the writes that it
// accepts before it leads, and expire the instances whose heartbeats go to other nodes.
func (r *rollback) giveLeadToJava(ctx context.Context) (result string, err error) {
	if r.javaLeads {
		if err := javahome.RestoreMembers(r.Home); err != nil {
			return "", err
		}
		return "Java already leads", r.serve(ctx)
	}
	single := r.allNodes()
	if err := wake.Retry(ctx, 500*time.Millisecond, func() error {
		switches, err := r.Client.Node(r.nactor[0]).Switches(ctx)
		if err != nil {
			return err
		}
		pauseErr := r.java().PauseWith(ctx, switches, distro.RejectInstances)
		introduceErr := single.Introduce(ctx, r.Self, single.Nodes)
		if err := errors.Join(pauseErr, introduceErr, r.mergeConfigs(ctx)); err != nil {
			return err
		}
		return r.checkUsesRaft(ctx) // with the other members in its list, it never would
	}); err != nil {
		return "", err
	}
	if err := javahome.RestoreMembers(r.Home); err != nil {
		return "", err
	}
	requested := false
	defer func() {
		if requested && err != nil && r.mayLead(context.WithoutCancel(ctx)) { // then no other node accepts writes
			err = errors.Join(err, resume(context.WithoutCancel(ctx), single))
		}
	}()
	if err := wake.Retry(ctx, 200*time.Millisecond, func() error {
		if requested { // the response may have been lost; if Java leads, its data is newer
			if e, err := r.upgradeStatus(ctx, r.nactor[0]); err != nil || e.Lead != nil && e.Lead.By == "java" {
				return err
			}
		}
		// Reloading the member list erased the node's record of its own version. Report it again,
		// or no node would recognize it as 1.x.
		if err := single.Introduce(ctx, r.Self, single.Nodes); err != nil {
			return err
		}
		if err := r.java().CheckUp(ctx); err != nil {
			if !requested {
				err = errors.Join(err, r.mergeConfigs(ctx))
			}
			return err
		}
		requested = true
		return r.requestLead(ctx, "java")
	}); err != nil {
		return "", err
	}
	result = "all services and instances; Java leads"
	if h := r.failbackState(ctx); h.PauseMillis > 0 {
		result += fmt.Sprintf("; writes waited for at most %.1f s", float64(h.PauseMillis)/1000)
	}
	return result, r.serve(ctx)
}

// requestLead requests that a Nactor node fill the Java node and give a side the lead, and reports
// the progress meanwhile. If the request times out, the next one continues its work.
func (r *rollback) requestLead(ctx context.Context, side string) error {
	nactor := r.adminClient(r.nactor[0])
	ctx, cancel := context.WithCancel(ctx)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer cancel()
	watch.Go(func() {
		wake.Every(ctx, time.Second, func() {
			if h := r.failbackState(ctx); h.Task != "" {
				progress.Report(ctx, h.Task, h.Done, h.Total)
			}
		})
	})
	return nactor.setLead(ctx, side)
}

// failbackState returns the zero value if the Nactor node does not report one.
func (r *rollback) failbackState(ctx context.Context) switchover.Failback {
	if e, err := r.upgradeStatus(ctx, r.nactor[0]); err == nil && e.Lead != nil && e.Lead.Failback != nil {
		return *e.Lead.Failback
	}
	return switchover.Failback{}
}

// mayLead reports whether a request to make the Java node lead may have succeeded.
func (r *rollback) mayLead(ctx context.Context) bool {
	e, err := r.upgradeStatus(ctx, r.nactor[0])
	return err != nil || e.Lead != nil && e.Lead.By == "java"
}

// serve makes the Java node serve clients. Its health checks stay disabled.
func (r *rollback) serve(ctx context.Context) error {
	return wake.Retry(ctx, 100*time.Millisecond, func() error {
		var err error
		if len(r.others) > 0 {
			err = r.java().CopySwitchesFrom(ctx, r.Client.Node(r.others[0])) // that node is paused too
		} else {
			err = r.java().Pause(ctx, distro.RejectNothing)
		}
		if err == nil {
			_, err = r.clientFor(r.Address()).Get(ctx, "/v1/ns/instance/list", url.Values{"serviceName": {"any"}})
		}
		r.javaServes = err == nil
		if !r.javaServes {
			return err
		}
		return distro.OpenGate(r.Home)
	})
}

// writeConfigFiles ensures that the Java node has the content files of the configs that it
// replicated from the others.
func (r *rollback) writeConfigFiles(ctx context.Context) error {
	if r.Config.Storage != settings.Embedded {
		return nil // it reads them from the database
	}
	done := 0
	for o, err := range r.clientFor(r.others[0]).Contents(ctx, backup.Configs) {
		if _, skip := errors.AsType[*backup.OmittedError](err); skip {
			continue
		}
		if err != nil {
			return err
		}
		if err := javahome.EnsureConfigFile(r.Home, o.Config); err != nil {
			return err
		}
		done++
		progress.Report(ctx, "writing the files of configs", done, 0)
	}
	return nil
}

// joinJava makes the Java node join the other Java nodes.
func (r *rollback) joinJava(ctx context.Context) (string, error) {
	all := r.allNodes()
	repair := func() error { _, err := all.RepairAll(ctx); return err }
	if r.javaServes {
		return "already copied", wake.Retry(ctx, time.Second, repair)
	}
	if r.JavaProc != nil { // an earlier run may have let it accept writes
		if err := all.Drain(ctx, r.Self); err != nil {
			return "", err
		}
	}
	rejected, err := r.enterRing(ctx)
	if err != nil {
		return "", err
	}
	if err := wake.Retry(ctx, time.Second, func() error { return r.writeConfigFiles(ctx) }); err != nil {
		return "", err
	}
	if err := javahome.RestoreMembers(r.Home); err != nil {
		return "", err
	}
	// Reloading the member list erases the node's record of its own version. Report it again, or no
	// node would recognize it as 1.x.
	settle := func() error { return cmp.Or(all.Introduce(ctx, r.Self, []string{r.Self}), all.CheckSettled(ctx)) }
	compare := func() error {
		_, err := javanodes.AwaitEqual(ctx, r.Client, r.others[0], []string{r.Self}, all.RepairServices)
		return err
	}
	for _, step := range []func() error{settle, repair, compare, settle} {
		if err := wake.Retry(ctx, time.Second, step); err != nil {
			return "", err
		}
	}
	return "from the other Java nodes; " + rejected, r.serve(ctx)
}

// enterRing makes the Java node an owner of services. It has just begun to listen, so the others are
// about to forward to it. The result says for how long it has rejected that.
func (r *rollback) enterRing(ctx context.Context) (string, error) {
	all, listening := r.allNodes(), time.Now()
	all.Client = new(*r.Client)
	all.Client.Timeout = restoreTimeout // most of these requests cannot be repeated
	if err := all.Introduce(ctx, r.Self, r.others); err != nil {
		return "", err
	}
	if err := all.JoinRaft(ctx, r.Self); err != nil {
		return "", err
	}
	if r.peerWaits { // the peer retries its warm-up every 30 s, which would overwrite newer writes
		if err := wake.Retry(ctx, 200*time.Millisecond, func() error { return r.Client.Node(r.others[0]).CheckUp(ctx) }); err != nil {
			return "", err
		}
	}
	var accepting, storing time.Time
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		accepting, err = all.Join(ctx, r.Self)
		return err
	})
	group.Go(func() error {
		return wake.Retry(ctx, 100*time.Millisecond, func() error {
			storing = time.Now()
			return r.checkUsesRaft(ctx)
		})
	})
	err := group.Wait()
	pause := accepting.Sub(listening)
	return fmt.Sprintf("writes waited or failed for at most %.1f s, heartbeats and ephemeral ones for %.1f s",
		max(pause, storing.Sub(listening)).Seconds(), pause.Seconds()), err
}

func (r *rollback) checkUsesRaft(ctx context.Context) error {
	uses, err := r.java().UsesRaftGroup(ctx)
	if err == nil && !uses {
		err = errors.New("the Java node does not use its raft group yet")
	}
	return err
}

// awaitSync waits until the Java node lists the same instances as the other Java nodes or, if it is
// the first, as the Nactor nodes.
func (r *rollback) awaitSync(ctx context.Context) (string, error) {
	ctx, cancel := progress.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	others := r.others
	if len(others) == 0 {
		others = r.nactor
	}
	count, err := javanodes.AwaitEqual(ctx, r.Client, r.Self, others, r.allNodes().RepairServices)
	return fmt.Sprintf("%d services, the same as on %s", count, strings.Join(others, ", ")), err
}

func (r *rollback) awaitHeartbeats(ctx context.Context) (string, error) {
	result, err := awaitHeartbeats(ctx, r.allNodes())
	if err != nil {
		return result, err
	}
	return result, resume(ctx, r.serving())
}
