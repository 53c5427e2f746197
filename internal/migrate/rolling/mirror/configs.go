package mirror

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/mixed"
	"nactor/internal/nacosclient"
)

// configSync records the last copy of the Java nodes' configs: its revision, the version of the
// [mixed.Lead] at the time, and when it was made.
type configSync struct {
	revision string
	lead     uint64
	at       time.Time
}

// ConfigsLead returns the version of the lead under which the configs were last copied, or 0. Only
// the goroutine that calls CopyConfigs may call it.
func (r *Reconciler) ConfigsLead() uint64 { return r.lastConfigSync.lead }

// fullCompareInterval is how often all configs are compared even if the revision is unchanged. The
// revision includes timestamps from the Java nodes, whose clocks may be skewed.
const fullCompareInterval = time.Minute

// CopyConfigs replaces the local namespaces and configs with those in the Java nodes' embedded
// storage while the Java nodes lead, so that Nactor can serve them as soon as the last Java node
// stops. One node does this for the whole cluster.
func (r *Reconciler) CopyConfigs(ctx context.Context) error {
	java := r.JavaNodesByUptime()
	up := slices.IndexFunc(java, func(address string) bool { return r.Client.Node(address).CheckUp(ctx) == nil })
	if !r.Lead().Java || up < 0 { // they may still be loading their storage
		return nil
	}
	from := &leadingSource{Client: r.Client.Catalog(java[up]), state: r.State}
	defer from.Close()
	current, err := from.Revision(ctx)
	if err != nil {
		return err
	}
	unchanged := current == r.lastConfigSync.revision && r.Lead().Version == r.lastConfigSync.lead
	if unchanged && time.Since(r.lastConfigSync.at) < fullCompareInterval {
		return nil
	}
	outcome, err := reconcile.Configs(ctx, from, r.Embedded)
	if err != nil {
		return fmt.Errorf("copy the configurations of the Java nodes: %w", err)
	}
	r.lastConfigSync = configSync{current, r.Lead().Version, time.Now()}
	for _, err := range outcome.Skipped {
		r.Logger.Warn("cannot copy an item from the Java nodes; it will be lost when the last of them stops", "err", err)
	}
	return nil
}

// leadingSource reads from a Java node. It fails once the Java nodes no longer lead, because the
// local data is newer from then on.
type leadingSource struct {
	*nacosclient.Client
	state *mixed.State
}

func (l *leadingSource) Contents(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		for o, err := range l.Client.Contents(ctx, kind) {
			if !l.state.Lead().Java {
				o, err = nil, errors.New("the Java nodes no longer lead")
			}
			if !yield(o, err) {
				return
			}
		}
	}
}
