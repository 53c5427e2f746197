package replace

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"nactor/internal/backup"
	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// The steps of [replacement] that copy the Java nodes' embedded storage.

// copyEmbedded ensures that Nactor has the configs and users in the last Java node's embedded
// storage.
func (r *replacement) copyEmbedded(ctx context.Context) (string, error) {
	if r.cfg.Storage != settings.Embedded {
		return "they are in the shared database", nil
	}
	if len(r.javaCluster().Nodes) > 1 {
		return "the other Java nodes serve them", nil
	}
	if leads, err := r.nactorLeads(ctx); err != nil || leads {
		return "Nactor leads, and has its own", err
	}
	nactor := r.otherNactorNodes()[0]
	java := r.newClient(r.self, api.Options{RetryTimeout: retryTimeout, Token: r.token}).Client
	defer java.Close()
	err := r.awaitConfigs(ctx, java, r.adminClient(nactor).Client)
	if err != nil {
		r.copiedRevision = ""
	}
	if err == nil && !r.cfg.Access.Required { // with authentication they are copied continuously
		err = r.env.CopyUsers(ctx, java, nactor, r.operatorToken)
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

// copyTimeout limits the copy of all configs.
const copyTimeout = 10 * time.Minute

// awaitConfigs waits until Nactor's configs match those of the Java node.
func (r *replacement) awaitConfigs(ctx context.Context, java, nactor *api.Client) error {
	timeout := copyTimeout
	if r.skipCopy {
		timeout = 3 * time.Second
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var readErr error
	err := poll(ctx, 500*time.Millisecond, func() error {
		var stale string
		if r.copiedRevision, readErr = java.Revision(ctx); readErr == nil {
			stale, readErr = backup.FindDifference(nactor.Contents(ctx, backup.Configs), java.Contents(ctx, backup.Configs))
		}
		if stale == "" {
			return nil
		}
		return fmt.Errorf("config %s was not copied; see logs/nacos.log on the Nactor nodes", stale)
	})
	return cmp.Or(readErr, err)
}
