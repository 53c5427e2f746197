package observer

import (
	"slices"

	"nactor/internal/naming"
)

// Plan returns the commands that make the local view of a service match that of the Java nodes. A
// nil view means that the service does not exist. The commands are idempotent.
//
// Persistent instances are kept if the Java nodes do not know the service at all. Java nodes can
// lose such services when a node stops, and the local copy may be the last one.
func Plan(java, local *naming.View) []naming.Command {
	if java == nil {
		if local == nil {
			return nil
		}
		java = &naming.View{}
		for _, in := range local.Instances {
			if !in.Ephemeral {
				java.Instances = append(java.Instances, in)
			}
		}
		switch {
		case len(java.Instances) > 0:
			java.Meta = local.Meta
		case local.Meta != nil:
			return []naming.Command{naming.RemoveService{}}
		}
	}
	commands := planMeta(java.Meta, local)
	if local == nil {
		local = &naming.View{}
	}
	for _, in := range java.Instances {
		existing := find(local, in)
		same := existing != nil && existing.Weight == in.Weight && existing.Enabled == in.Enabled && existing.Metadata.Equal(in.Metadata)
		if !same || in.Ephemeral && existing.Healthy != in.Healthy {
			registered := *in // the registry takes ownership
			commands = append(commands, naming.Register{Instance: &registered})
		}
		if existing != nil && !in.Ephemeral && existing.Healthy != in.Healthy { // Register does not change persistent health
			commands = append(commands, naming.SetHealth{Addr: in.Addr(), Healthy: in.Healthy, Probe: true})
		}
	}
	for _, in := range local.Instances {
		if find(java, in) == nil {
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
func planMeta(java *naming.ServiceMeta, local *naming.View) []naming.Command {
	switch {
	case java == nil && (local == nil || local.Meta == nil):
		return nil
	case java == nil:
		java = &naming.ServiceMeta{} // reset it: removing the service would remove its instances
	}
	want := *java
	if want.Selector.Type == "" {
		want.Selector.Type = "none"
	}
	if local == nil {
		return []naming.Command{naming.CreateService{Meta: want}}
	}
	var have naming.ServiceMeta
	if local.Meta != nil {
		have = *local.Meta
	}
	var commands []naming.Command
	withoutClusters := func(m naming.ServiceMeta) *naming.ServiceMeta { m.Clusters = nil; return &m }
	if local.Meta == nil || !withoutClusters(want).Same(withoutClusters(have)) {
		commands = append(commands, naming.UpdateService{Meta: *withoutClusters(want)})
	}
	asMeta := func(c naming.ClusterMeta) *naming.ServiceMeta {
		return &naming.ServiceMeta{Clusters: []naming.ClusterMeta{c}}
	}
	clusterOrDefault := func(list []naming.ClusterMeta, name string) naming.ClusterMeta {
		for _, c := range list {
			if c.Name == name {
				return c
			}
		}
		return naming.ClusterMeta{Name: name, CheckPort: 80, UseInstancePort: true, Checker: naming.HealthChecker{Type: "TCP"}}
	}
	for _, c := range want.Clusters {
		if !asMeta(c).Same(asMeta(clusterOrDefault(have.Clusters, c.Name))) {
			commands = append(commands, naming.UpdateCluster{Cluster: c})
		}
	}
	for _, c := range have.Clusters { // reset clusters that are configured only locally
		if !slices.ContainsFunc(want.Clusters, func(w naming.ClusterMeta) bool { return w.Name == c.Name }) && !asMeta(c).Same(asMeta(clusterOrDefault(nil, c.Name))) {
			commands = append(commands, naming.UpdateCluster{Cluster: clusterOrDefault(nil, c.Name)})
		}
	}
	return commands
}
