package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/javanodes"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/sys/wake"
)

// importMetadata imports the metadata of service clusters, which is only available from the last
// Java node's disk, and returns how many clusters it updated. Existing metadata is kept.
func (r *replacement) importMetadata(ctx context.Context) (int, error) {
	otherJavaNode := func(m javanodes.Member) bool { return m.Address != r.Self && !m.Nactor && m.Problem == "" }
	if javahome.MetadataImported(r.Home) || slices.ContainsFunc(r.members, otherJavaNode) {
		return 0, nil // already imported, or the remaining Java nodes have it too
	}
	all, err := javahome.ClusterMetadata(r.Home)
	if err != nil || len(all) == 0 {
		return 0, err
	}
	if err := wake.Retry(ctx, readyInterval, func() error {
		e, err := r.upgradeStatus(ctx, r.Self)
		if err == nil && e.Lead != nil && e.Lead.By == "java" {
			err = errors.New("the Nactor nodes have not taken the lead yet")
		}
		return err
	}); err != nil {
		return 0, err
	}
	nactor := r.adminClient(r.Self)
	var imported atomic.Int64
	var group errgroup.Group
	group.SetLimit(metadataConcurrency)
	for key, clusters := range all {
		group.Go(func() error {
			s, err := nactor.Service(ctx, key)
			if err != nil || s == nil { // nil if the service was removed
				return err
			}
			for name, metadata := range clusters {
				changed, err := setClusterMetadata(ctx, nactor.Client, s, name, metadata)
				if err != nil {
					return fmt.Errorf("set the metadata of cluster %s of service %s: %w", name, key, err)
				}
				if changed {
					imported.Add(1)
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return int(imported.Load()), err
	}
	return int(imported.Load()), javahome.MarkMetadataImported(r.Home)
}

const metadataConcurrency = 16

func setClusterMetadata(
	ctx context.Context, nactor *api.Client, s *api.Service, name string, metadata naming.Metadata,
) (changed bool, err error) {
	cluster := wire.ClusterOf(s.Meta, name)
	if !cluster.Metadata.Empty() {
		return false, nil
	}
	cluster.Metadata = metadata
	return true, nactor.PutCluster(ctx, s.Key, cluster)
}
