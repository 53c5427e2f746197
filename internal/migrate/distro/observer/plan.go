package observer

import (
	"slices"

	"nactor/internal/naming"
)

// Plan returns the commands that make a service of the registry what the Java nodes hold of it. nil
// is a service that is not there. Carried out again they change nothing.
//
// Persistent instances stay when the Java nodes do not know the service at all: they lose such services by
// themselves when a node stops, and what is lost here too cannot be brought back.
func Plan(java, ours *naming.View) []naming.Command {
	if java == nil {
		if ours == nil {
			return nil
		}
		java = &naming.View{}
		for _, in := range ours.Instances {
			if !in.Ephemeral {
				java.Instances = append(java.Instances, in)
			}
		}
		switch {
		case len(java.Instances) > 0:
			java.Meta = ours.Meta
		case ours.Meta != nil:
			return []naming.Command{naming.RemoveService{}}
		}
	}
	commands := planMeta(java.Meta, ours)
	if ours == nil {
		ours = &naming.View{}
	}
	for _, in := range java.Instances {
		held := find(ours, in)
		same := held != nil && held.Weight == in.Weight && held.Enabled == in.Enabled && held.Metadata.Equal(in.Metadata)
		if !same || in.Ephemeral && held.Healthy != in.Healthy {
			registered := *in // the registry keeps it
			commands = append(commands, naming.Register{Instance: &registered})
		}
		if held != nil && !in.Ephemeral && held.Healthy != in.Healthy { // a registration leaves it as it is
			commands = append(commands, naming.SetHealth{Addr: in.Addr(), Healthy: in.Healthy, Probe: true})
		}
	}
	for _, in := range ours.Instances {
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

// planMeta returns the commands about what operators have said of a service.
func planMeta(java *naming.ServiceMeta, ours *naming.View) []naming.Command {
	switch {
	case java == nil && (ours == nil || ours.Meta == nil):
		return nil
	case java == nil:
		java = &naming.ServiceMeta{} // that it was created cannot be taken back without its instances
	}
	want := *java
	if want.Selector.Type == "" {
		want.Selector.Type = "none"
	}
	if ours == nil {
		return []naming.Command{naming.CreateService{Meta: want}}
	}
	var have naming.ServiceMeta
	if ours.Meta != nil {
		have = *ours.Meta
	}
	var commands []naming.Command
	plain := func(m naming.ServiceMeta) *naming.ServiceMeta { m.Clusters = nil; return &m }
	if ours.Meta == nil || !plain(want).Same(plain(have)) {
		commands = append(commands, naming.UpdateService{Meta: *plain(want)})
	}
	one := func(c naming.ClusterMeta) *naming.ServiceMeta {
		return &naming.ServiceMeta{Clusters: []naming.ClusterMeta{c}}
	}
	named := func(list []naming.ClusterMeta, name string) naming.ClusterMeta {
		for _, c := range list {
			if c.Name == name {
				return c
			}
		}
		return naming.ClusterMeta{Name: name, CheckPort: 80, UseInstancePort: true, Checker: naming.HealthChecker{Type: "TCP"}}
	}
	for _, c := range want.Clusters {
		if !one(c).Same(one(named(have.Clusters, c.Name))) {
			commands = append(commands, naming.UpdateCluster{Cluster: c})
		}
	}
	for _, c := range have.Clusters { // that operators have set up here and not there
		if !slices.ContainsFunc(want.Clusters, func(w naming.ClusterMeta) bool { return w.Name == c.Name }) && !one(c).Same(one(named(nil, c.Name))) {
			commands = append(commands, naming.UpdateCluster{Cluster: named(nil, c.Name)})
		}
	}
	return commands
}
