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

// knownConfigs says which revision of the configurations of the Java nodes was copied, in which lead, and when.
type knownConfigs struct {
	revision string
	lead     uint64
	at       time.Time
}

// compareAnyway is how often all is compared although the revision is the same: some of it is times of the
// Java nodes, whose clocks differ.
const compareAnyway = time.Minute

// CopyConfigurations makes the namespaces and configurations of this cluster those of the Java nodes, where
// these lead and keep them in themselves: clients read them here as soon as the last Java node has gone. One
// node of ours does so for all.
func (o *Observer) CopyConfigurations(ctx context.Context, ours *server.Server) error {
	java := o.For(naming.Key{})
	up := slices.IndexFunc(java, func(address string) bool { return o.Client.Node(address).Up(ctx) == nil })
	if !o.Lead().Java || up < 0 { // they may still read what they keep
		return nil
	}
	from := &led{o.Client.Catalog(java[up]), o}
	defer from.Close()
	now, err := from.Revision(ctx)
	if err != nil || now == o.known.revision && o.Lead().version == o.known.lead && time.Since(o.known.at) < compareAnyway {
		return err
	}
	revision, left, err := ours.Mirror(ctx, from)
	if err != nil {
		return fmt.Errorf("copy the configurations of the Java nodes: %w", err)
	}
	o.known = knownConfigs{revision, o.Lead().version, time.Now()}
	for _, err := range left {
		o.Logger.Warn("something that the Java nodes keep cannot be kept here: it is lost when the last of them goes", "err", err)
	}
	return nil
}

// KnowConfigurations is an error unless the Java nodes have exactly the configurations of this cluster, which would
// forget the others as soon as they lead.
func (o *Observer) KnowConfigurations(ctx context.Context, ours *server.Server) error {
	java := o.Java()
	if len(java) == 0 {
		return nil // SetLead says so
	}
	c := o.Client.Catalog(java[0])
	defer c.Close()
	differs, err := backup.Difference(ours.Contents(backup.Configurations), c.Contents(ctx, backup.Configurations))
	if err != nil {
		return naming.Unavailable("look which configurations the Java nodes have: %w; try again in a moment", err)
	}
	if differs != "" {
		return naming.Unavailable("the Java nodes do not have the configuration %s as it is here: change it there (nactor upgrade return does), and try again", differs)
	}
	return nil
}

// led reads a Java node as long as those lead: after that, what is here is newer.
type led struct {
	*nacosclient.Client
	observer *Observer
}

func (l *led) Contents(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		for o, err := range l.Client.Contents(ctx, kind) {
			if !l.observer.Lead().Java {
				o, err = nil, errors.New("they do not lead any more")
			}
			if !yield(o, err) {
				return
			}
		}
	}
}
