package reconcile

import (
	"cmp"
	"slices"

	"nactor/internal/naming"
)

// Plan returns the commands that turn one view of a service into another. A nil view means that the
// service does not exist. The commands are idempotent.
func Plan(want, have *naming.View) []naming.Command {
	if want == nil {
		if have == nil {
			return nil
		}
		return append(deregistrations(&naming.View{}, have), naming.RemoveService{})
	}
	commands := planMeta(want.Meta, have)
	if have == nil {
		have = &naming.View{}
	}
	for _, in := range want.Instances {
		old := find(have, in)
		if old == nil || DiffInstance(old, in, Health) != 0 || in.Ephemeral && old.Healthy != in.Healthy {
			registered := *in // the registry takes ownership
			commands = append(commands, naming.Register{Instance: &registered})
		}
		if old != nil && !in.Ephemeral && old.Healthy != in.Healthy { // Register does not change persistent health
			commands = append(commands, naming.SetHealth{Addr: in.Addr(), Healthy: in.Healthy, Probe: true})
		}
	}
	return append(commands, deregistrations(want, have)...)
}

func deregistrations(want, have *naming.View) (commands []naming.Command) {
	for _, in := range have.Instances {
		if find(want, in) == nil {
			commands = append(commands, naming.Deregister{Addr: in.Addr(), Ephemeral: in.Ephemeral})
		}
	}
	return commands
}

func find(v *naming.View, in *naming.Instance) *naming.Instance {
	i, found := slices.BinarySearchFunc(v.Instances, in, (*naming.Instance).Compare)
	if !found {
		return nil
	}
	return v.Instances[i]
}

// planMeta returns the commands that update a service's settings.
func planMeta(meta *naming.ServiceMeta, v *naming.View) (commands []naming.Command) {
	var stored *naming.ServiceMeta
	if v != nil {
		stored = v.Meta
	}
	if meta == nil && stored == nil {
		return nil
	}
	want, have := orDefault(meta), orDefault(stored) // without meta it is reset: removing the service would remove its instances
	if v == nil {
		return []naming.Command{naming.CreateService{Meta: want}}
	}
	wantClusters, haveClusters := want.Clusters, have.Clusters
	want.Clusters = nil
	if stored == nil || diffSettings(want, have) != 0 {
		commands = append(commands, naming.UpdateService{Meta: want})
	}
	var names []string
	for _, c := range slices.Concat(wantClusters, haveClusters) {
		names = append(names, c.Name)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if c := clusterOrDefault(wantClusters, name); diffCluster(c, clusterOrDefault(haveClusters, name)) != 0 {
			commands = append(commands, naming.UpdateCluster{Cluster: c})
		}
	}
	return commands
}

func orDefault(meta *naming.ServiceMeta) (m naming.ServiceMeta) {
	if meta != nil {
		m = *meta
	}
	m.Selector.Type = cmp.Or(m.Selector.Type, "none")
	return m
}

func clusterOrDefault(list []naming.ClusterMeta, name string) naming.ClusterMeta {
	for _, c := range list {
		if c.Name == name {
			return c
		}
	}
	return naming.ClusterMeta{Name: name, CheckPort: 80, UseInstancePort: true, Checker: naming.HealthChecker{Type: "TCP"}}
}
