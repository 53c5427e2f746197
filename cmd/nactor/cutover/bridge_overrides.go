package cutover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// A bridge's copy has the values of its override, but the client that replaces it has not. So a hand-over
// copies the overrides before the switch, and again those that operators have changed until the clients left.

// Overridden is an instance with an override.
type Overridden struct {
	naming.Key
	naming.Addr
	Ephemeral bool
}

// Overrides has a text for each override, which changes with it.
type Overrides map[Overridden]string

// overrideTimeout is how long Java may reject an override, as it does during an election.
const overrideTimeout = 30 * time.Second

// owned leaves out the ephemeral instances that have moved already. Java has their later overrides.
func (all Overrides) owned(local map[naming.Key][]*naming.Instance) []Overridden {
	return slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(o Overridden) bool {
		return o.Ephemeral && !slices.ContainsFunc(local[o.Key], func(in *naming.Instance) bool { return in.Addr() == o.Addr })
	})
}

func (all Overrides) changedSince(before Overrides) []Overridden {
	either := Overrides{}
	maps.Copy(either, before)
	maps.Copy(either, all)
	return slices.DeleteFunc(slices.Collect(maps.Keys(either)), func(o Overridden) bool { return all[o] == before[o] })
}

func (b BridgeHandover) copyOverrides(ctx context.Context, list []Overridden) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelWrites)
	for _, o := range list {
		group.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, overrideTimeout)
			defer cancel()
			if err := wake.Retry(ctx, copyInterval, func() error { return b.CopyOverride(ctx, o) }); err != nil {
				return fmt.Errorf("copy the override of %s:%d of %s: %w", o.IP, o.Port, o.Key, err)
			}
			return nil
		})
	}
	return group.Wait()
}

// repeatOverrides copies the overrides that have changed.
func (b BridgeHandover) repeatOverrides(ctx context.Context, before Overrides) error {
	retry, cancel := context.WithTimeout(ctx, overrideTimeout)
	defer cancel()
	var after Overrides
	err := wake.Retry(retry, copyInterval, func() (err error) {
		after, err = b.Overrides(retry)
		return err
	})
	if err != nil {
		return fmt.Errorf("read the latest overrides: %w", err)
	}
	return b.copyOverrides(ctx, after.changedSince(before))
}
