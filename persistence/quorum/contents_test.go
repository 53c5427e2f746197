package quorum

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/persistence/entries"
	"nactor/persistence/records"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// A config published on any node is visible on all nodes, and their watchers are notified.
func TestClusterConfigs(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		c.leader()
		notified := make([]chan []configs.Key, len(c.nodes))
		for i, n := range c.nodes {
			notified[i] = make(chan []configs.Key, 16)
			n.Configurations().OnChange(func(keys []configs.Key) { notified[i] <- keys })
		}
		for i, n := range c.nodes {
			p := configs.Publish{Name: configs.Name{Key: configs.Key{Group: "G", DataID: fmt.Sprint(i)}}, Content: "x"}
			s := n.Configurations()
			if err := s.Change(t.Context(), []configs.Name{p.Name}, func(current []*configs.Config) (configs.Changes, error) { return p.Apply(current[0], 1) }); err != nil {
				t.Fatal(err)
			}
			if got, err := s.Get(p.Name); got == nil || err != nil {
				t.Errorf("node %d cannot read what it published: %v", i, err)
			}
			for j, other := range c.nodes {
				if keys := <-notified[j]; len(keys) != 1 || keys[0] != p.Key {
					t.Errorf("node %d notified of %v", j, keys)
				}
				if got, err := other.Configurations().Get(p.Name); got == nil || err != nil {
					t.Errorf("node %d notified of a config that it cannot read: %v", j, err)
				}
			}
		}
		// A restore writes only the history of a deleted config.
		deleted := &configs.HistoryEntry{Key: configs.Key{Group: "G", DataID: "deleted"}, Op: configs.Deleted, Modified: 1}
		if err := c.nodes[0].Configurations().Change(t.Context(), []configs.Name{{Key: deleted.Key}}, func([]*configs.Config) (configs.Changes, error) {
			return configs.Changes{History: []*configs.HistoryEntry{deleted}}, nil
		}); err != nil {
			t.Fatal(err)
		}
		for j := range c.nodes {
			if keys := <-notified[j]; len(keys) != 1 || keys[0] != deleted.Key {
				t.Errorf("node %d notified of %v", j, keys)
			}
		}
	})
}

// The largest content can be replaced on any node, although the old content goes into the
// history.
func TestClusterLargestConfig(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		c.leader()
		n := configs.Name{Key: configs.Key{Group: "G", DataID: "large"}}
		for i := range c.nodes {
			p := configs.Publish{Name: n, Content: strings.Repeat(fmt.Sprint(i), entries.MaxBatch-4<<10)}
			s := c.nodes[i].Configurations()
			if err := s.Change(t.Context(), []configs.Name{n}, func(current []*configs.Config) (configs.Changes, error) { return p.Apply(current[0], 1) }); err != nil {
				t.Fatal(err)
			}
			if got, err := s.Get(n); err != nil || got.Content != p.Content {
				t.Fatalf("the content is not what was published: %v", err)
			}
		}
	})
}

// A cluster can write the largest allowed import, with its history.
func TestClusterLargestImport(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 1, nil)
		c.leader()
		s := c.nodes[0].Configurations()
		var list []*configs.Publish
		var names []configs.Name
		for i, size := range []int{2 << 20, 2 << 20, 1 << 20} {
			p := &configs.Publish{Name: configs.Name{Key: configs.Key{Group: "G", DataID: fmt.Sprint(i)}}, Content: strings.Repeat("x", size)}
			list, names = append(list, p), append(names, p.Name)
		}
		if err := s.Change(t.Context(), names, func(current []*configs.Config) (configs.Changes, error) {
			changes, _, err := configs.PlanImport(list, current, configs.Abort, 1)
			return changes, err
		}); err != nil {
			t.Fatal(err)
		}
		for _, p := range list {
			if got, err := s.Get(p.Name); err != nil || got == nil || got.Content != p.Content {
				t.Errorf("%s is not what was imported: %v", p.DataID, err)
			}
			history, _, err := s.History(p.Key, configs.MainHistory, 0, 1)
			if err != nil || len(history) != 1 {
				t.Fatalf("%s has %d entries in its history: %v", p.DataID, len(history), err)
			}
			if first, err := s.HistoryEntry(p.Key, history[0].ID); err != nil || first.Content != p.Content {
				t.Errorf("the history of %s lacks its content: %v", p.DataID, err)
			}
		}
	})
}

// Changes from all nodes are applied, each node sees its own immediately, and only one of several
// conflicting changes succeeds.
func TestClusterAccounts(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		c := newTestCluster(t, 3, nil)
		c.leader()
		var all []*records.Accounts
		for _, n := range c.nodes {
			a, err := records.OpenAccounts(n)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, a)
		}
		ctx := t.Context()
		var first atomic.Int64
		var group sync.WaitGroup
		for i, a := range all {
			group.Go(func() {
				name := fmt.Sprintf("admin%d", i)
				switch err := a.Change(ctx, auth.FirstAdmin{User: auth.User{Name: name}}); {
				case err == nil:
					first.Add(1)
				case errdefs.KindOf(err) != errdefs.KindInvalid:
					t.Error(err)
				}
				name = fmt.Sprintf("user%d", i)
				if err := a.Change(ctx, auth.CreateUser{User: auth.User{Name: name}}); err != nil {
					t.Error(err)
				}
				if _, ok := a.Accounts().User(name); !ok {
					t.Errorf("node %d does not see its own change", i)
				}
			})
		}
		group.Wait()
		if first.Load() != 1 {
			t.Errorf("there are %d first administrators", first.Load())
		}
		for _, a := range all {
			proctest.Eventually(t, waitTimeout, "all users on all nodes", func() bool { return len(a.Accounts().Tables().Users) == 4 })
		}
	})
}

func TestUnknownFieldsSurviveInACluster(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T) {
		storetest.CheckKeepsUnknown(t, newTestCluster(t, 1, nil).leader())
	})
}
