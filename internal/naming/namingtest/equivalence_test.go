package namingtest

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/test/harness/randtest"
)

// Readers get the same results from both data models, for the commands that mean the same in both.
// The test avoids the cases in which the models differ by design:
//   - one ip:port in several clusters (1.x keeps them all);
//   - a registration after an operator's edit (2.0 keeps the edit, 1.x the registration);
//   - edits to an address with both an ephemeral and a persistent instance (in 2.0 they share the
//     override);
//   - edits that remove registered metadata keys (2.0 cannot), so a PUT or PATCH includes them all;
//   - registering an unhealthy instance as healthy (1.x keeps the flag until the next beat);
//   - edits to an address that a connection has registered (a standby may take it over later);
//   - services without metadata (only 1.x protects those), so each service starts with some;
//   - removing a service that has instances, and weights between 0 and 0.01.
func TestDataModelsAgree(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		v1, v2 := newWorld(V1), newWorld(V2)
		c := commonSubset{world: v1, edited: map[naming.Addr]bool{}, connected: map[naming.Addr]bool{}}
		both := func(cmd naming.Command) {
			a, b := v1.step(cmd), v2.step(cmd)
			if (a.Err == nil) != (b.Err == nil) {
				t.Fatalf("%T: v1 returns %v, v2 returns %v", cmd, a.Err, b.Err)
			}
			if a.Result.Known != b.Result.Known || a.Result.Interval != b.Result.Interval || len(a.Result.Updated) != len(b.Result.Updated) {
				t.Fatalf("%T: v1 returns %+v, v2 %+v", cmd, a.Result, b.Result)
			}
			if a.Err == nil && !sameEvents(a.Events, b.Events) {
				t.Fatalf("%T: events of v1 %v, of v2 %v", cmd, kinds(a.Events), kinds(b.Events))
			}
			readersAgree(t, v1.view(), v2.view())
		}
		both(naming.CreateService{Meta: Metas().Draw(t, "meta")})
		randomRun(t, FixedClusterAddrs(), func(cmd naming.Command) {
			for _, cmd := range c.adapt(cmd) {
				both(cmd)
			}
		}, func(d time.Duration) {
			ignore := func(naming.Effects) {}
			v1.advance(d, ignore)
			v2.advance(d, ignore)
			readersAgree(t, v1.view(), v2.view())
		})
	})
}

func kinds(events []naming.Event) (ks []naming.EventKind) {
	for _, e := range events {
		ks = append(ks, e.Kind)
	}
	return ks
}

// sameEvents ignores edits: in 2.0, setting an override is an event even if nothing visible
// changes.
func sameEvents(a, b []naming.Event) bool {
	edit := func(e naming.Event) bool { return e.Kind == naming.InstanceMetadataChanged }
	x, y := kinds(slices.DeleteFunc(slices.Clone(a), edit)), kinds(slices.DeleteFunc(slices.Clone(b), edit))
	slices.Sort(x)
	slices.Sort(y)
	return slices.Equal(x, y)
}

// readersAgree compares the results of every kind of query.
func readersAgree(t *rapid.T, a, b *naming.View) {
	t.Helper()
	if a == nil || b == nil {
		if a != b {
			t.Fatalf("only one data model has the service: %s; %s", describe(a), describe(b))
		}
		return
	}
	for _, clusters := range [][]string{nil, {"DEFAULT"}, {"a"}, {"b", "DEFAULT"}, {"none"}} {
		for _, healthyOnly := range []bool{false, true} {
			x, y := a.Select(clusters, healthyOnly), b.Select(clusters, healthyOnly)
			if x.Protected != y.Protected || !slices.EqualFunc(x.Instances, y.Instances, sameInstance) {
				t.Fatalf("clusters %v, healthy only %v: one returns %d (protected %v), the other %d (protected %v)\n%s\n%s",
					clusters, healthyOnly, len(x.Instances), x.Protected, len(y.Instances), y.Protected, describe(a), describe(b))
			}
		}
	}
	if !slices.EqualFunc(a.Instances, b.Instances, sameInstance) {
		t.Fatalf("instances differ:\n%s\n%s", describe(a), describe(b))
	}
}

// commonSubset restricts commands to those that mean the same in both data models.
type commonSubset struct {
	*world
	edited, connected map[naming.Addr]bool
}

// at returns the instances at an address.
func (c *commonSubset) at(addr naming.Addr) (at []*naming.Instance) {
	if v := c.view(); v != nil {
		for _, in := range v.Instances {
			if in.Addr() == addr {
				at = append(at, in)
			}
		}
	}
	return at
}

// adapt rewrites a command so that it means the same in both data models. It returns nil if that is
// impossible.
func (c *commonSubset) adapt(cmd naming.Command) []naming.Command {
	switch x := cmd.(type) {
	case naming.Register:
		if c.edited[x.Instance.Addr()] {
			return nil
		}
		if x.Instance.Client != nil {
			c.connected[x.Instance.Addr()] = true
		}
		for _, in := range c.at(x.Instance.Addr()) {
			if in.Ephemeral == x.Instance.Ephemeral {
				x.Instance.Healthy = in.Healthy
			}
		}
	case naming.Beat:
		if len(c.at(x.Addr)) == 0 && x.Instance != nil && c.edited[x.Addr] {
			return nil
		}
	case naming.Update:
		at := c.at(x.Addr)
		if len(at) != 1 || c.connected[x.Addr] {
			return nil
		}
		x.Override.Metadata = at[0].Metadata.Merge(x.Override.Metadata)
		c.edited[x.Addr] = true
		return []naming.Command{x}
	case naming.Patch:
		at := c.at(x.Addr)
		if len(at) != 1 || c.connected[x.Addr] {
			return nil
		}
		if x.Metadata != nil {
			m := at[0].Metadata.Merge(*x.Metadata)
			x.Metadata = &m
		}
		c.edited[x.Addr] = true
		return []naming.Command{x}
	case naming.Reset: // 1.x has edited the registration
		return nil
	case naming.EditMetadata:
		return c.adaptEdit(x)
	case naming.CreateService:
		return []naming.Command{x} // rejected by both
	case naming.RemoveService:
		if c.Len() > 0 {
			return nil
		}
		return []naming.Command{x, naming.CreateService{Meta: naming.ServiceMeta{ProtectThreshold: 0.5}}}
	}
	return []naming.Command{cmd}
}

func (c *commonSubset) adaptEdit(x naming.EditMetadata) []naming.Command {
	if x.Remove {
		x.Metadata = naming.NewMetadata(slices.DeleteFunc(x.Metadata.Pairs(), func(p naming.Pair) bool {
			return !slices.ContainsFunc(operatorPairs, func(o naming.Pair) bool { return o.Key == p.Key })
		})...)
	}
	all := len(x.Targets) == 0
	if all {
		for _, in := range c.view().Instances {
			if len(c.at(in.Addr())) > 1 || c.connected[in.Addr()] {
				return nil
			}
			c.edited[in.Addr()] = true
		}
		return []naming.Command{x}
	}
	x.Targets = slices.DeleteFunc(x.Targets, func(a naming.Addr) bool { return len(c.at(a)) != 1 || c.connected[a] })
	if len(x.Targets) == 0 {
		return nil
	}
	for _, a := range x.Targets {
		c.edited[a] = true
	}
	return []naming.Command{x}
}
