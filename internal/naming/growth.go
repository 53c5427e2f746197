package naming

import (
	"cmp"
	"slices"
)

// Growth estimates what a command adds to a service, whose view may be nil: the number of instances, services,
// clusters and overrides, and the bytes of metadata. It is zero for one that repeats or removes what is listed.
func Growth(v *View, cmd Command) (items, metadata int) {
	var meta ServiceMeta
	if v != nil && v.Meta != nil {
		meta = *v.Meta
	}
	switch c := cmd.(type) {
	case InDataModel:
		return Growth(v, c.Command)
	case Register:
		return InstanceGrowth(v, c.Instance)
	case Beat:
		if c.Instance != nil {
			return InstanceGrowth(v, c.Instance)
		}
	case Update:
		return InstanceGrowth(v, &Instance{IP: c.IP, Port: c.Port, Cluster: c.Cluster, Metadata: c.Override.Metadata})
	case Patch:
		if c.Metadata != nil {
			return InstanceGrowth(v, &Instance{IP: c.IP, Port: c.Port, Cluster: c.Cluster, Metadata: *c.Metadata})
		}
	case EditMetadata:
		if !c.Remove && v != nil {
			return 0, c.Metadata.Size() * cmp.Or(len(c.Targets), len(v.Instances))
		}
	case CreateService:
		return 1, c.Meta.Metadata.Size()
	case UpdateService:
		return 0, max(0, c.Meta.Metadata.Size()-meta.Metadata.Size())
	case UpdateCluster:
		i := slices.IndexFunc(meta.Clusters, func(old ClusterMeta) bool { return old.Name == c.Cluster.Name })
		if i < 0 {
			return 1, c.Cluster.Metadata.Size()
		}
		return 0, max(0, c.Cluster.Metadata.Size()-meta.Clusters[i].Metadata.Size())
	}
	return 0, 0
}

// smallMetadata is the size up to which the metadata of a listed instance may grow without counting, as when it
// has a timestamp or a version.
const smallMetadata = 2 << 10

// InstanceGrowth is [Growth] for a registration of instances.
func InstanceGrowth(v *View, instances ...*Instance) (items, metadata int) {
	var all []*Instance
	if v != nil {
		all = v.All()
	}
	for _, in := range instances {
		listed := AtHost(all, in.IP, in.Port)
		i := slices.IndexFunc(listed, func(old *Instance) bool { return old.Cluster == in.Cluster })
		if i < 0 {
			items, metadata = items+1, metadata+in.Metadata.Size()
		} else if more := in.Metadata.Size() - listed[i].Metadata.Size(); more > 0 && in.Metadata.Size() > smallMetadata {
			metadata += more
		}
	}
	return items, metadata
}
