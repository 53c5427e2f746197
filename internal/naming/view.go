package naming

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
)

// View is an immutable picture of one service: all that a reader can be shown, and all
// that a new owner needs to go on from it.
type View struct {
	Key       Key
	Revision  uint64            // grows with each change that readers of this node can tell
	Structure Structure         // by whose rules the service is shown; 0: V2
	Meta      *ServiceMeta      // nil: nobody created or updated the service explicitly
	Instances []*Instance       // sorted by address
	Overlays  map[Addr]*Overlay // every overlay, also of instances that are gone

	// Surplus are persistent instances that 1.x has stored and the 2.0 structure cannot hold: an
	// ip:port in a second cluster. They are to be deleted from the store.
	Surplus []Addr

	renderings atomic.Pointer[renderings] // nil: nobody has read the view yet
}

// renderings are what was written of a view, by number.
type renderings [5]atomic.Pointer[[]byte]

// Ephemeral reports whether the service counts as an ephemeral one: it has no persistent
// instance, and was not created by an operator.
func (v *View) Ephemeral() bool {
	for _, in := range v.Instances {
		if !in.Ephemeral {
			return false
		}
	}
	return len(v.Instances) > 0 || v.Meta == nil
}

// Rendering returns what [View.KeepRendering] stored as number n, or nil.
func (v *View) Rendering(n int) []byte {
	if all := v.renderings.Load(); all != nil {
		if p := all[n].Load(); p != nil {
			return *p
		}
	}
	return nil
}

// KeepRendering keeps something that is written of the whole view beside it, so that it is
// made once a revision and not once a read. What the numbers, 0 to 4, stand for is up to
// whoever writes (package wire).
func (v *View) KeepRendering(n int, b []byte) {
	if v.renderings.Load() == nil {
		v.renderings.CompareAndSwap(nil, &renderings{})
	}
	v.renderings.Load()[n].Store(&b)
}

// KeepRenderings shares what is written of another view that readers cannot tell from this one.
func (v *View) KeepRenderings(of *View) { v.renderings.Store(of.renderings.Load()) }

// Selection is what a list query shows.
type Selection struct {
	Instances []*Instance
	Protected bool // the protect threshold was reached: all instances are to be shown healthy
	All       bool // Instances is the whole view, unfiltered and unprotected
}

// Select returns the instances that a list query shows (Nacos 2.0.3, ServiceUtil): enabled
// ones in the given clusters (empty: all), only healthy ones if healthyOnly, unless the
// protect threshold is reached: then all candidates, to be shown as healthy. Only a service
// with metadata is protected. An address that is registered as ephemeral and as persistent is
// shown once: consumers would give it twice its share.
func (v *View) Select(clusters []string, healthyOnly bool) Selection {
	candidates, healthy := v.Instances, 0
	whole := true
	for i, in := range v.Instances {
		ok := in.Enabled && inClusters(in.Cluster, clusters) && !v.stoodFor(i)
		if ok && in.Healthy {
			healthy++
		}
		switch {
		case ok && !whole:
			candidates = append(candidates, in)
		case !ok && whole:
			whole = false
			candidates = append(make([]*Instance, 0, len(v.Instances)-1), v.Instances[:i]...)
		}
	}
	if v.Protects(healthy, len(candidates)) {
		return Selection{Instances: candidates, Protected: true}
	}
	if !healthyOnly || healthy == len(candidates) {
		return Selection{Instances: candidates, All: whole}
	}
	out := make([]*Instance, 0, healthy)
	for _, in := range candidates {
		if in.Healthy {
			out = append(out, in)
		}
	}
	return Selection{Instances: out}
}

// stoodFor reports whether the same address is shown as the other kind of instance in place of the
// i-th: the one that was registered here, not by a bridge, then the healthy one, then the ephemeral one.
func (v *View) stoodFor(i int) bool {
	in, other := v.Instances[i], v.twin(i)
	switch {
	case other == nil:
		return false
	case in.Client.StandsIn() || other.Client.StandsIn():
		return in.Client.StandsIn()
	}
	return other.Enabled && (other.Healthy && !in.Healthy || other.Healthy == in.Healthy && other.Ephemeral)
}

// twin returns the instance of the other kind at the address of the i-th, or nil.
func (v *View) twin(i int) *Instance {
	in := v.Instances[i]
	for _, j := range [...]int{i - 1, i + 1} { // they are in order of their addresses
		if j < 0 || j == len(v.Instances) {
			continue
		}
		if other := v.Instances[j]; other.Port == in.Port && other.IP == in.IP && other.Cluster == in.Cluster && other.Ephemeral != in.Ephemeral {
			return other
		}
	}
	return nil
}

// Registered returns what operators are shown: all instances but those of a bridge that a persistent one hides, see [Client.StandsIn].
func (v *View) Registered() []*Instance {
	hidden := func(i int) bool { return v.Instances[i].Client.StandsIn() && v.twin(i) != nil }
	for i := range v.Instances {
		if !hidden(i) {
			continue
		}
		out := slices.Clone(v.Instances[:i])
		for j := i + 1; j < len(v.Instances); j++ {
			if !hidden(j) {
				out = append(out, v.Instances[j])
			}
		}
		return out
	}
	return v.Instances
}

// Protects reports whether healthy of total instances is at or under the service's
// protect threshold. 1.x protects every service, 2.0 only those with metadata.
func (v *View) Protects(healthy, total int) bool {
	threshold := float32(0)
	if v.Meta != nil {
		threshold = max(threshold, float32(v.Meta.ProtectThreshold))
	} else if v.Structure != V1 {
		return false
	}
	return total > 0 && float32(healthy)/float32(total) <= threshold
}

// Count returns how many instances there are, as operators see them, and how many of them are healthy, disabled ones included.
func (v *View) Count() (healthy, all int) {
	list := v.Registered()
	for _, in := range list {
		if in.Healthy {
			healthy++
		}
	}
	return healthy, len(list)
}

// Clusters returns the names of the clusters that have instances, sorted.
func (v *View) Clusters() []string {
	var names []string
	for _, in := range v.Instances {
		if i, found := slices.BinarySearch(names, in.Cluster); !found {
			names = slices.Insert(names, i, in.Cluster)
		}
	}
	return names
}

// Find returns the first instance at addr, or nil. An empty cluster matches any.
func (v *View) Find(addr Addr) *Instance {
	for _, in := range v.Instances {
		if in.IP == addr.IP && in.Port == addr.Port && (addr.Cluster == "" || in.Cluster == addr.Cluster) {
			return in
		}
	}
	return nil
}

// FindClient returns the instance that the client at ip:port published, in whichever
// cluster, or nil.
func (v *View) FindClient(ip string, port int, ephemeral bool) *Instance {
	for _, in := range AtHost(v.Instances, ip, port) {
		if in.Ephemeral == ephemeral {
			return in
		}
	}
	return nil
}

// Beating returns the instance that a heartbeat is for if it is listed as healthy; nil: the owner of the
// service has to look at the heartbeat.
func (v *View) Beating(a Addr) *Instance {
	if v == nil {
		return nil
	}
	for _, in := range AtHost(v.Instances, a.IP, a.Port) {
		if in.Ephemeral && v.Structure.SameInstance(in.Addr(), a) {
			if in.Healthy && in.Client == nil {
				return in
			}
			return nil
		}
	}
	return nil
}

// AtHost returns those of sorted instances that are at an ip and port. Each heartbeat comes here, so the search is written out.
func AtHost(all []*Instance, ip string, port int) []*Instance {
	first := 0
	for end := len(all); first < end; {
		middle := (first + end) / 2
		if c := strings.Compare(all[middle].IP, ip); c < 0 || c == 0 && all[middle].Port < port {
			first = middle + 1
		} else {
			end = middle
		}
	}
	end := first
	for end < len(all) && all[end].Port == port && all[end].IP == ip {
		end++
	}
	return all[first:end]
}

// Compare orders instances as views do: by ip, port and cluster, ephemeral ones first.
func (i *Instance) Compare(o *Instance) int {
	if c := i.CompareHost(o); c != 0 {
		return c
	}
	if c := strings.Compare(i.Cluster, o.Cluster); c != 0 {
		return c
	}
	switch {
	case i.Ephemeral == o.Ephemeral:
		return 0
	case i.Ephemeral:
		return -1
	default:
		return 1
	}
}

// CompareHost orders instances by ip and port.
func (i *Instance) CompareHost(o *Instance) int {
	if c := strings.Compare(i.IP, o.IP); c != 0 {
		return c
	}
	return cmp.Compare(i.Port, o.Port)
}

func inClusters(cluster string, clusters []string) bool {
	return len(clusters) == 0 || slices.Contains(clusters, cluster)
}
