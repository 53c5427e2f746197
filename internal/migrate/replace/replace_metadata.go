package replace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"nactor/internal/migrate/distro/handover"
	"nactor/internal/migrate/javahome"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// takeMetadata gives the clusters of services the metadata that only the disk of the last Java node tells, and returns how
// many got some. What they have already stays.
func (r *replacement) takeMetadata(ctx context.Context) (int, error) {
	if javahome.MetadataTaken(r.home) || slices.ContainsFunc(r.members, func(m handover.Member) bool { return m.Address != r.self && !m.Ours && m.Problem == "" }) {
		return 0, nil // the Java nodes that are left have it, too
	}
	all, err := javahome.ClusterMetadata(r.home)
	if err != nil || len(all) == 0 {
		return 0, err
	}
	if err := poll(ctx, readyInterval, func() error {
		e, err := r.upgradeAt(ctx, r.self)
		if err == nil && e.Lead != nil && e.Lead.By == "java" {
			err = errors.New("the nodes of Nactor do not decide about services yet")
		}
		return err
	}); err != nil {
		return 0, err
	}
	ours := r.askOurs(r.self)
	var given atomic.Int64
	var work errgroup.Group
	work.SetLimit(metadataAtOnce)
	for key, clusters := range all {
		work.Go(func() error {
			s, err := ours.Service(ctx, key)
			if err != nil || s == nil { // it was removed
				return err
			}
			for name, metadata := range clusters {
				changed, err := giveMetadata(ctx, ours.Client, s, name, metadata)
				if err != nil {
					return fmt.Errorf("give cluster %s of service %s its metadata: %w", name, key, err)
				}
				if changed {
					given.Add(1)
				}
			}
			return nil
		})
	}
	if err := work.Wait(); err != nil {
		return int(given.Load()), err
	}
	return int(given.Load()), javahome.TakeMetadata(r.home)
}

const metadataAtOnce = 16

func giveMetadata(ctx context.Context, ours *api.Client, s *api.Service, name string, metadata naming.Metadata) (changed bool, err error) {
	cluster := wire.ClusterOf(s.Meta, name)
	if len(cluster.Metadata) > 0 {
		return false, nil
	}
	cluster.Metadata = metadata
	return true, ours.PutCluster(ctx, s.Key, cluster)
}
