package reconcile

import (
	"cmp"
	"slices"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Fields is a set of the things in which two copies of a service can differ.
type Fields uint8

// The fields of a service.
const (
	Addresses       Fields = 1 << iota // which instances it has
	Kind                               // whether an instance is ephemeral, persistent or published
	Attributes                         // an instance's weight and metadata, and whether it is enabled
	Health                             // Java nodes disagree on it for seconds, and check it anew
	Settings                           // the service's metadata, protect threshold and selector
	Checks                             // how the instances of each cluster are checked
	ClusterMetadata                    // only the Java node that was given it shows it

	Clusters = Checks | ClusterMetadata
)

// Diff returns the fields in which two copies of a service differ, apart from those to ignore. A
// missing service is like an empty one, and missing settings are like the defaults.
func Diff(a, b *naming.View, ignore Fields) Fields {
	a, b = cmp.Or(a, missing), cmp.Or(b, missing)
	x, y := orDefault(a.Meta), orDefault(b.Meta)
	d := diffInstances(a.Instances, b.Instances, ignore) | diffSettings(x, y)
	for _, c := range slices.Concat(x.Clusters, y.Clusters) {
		d |= diffCluster(clusterOrDefault(x.Clusters, c.Name), clusterOrDefault(y.Clusters, c.Name))
	}
	return d &^ ignore
}

var missing = &naming.View{}

// DiffLists is [Diff] for what a listing shows. If one has only a count, it compares that.
func DiffLists(a, b nacosclient.List, ignore Fields) Fields {
	if a.Count != len(a.Instances) || b.Count != len(b.Instances) {
		return Addresses.when(a.Count != b.Count)
	}
	return (diffInstances(a.Instances, b.Instances, ignore|Kind) | Settings.when(!a.Metadata.Equal(b.Metadata))) &^ ignore
}

// Differing returns the services in which [DiffLists] finds a difference.
func Differing(a, b nacosclient.Lists, ignore Fields) (keys []naming.Key) {
	for k, list := range a {
		if DiffLists(list, b[k], ignore) != 0 {
			keys = append(keys, k)
		}
	}
	for k, list := range b {
		if _, compared := a[k]; !compared && DiffLists(a[k], list, ignore) != 0 {
			keys = append(keys, k)
		}
	}
	return keys
}

func diffInstances(a, b []*naming.Instance, ignore Fields) (all Fields) {
	if len(a) != len(b) {
		return Addresses
	}
	for i := 0; i < len(a); i++ {
		d := DiffInstance(a[i], b[i], ignore)
		if d != 0 && i+1 < len(a) && DiffInstance(a[i], b[i+1], ignore)|DiffInstance(a[i+1], b[i], ignore) == 0 {
			i++ // a listing has an ephemeral and a persistent instance at one address in either order
			continue
		}
		all |= d
	}
	return all
}

// DiffInstance is [Diff] for one instance.
func DiffInstance(a, b *naming.Instance, ignore Fields) Fields {
	if a.Addr() != b.Addr() {
		return Addresses
	}
	attributes := !a.SameAttributes(b)
	return (Kind.when(a.Compare(b) != 0) | Attributes.when(attributes) | Health.when(a.Healthy != b.Healthy)) &^ ignore
}

func diffSettings(a, b naming.ServiceMeta) Fields {
	return Settings.when(a.ProtectThreshold != b.ProtectThreshold || a.Selector != b.Selector || !a.Metadata.Equal(b.Metadata))
}

func diffCluster(a, b naming.ClusterMeta) Fields {
	checks := a.CheckPort != b.CheckPort || a.UseInstancePort != b.UseInstancePort || a.Checker != b.Checker
	return Checks.when(checks) | ClusterMetadata.when(!a.Metadata.Equal(b.Metadata))
}

func (f Fields) when(differs bool) Fields {
	if differs {
		return f
	}
	return 0
}
