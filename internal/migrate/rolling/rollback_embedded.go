package rolling

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming/switchover"
	"nactor/internal/progress"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// restoreEmbedded fills the embedded storage of the first Java node. Later nodes replicate it from there.
func (r *rollback) restoreEmbedded(ctx context.Context) (string, error) {
	switch {
	case r.Config.Storage != settings.Embedded:
		return "they are in the shared database", nil
	case len(r.others) > 0:
		return "from the other Java nodes", nil
	case r.javaLeads:
		return "already copied", nil
	}
	ctx, cancel := progress.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	result := "all"
	accounts := &javanodes.AccountCopier{From: r.adminClient(r.nactor[0]).Client, Java: r.java().API(), Discarded: r.noteDiscarded}
	copyAccounts := func(ctx context.Context) error {
		password, err := accounts.Copy(ctx)
		if password != "" {
			result += "; Java's default administrator nacos has the new password " + password
		}
		return err
	}
	// A locked node gets its users last, so that it rejects clients until it has the configs.
	secure := func(ctx context.Context) error {
		locked, err := accounts.Locked(ctx)
		if err == nil && (!locked || !r.Config.Access.Required) {
			err = copyAccounts(ctx)
		}
		r.defaultPassword = r.defaultPassword && err != nil
		return err
	}
	for _, step := range []func(context.Context) error{secure, r.copyConfigs, r.mergeConfigs, r.repeatDeletions, copyAccounts} {
		if err := wake.Retry(ctx, 100*time.Millisecond, func() error { return step(ctx) }); err != nil {
			return "", err
		}
	}
	return result, nil
}

// copyConfigs is the first [rollback.mergeConfigs], which does nothing until Nactor has found the node.
func (r *rollback) copyConfigs(ctx context.Context) error {
	e, err := r.upgradeStatus(ctx, r.nactor[0])
	if !slices.ContainsFunc(e.Members, func(m switchover.MemberExplanation) bool { return m.Java }) {
		return cmp.Or(err, fmt.Errorf("%s has not found the Java node", r.nactor[0]))
	}
	return r.mergeConfigs(ctx)
}

// repeatDeletions deletes the configs that clients have deleted at the Java node before it had them.
// With authentication, that took the default password.
func (r *rollback) repeatDeletions(ctx context.Context) error {
	deletions := javahome.EarlyDeletions(r.JavaLog(javahome.TraceFile), javahome.StartedFirstAt(r.Home))
	if len(deletions) == 0 || r.Config.Access.Required {
		return nil
	}
	nactor := r.adminClient(r.nactor[0])
	v1 := nactor.SyncAPI(distro.Version)
	found := v1.Discover(ctx)
	if len(found.Hidden) > 0 {
		return fmt.Errorf("cannot list the gray releases of %s", r.nactor[0])
	}
	keys := slices.Collect(maps.Keys(deletions))
	return progress.ForEach(ctx, "repeating deletions", keys, 1, func(ctx context.Context, key configs.Key) error {
		modified, err := nactor.ConfigModified(ctx, key)
		mayMeanTag := len(found.Tags[key]) > 0 // Java logs the deletion of a tag release alike
		if err != nil || mayMeanTag || modified.After(deletions[key]) {
			return err
		}
		return v1.RemoveConfig(ctx, configs.Name{Key: key})
	})
}

// mergeConfigs makes the Nactor node that will run the failback exchange configs with the first Java
// node. Call it only while Nactor leads.
func (r *rollback) mergeConfigs(ctx context.Context) error {
	if r.Config.Storage != settings.Embedded {
		return nil
	}
	return r.requestLead(ctx, "nactor")
}

func (r *rollback) noteDiscarded(what string) { r.discarded = append(r.discarded, what) }

// printDiscarded names the writes to embedded storage that the first Java node's return has not kept.
func (r *rollback) printDiscarded(ctx context.Context) {
	if r.Config.Storage != settings.Embedded || r.pid == 0 || !javahome.StartedFirst(r.Home) || len(r.nactor) == 0 {
		return
	}
	lines := slices.Concat(r.discarded, r.failbackState(context.WithoutCancel(ctx)).Discarded)
	r.printWrites(append(lines, r.lostDeletions(javahome.StartedFirstAt(r.Home))...))
}

// printLostDeletions is for the first Java node of a manual downgrade, whose log no Nactor node can read.
func (n *localNode) printLostDeletions() {
	if stopped, isMember := n.Env.StoreWritten(n.Config.DataDir()); isMember && distro.ExpectsConfigs(n.Home) {
		n.printWrites(n.lostDeletions(stopped))
	}
}

func (n *localNode) lostDeletions(since time.Time) (lines []string) {
	for key := range javahome.EarlyDeletions(n.JavaLog(javahome.TraceFile), since) {
		lines = append(lines, fmt.Sprintf("config %s was deleted at the Java node before it had a copy, and still exists", key))
	}
	return lines
}

func (n *localNode) printWrites(lines []string) {
	if len(lines) > 0 {
		slices.Sort(lines)
		fmt.Fprintf(n.Out, "\nCheck these writes, and repeat those that you need:\n  %s\n", strings.Join(slices.Compact(lines), "\n  "))
	}
}
