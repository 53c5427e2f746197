package replace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/distro/handover"
	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// The steps of [replacement] that copy the Java nodes' embedded storage.

// takeKept waits until the cluster of ours has what the last Java node keeps in itself.
func (r *replacement) takeKept(ctx context.Context) (string, error) {
	if r.cfg.Storage != settings.Embedded {
		return "they are in the common database", nil
	}
	if len(r.nodes().Nodes) > 1 {
		return "the other Java nodes answer for them", nil
	}
	i := slices.IndexFunc(r.members, func(m handover.Member) bool { return m.Ours })
	java := r.newClient(r.self, api.Options{Patience: retryTimeout, Token: r.token}).Client
	defer java.Close()
	err := r.sameConfigurations(ctx, java, r.askOurs(r.members[i].Address).Client)
	if err != nil {
		r.copied = ""
	}
	if err == nil && !r.cfg.Access.Required { // else they are copied all the time
		err = r.env.CopyUsers(ctx, java, r.members[i].Address, r.operator)
	}
	if err != nil && r.skipCopy {
		return fmt.Sprintf("what was copied before counts (%v)", err), nil
	}
	if err != nil {
		return "", fmt.Errorf("if what was copied before will do, add --skip-copy: %w", err)
	}
	return "all are copied", nil
}

// retryTimeout is how long a copy retries a node that has responded before, as during an election.
const retryTimeout = 20 * time.Second

// copyTime is how long it may take to copy all configurations.
const copyTime = 10 * time.Minute

// sameConfigurations waits until ours are those of the Java node.
func (r *replacement) sameConfigurations(ctx context.Context, java, ours *api.Client) error {
	limit := copyTime
	if r.skipCopy {
		limit = 3 * time.Second
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var failed error
	err := poll(ctx, 500*time.Millisecond, func() error {
		var behind string
		if r.copied, failed = java.Revision(ctx); failed == nil {
			behind, failed = backup.Difference(ours.Contents(ctx, backup.Configurations), java.Contents(ctx, backup.Configurations))
		}
		if behind == "" {
			return nil
		}
		return fmt.Errorf("the configuration %s was not copied; logs/nacos.log of the nodes of Nactor may say why", behind)
	})
	return cmp.Or(failed, err)
}
