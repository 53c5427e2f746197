package observer

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// configSync records the last copy of the Java nodes' configs: its revision, the version of the
// [Lead] at the time, and when it was made.
type configSync struct {
	revision string
	lead     uint64
	at       time.Time
}

// fullCompareInterval is how often all configs are compared even if the revision is unchanged. The
// revision includes timestamps from the Java nodes, whose clocks may be skewed.
const fullCompareInterval = time.Minute

// CopyConfigs replaces the local namespaces and configs with those in the Java nodes' embedded
// storage while the Java nodes lead, so that Nactor can serve them as soon as the last Java node
// stops. One node does this for the whole cluster.
func (o *Observer) CopyConfigs(ctx context.Context, local *server.Server) error {
	java := o.NodesFor(naming.Key{})
	up := slices.IndexFunc(java, func(address string) bool { return o.Client.Node(address).CheckUp(ctx) == nil })
	if !o.Lead().Java || up < 0 { // they may still be loading their storage
		return nil
	}
	from := &leadingSource{o.Client.Catalog(java[up]), o}
	defer from.Close()
	current, err := from.Revision(ctx)
	if err != nil || current == o.lastConfigSync.revision && o.Lead().version == o.lastConfigSync.lead && time.Since(o.lastConfigSync.at) < fullCompareInterval {
		return err
	}
	revision, skipped, err := local.Mirror(ctx, from)
	if err != nil {
		return fmt.Errorf("copy the configurations of the Java nodes: %w", err)
	}
	o.lastConfigSync = configSync{revision, o.Lead().version, time.Now()}
	for _, err := range skipped {
		o.Logger.Warn("cannot copy an item from the Java nodes; it will be lost when the last of them stops", "err", err)
	}
	return nil
}

// VerifyConfigs returns an error unless the Java nodes have exactly the local configs. Any
// difference would be overwritten as soon as the Java nodes lead.
func (o *Observer) VerifyConfigs(ctx context.Context, local *server.Server) error {
	java := o.JavaNodes()
	if len(java) == 0 {
		return nil // SetLead reports this case
	}
	c := o.Client.Catalog(java[0])
	defer c.Close()
	differs, err := backup.FindDifference(local.Contents(backup.Configs), c.Contents(ctx, backup.Configs))
	if err != nil {
		return naming.Unavailable("list the configs of the Java nodes: %w; try again in a moment", err)
	}
	if differs != "" {
		return naming.Unavailable("config %s differs on the Java nodes: update it there (nactor upgrade return does this) and try again", differs)
	}
	return nil
}

// leadingSource reads from a Java node and fails once the Java nodes no longer lead, because the
// local data is newer from then on.
type leadingSource struct {
	*nacosclient.Client
	observer *Observer
}

func (l *leadingSource) Contents(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		for o, err := range l.Client.Contents(ctx, kind) {
			if !l.observer.Lead().Java {
				o, err = nil, errors.New("the Java nodes no longer lead")
			}
			if !yield(o, err) {
				return
			}
		}
	}
}
