package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	"nactor/internal/migrate/javahome"
	"nactor/internal/naming"
	"nactor/internal/settings"
)

// The steps of [rollback] that copy the cluster's data to the Java node.

// restoreKept gives the first Java node what it keeps in itself. The next ones get it from there. Users come
// first: until then, everybody knows the password of an administrator.
func (r *rollback) restoreKept(ctx context.Context) (string, error) {
	if r.cfg.Storage != settings.Embedded {
		return "they are in the common database", nil
	}
	if len(r.others) > 0 {
		return "from the other Java nodes", nil
	}
	if r.leads {
		return "it has them", nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	ours, text := r.askOurs(r.ours[0]), ""
	if err := poll(ctx, 50*time.Millisecond, func() error {
		password, err := r.otherNodes().RestoreAccounts(ctx, ours.Client, r.self)
		if password != "" {
			text = "; Java's own administrator nacos has the new password " + password
		}
		return err
	}); err != nil {
		return "", err
	}
	r.open = false
	err := poll(ctx, 500*time.Millisecond, func() error { return r.restoreConfigs(ctx) })
	return "all" + text, err
}

// restoreConfigs makes the configurations of the first Java node those of ours. It is an error until there is
// nothing to do.
func (r *rollback) restoreConfigs(ctx context.Context) error {
	if r.cfg.Storage != settings.Embedded {
		return nil
	}
	n, err := r.otherNodes().RestoreConfigurations(ctx, r.askOurs(r.ours[0]).Client, r.self)
	if err == nil && n > 0 {
		err = fmt.Errorf("%d configurations still differed at the Java node", n)
	}
	return err
}

// handOver gives the Java node what the others have.
func (r *rollback) handOver(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	if len(r.others) > 0 {
		return r.joinJava(ctx)
	}
	return r.leadAgain(ctx)
}

// leadAgain has the first Java node lead. Until it knows the other members it does not serve clients, and
// so judges nobody by heartbeats that go to others: first it gets what its raft groups hold.
func (r *rollback) leadAgain(ctx context.Context) (text string, err error) {
	alone := &handover.Cluster{Client: r.client, Nodes: []string{r.self}}
	if r.leads {
		if err := javahome.Together(r.home); err != nil {
			return "", err
		}
		return "it leads", r.serve(ctx)
	}
	written := 0
	if err := poll(ctx, 500*time.Millisecond, func() error {
		if _, err := r.java().Resume(ctx); err != nil { // an earlier run may have paused it
			return err
		}
		if err := alone.Introduce(ctx, r.self, alone.Nodes); err != nil {
			return err
		}
		return r.restore(ctx, alone, &written)
	}); err != nil {
		return "", err
	}
	if err := alone.RestoreSwitches(ctx, r.askOurs(r.ours[0]).Client, r.self); err != nil {
		return "", err
	}
	// It is soon up. What clients told it before it leads would be lost, so they have to ask others.
	if err := r.java().Pause(ctx, distro.RefuseInstances); err != nil {
		return "", err
	}
	asked := false
	defer func() {
		if asked && err != nil { // it may lead already, and then nobody else takes what clients send
			err = errors.Join(err, resume(context.WithoutCancel(ctx), alone))
		}
	}()
	if err := javahome.Together(r.home); err != nil {
		return "", err
	}
	// Now it copies the instances. A cluster that runs as 2.0 has gone back to 1.X when it saw the Java node.
	if err := poll(ctx, 200*time.Millisecond, func() error {
		if asked { // the answer may be lost, and what Java has since then is newer
			if e, err := r.upgradeAt(ctx, r.ours[0]); err != nil || e.Lead != nil && e.Lead.By == "java" {
				return err
			}
		}
		// With a new list it has forgotten its own version, and nobody would take it for one of 1.X.
		if err := cmp.Or(alone.Introduce(ctx, r.self, alone.Nodes), r.java().Up(ctx)); err != nil {
			return err
		}
		if err := r.restore(ctx, alone, &written); err != nil { // it has lost some, and refuses to take them now
			_, e := r.java().Resume(ctx)
			return errors.Join(errors.New("the Java node has lost persistent services"), e, r.restore(ctx, alone, &written),
				r.java().Pause(ctx, distro.RefuseInstances))
		}
		if err := r.restoreConfigs(ctx); err != nil { // somebody has changed some meanwhile
			return err
		}
		asked = true
		return r.askOurs(r.ours[0]).setLead(ctx, "java")
	}); err != nil {
		return "", err
	}
	return fmt.Sprintf("%d persistent services, and all instances; Java leads", written), r.serve(ctx)
}

// restore writes persistent services to the Java node. It is an error until there is nothing to write: a
// Java node may lose what it has just taken.
func (r *rollback) restore(ctx context.Context, alone *handover.Cluster, written *int) error {
	n, err := alone.Restore(ctx, r.ours[0], r.self)
	*written = max(*written, n)
	if err == nil && n > 0 {
		err = fmt.Errorf("the Java node lacked %d persistent services", n)
	}
	return err
}

// serve has the Java node answer clients. It does not judge instances yet.
func (r *rollback) serve(ctx context.Context) error {
	return poll(ctx, 100*time.Millisecond, func() error {
		var err error
		if len(r.others) > 0 {
			err = r.java().TakeSwitches(ctx, r.client.Node(r.others[0])) // that one is paused, too
		} else {
			err = r.java().Pause(ctx, distro.RefuseNothing)
		}
		if err == nil {
			_, err = r.ask(r.address()).Get(ctx, "/v1/ns/instance/list", url.Values{"serviceName": {"any"}})
		}
		r.answers = err == nil
		return err
	})
}

// keepConfigs has the Java node find the texts of the configurations that it has got from the others.
func (r *rollback) keepConfigs(ctx context.Context) error {
	if r.cfg.Storage != settings.Embedded {
		return nil // it reads them from the database
	}
	for o, err := range r.ask(r.others[0]).Contents(ctx, backup.Configurations) {
		if _, untold := errors.AsType[*backup.Untold](err); untold {
			continue
		}
		if err != nil {
			return err
		}
		if err := javahome.KeepConfig(r.home, o.Config); err != nil {
			return err
		}
	}
	return nil
}

// joinJava has the Java node take its part among others.
func (r *rollback) joinJava(ctx context.Context) (string, error) {
	all := r.allNodes()
	if r.answers {
		_, err := all.Repair(ctx)
		return "it has them", err
	}
	if err := all.Introduce(ctx, r.self, r.others); err != nil {
		return "", err
	}
	if err := all.JoinRaft(ctx, r.self); err != nil {
		return "", err
	}
	if err := all.Join(ctx, r.self); err != nil {
		return "", err
	}
	if err := r.keepConfigs(ctx); err != nil {
		return "", err
	}
	if err := javahome.Together(r.home); err != nil {
		return "", err
	}
	if err := poll(ctx, time.Second, func() error {
		n, err := all.Repair(ctx)
		if err == nil && n > 0 {
			err = fmt.Errorf("%d persistent services are not known to all Java nodes", n)
		}
		// With a new list it has forgotten its own version, and nobody would take it for one of 1.X.
		return cmp.Or(err, all.Introduce(ctx, r.self, []string{r.self}), all.Settled(ctx))
	}); err != nil {
		return "", err
	}
	return "from the other Java nodes", r.serve(ctx)
}

// compare waits until the node lists as much as another one.
func (r *rollback) compare(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	count := 0
	var since map[naming.Key]time.Time // for how long the services are incomplete that were so at first
	err := poll(ctx, 500*time.Millisecond, func() error {
		have, err := r.count(ctx, r.self)
		if err != nil {
			return err
		}
		other := slices.Concat(r.ours, r.others)[0]
		want, err := r.count(ctx, other)
		if err == nil && have < want {
			err = fmt.Errorf("it lists %d of %d services", have, want)
		}
		if err != nil {
			return err
		}
		count = have
		missing, err := r.nodes().Missing(ctx, other, r.self)
		if err != nil {
			return err
		}
		if since == nil {
			since = map[naming.Key]time.Time{}
			for k := range missing {
				since[k] = time.Now()
			}
		}
		maps.DeleteFunc(since, func(k naming.Key, _ time.Time) bool { return missing[k] == nil })
		if len(since) == 0 {
			return nil
		}
		err = fmt.Errorf("it does not list all instances of %d services", len(since))
		maps.DeleteFunc(missing, func(k naming.Key, _ []distro.Instance) bool {
			return since[k].IsZero() || time.Since(since[k]) < onItsWay
		})
		return errors.Join(err, r.java().Send(ctx, missing))
	})
	return fmt.Sprintf("%d services", count), err
}

// onItsWay is for how long nodes may differ on a service that has just changed. To send an older list again would
// bring back what was deregistered.
const onItsWay = 3 * time.Second

func (r *rollback) awaitBeats(ctx context.Context) (string, error) {
	text, err := awaitBeats(ctx, r.allNodes())
	return text, cmp.Or(err, resume(ctx, r.serving()))
}

func (r *rollback) count(ctx context.Context, address string) (int, error) {
	c := r.client.Catalog(address)
	defer c.Close()
	counts, err := c.Counts(ctx)
	return len(counts), err
}
