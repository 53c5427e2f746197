package rolling

import (
	"context"
	"fmt"
	"time"

	"nactor/internal/backup"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// The steps of [replacement] that copy the last Java node's data before it is paused.

// copyAhead ensures that the Nactor nodes have what the last Java node has now.
func (r *replacement) copyAhead(ctx context.Context) (string, error) {
	if len(r.others().Nodes) > 0 {
		return "the other Java nodes have them", nil
	}
	if leads, err := r.nactorLeads(ctx); err != nil || leads {
		return "Nactor leads, and has its own", r.unlessForced(ctx, err)
	}
	s := &finalSync{home: r.Home, java: r.java()}
	for _, address := range r.otherNactorNodes() {
		s.nactor, s.clients = append(s.nactor, r.Client.Node(address)), append(s.clients, r.adminClient(address))
	}
	if err := r.unlessForced(ctx, cannotVerify(retryWhileProgressing(ctx, s.begin))); err != nil {
		return "", err
	}
	r.sync = s
	result, err := r.copyEmbedded(ctx)
	return result, r.unlessForced(ctx, err)
}

// copyEmbedded ensures that Nactor has the configs and users in the last Java node's embedded
// storage.
func (r *replacement) copyEmbedded(ctx context.Context) (string, error) {
	if r.Config.Storage != settings.Embedded {
		return "the configs and users are in the shared database", nil
	}
	nactor := r.otherNactorNodes()[0]
	java := r.newClient(r.Self, api.Options{RetryTimeout: retryTimeout, Token: r.Token}).Client
	defer java.Close()
	err := r.awaitConfigs(ctx, java, r.adminClient(nactor).Client)
	if err != nil {
		r.copiedRevision = ""
	}
	if err == nil && !r.Config.Access.Required { // with authentication they are copied continuously
		err = r.Env.CopyUsers(ctx, java, nactor, r.OperatorToken)
	}
	if err != nil && r.skipCopy {
		return fmt.Sprintf("using the earlier copy (%v)", err), nil
	}
	if err != nil {
		return "", fmt.Errorf("to continue with the earlier copy, add --skip-copy: %w", err)
	}
	return "all are copied", nil
}

// retryTimeout is how long a copy retries a node that has responded before, for example during an
// election.
const retryTimeout = 20 * time.Second

// configChurnTimeout is how long configs are copied again because they keep changing.
const configChurnTimeout = 10 * time.Minute

func (r *replacement) verifiesConfigs() bool { return r.copiedRevision != "" && !r.skipCopy }

// checkConfigsCopied returns [errConfigsChanged] if clients have published configs since the copy.
func (r *replacement) checkConfigsCopied(ctx context.Context) error {
	if !r.verifiesConfigs() {
		return nil
	}
	revision, err := r.clientFor(r.Self).Revision(ctx)
	if err == nil && revision != r.copiedRevision {
		return errConfigsChanged
	}
	return err
}

// configsStallTimeout is longer than [stallTimeout], because a Nactor node reads all configs before it
// stores any.
const configsStallTimeout = 5 * time.Minute

// awaitConfigs waits until Nactor's configs and namespaces match those of the Java node.
func (r *replacement) awaitConfigs(ctx context.Context, java, nactor *api.Client) error {
	ctx, cancel := progress.WithTimeout(ctx, configsStallTimeout)
	defer cancel()
	if r.skipCopy {
		ctx, cancel = context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
	}
	totals, _ := java.Totals(ctx) // only for the progress
	done := 0                     // how far the last comparison got
	counted := func(yield func(*backup.Object, error) bool) {
		done = 0
		for o, err := range java.Contents(ctx, backup.Configs) {
			if !yield(o, err) {
				return
			}
			done++
			progress.Report(ctx, "comparing configs", done, totals.Configurations)
		}
	}
	compare := func() (stale string, err error) {
		last := r.copiedRevision
		r.copiedRevision, err = java.Revision(ctx)
		if err != nil {
			return "", err
		}
		if last != "" && last != r.copiedRevision {
			r.warn(r.holdBusyConfigs(ctx))
		}
		stale, err = backup.FindDifference(nactor.Contents(ctx, backup.Configs), counted)
		if stale != "" {
			return "config " + stale, nil
		}
		if err != nil {
			return "", err
		}
		return findStaleNamespace(ctx, java, nactor)
	}
	for {
		stale, err := compare()
		if stale == "" {
			return err
		}
		r.releaseIfStalled(ctx, done)
		if r.configHoldExpired() || wake.Sleep(ctx, 500*time.Millisecond) != nil {
			return fmt.Errorf("%s was not copied; see logs/nacos.log on the Nactor nodes", stale)
		}
	}
}

// findStaleNamespace names a namespace that differs, or returns "". It ignores those that Nactor cannot store.
func findStaleNamespace(ctx context.Context, java, nactor *api.Client) (string, error) {
	copies := map[string]backup.Namespace{}
	for o, err := range nactor.Contents(ctx, backup.Namespaces) {
		if err != nil {
			return "", err
		}
		copies[o.Namespace.ID] = *o.Namespace
	}
	for o, err := range java.Contents(ctx, backup.Namespaces) {
		if err != nil {
			return "", err
		}
		ns := naming.Namespace(*o.Namespace)
		storable := ns.Check() == nil && ns.ID != naming.DefaultNamespace
		if storable && copies[ns.ID] != *o.Namespace {
			return "namespace " + ns.ID, nil
		}
		delete(copies, ns.ID)
	}
	for id := range copies {
		return "namespace " + id, nil
	}
	return "", nil
}
