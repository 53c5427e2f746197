package handover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/migrate/copies"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// A bridge's copy has the values of its override, but the client that replaces it has not. So a hand-over
// copies the overrides before the switch, and again those that operators have changed by the time it sends the clients away.

// InstanceKey identifies an instance.
type InstanceKey struct {
	naming.Key
	naming.Addr
	Ephemeral bool
}

// Overrides has a text for each override, which changes with it.
type Overrides map[InstanceKey]string

const (
	// overrideTimeout is how long Java may reject overrides, as it does during an election.
	overrideTimeout = 30 * time.Second
	// overridesPerRead keeps both the reads of a large service few, and their values fresh.
	overridesPerRead = 16
)

// staying returns the overrides of persistent instances, and of those whose clients have yet to arrive in Java.
// For the others, Java may have later ones.
func (all Overrides) staying(local map[naming.Key][]*naming.Instance, arrived map[InstanceKey]bool) Overrides {
	here := map[InstanceKey]bool{}
	for key, instances := range local {
		for _, in := range instances {
			here[InstanceKey{key, in.Addr(), true}] = true
		}
	}
	out := maps.Clone(all)
	maps.DeleteFunc(out, func(o InstanceKey, _ string) bool { return o.Ephemeral && (!here[o] || arrived[o]) })
	return out
}

// overrideCopier remembers what the first copy has seen.
type overrideCopier struct {
	handover
	arrived      map[InstanceKey]bool
	seen, copied Overrides

	mu      sync.Mutex
	pending Overrides // what the second copy has yet to write; nil until it knows
}

// withoutPending leaves out the services whose overrides may still be copied.
func (c *overrideCopier) withoutPending(all nacosclient.Registered) nacosclient.Registered {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending == nil {
		return nil
	}
	all = maps.Clone(all)
	for o := range c.pending {
		delete(all, o.Key)
	}
	return all
}

func (c *overrideCopier) setPending(all Overrides) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = Overrides{}
	maps.Copy(c.pending, all)
}

func (c *overrideCopier) finish(done []InstanceKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, o := range done {
		delete(c.pending, o)
	}
}

func (c *overrideCopier) first(ctx context.Context, local map[naming.Key][]*naming.Instance) (err error) {
	c.seen, err = c.read(ctx)
	if err != nil {
		return err
	}
	c.copied = c.seen.staying(local, c.arrived)
	group, ctx := errgroup.WithContext(ctx) // a rerun repeats all of it
	c.write(ctx, c.copied, group, func(err error) error { return err })
	return group.Wait()
}

// again copies the overrides that have changed, and those whose instances are new.
func (c *overrideCopier) again(ctx context.Context, local map[naming.Key][]*naming.Instance) error {
	now, err := c.read(ctx)
	if err != nil {
		return err
	}
	due := now.staying(local, c.arrived)
	maps.DeleteFunc(due, func(o InstanceKey, _ string) bool { return c.copied[o] != "" })
	for _, either := range []Overrides{c.seen, now} {
		for o := range either {
			if now[o] != c.seen[o] {
				due[o] = now[o]
			}
		}
	}
	c.setPending(due)
	var group errgroup.Group
	c.write(ctx, due, &group, func(err error) error {
		c.Warn(err)
		return errors.New("some overrides have not reached Nacos, and a rerun may not copy them: repeat those edits there")
	})
	return group.Wait()
}

func (c *overrideCopier) read(ctx context.Context) (all Overrides, err error) {
	ctx, cancel := context.WithTimeout(ctx, overrideTimeout)
	defer cancel()
	err = wake.Retry(ctx, retryInterval, func() (err error) {
		all, err = c.nactor.Overrides(ctx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the overrides: %w", err)
	}
	return all, nil
}

// copy gives Java the overrides of some instances of one service. The bridge would take an outdated value for an
// edit in Nacos, and copy it back, so copy reads the instances just before it writes.
func (c *overrideCopier) copy(ctx context.Context, list []InstanceKey) error {
	instances, err := c.nactor.Overridden(ctx, list)
	if err != nil {
		return err
	}
	for _, in := range instances {
		if err := c.java.WriteInstance(ctx, http.MethodPut, list[0].Key, in); err != nil {
			return fmt.Errorf("%s:%d: %w", in.IP, in.Port, err)
		}
	}
	return nil
}

// write copies overrides in a group, whose error comes from failed.
func (c *overrideCopier) write(ctx context.Context, all Overrides, group *errgroup.Group, failed func(error) error) {
	byService := map[naming.Key][]InstanceKey{}
	for o := range all {
		byService[o.Key] = append(byService[o.Key], o)
	}
	group.SetLimit(copies.ParallelWrites)
	for key, list := range byService {
		for chunk := range slices.Chunk(list, overridesPerRead) {
			group.Go(func() error {
				ctx, cancel := context.WithTimeout(ctx, overrideTimeout)
				defer cancel()
				defer c.finish(chunk)
				if err := wake.Retry(ctx, retryInterval, func() error { return c.copy(ctx, chunk) }); err != nil {
					return failed(fmt.Errorf("copy the overrides of %s to Nacos: %w", key, err))
				}
				return nil
			})
		}
	}
}
