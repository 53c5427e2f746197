package naming

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
)

// View is an immutable snapshot of one service. It has everything that readers see, and everything
// that a new owner needs to take the service over.
type View struct {
	Key       Key
	Revision  uint64    // increases with each change visible on this node
	DataModel DataModel // 0 means V2
	// Unavailable is the opposite of [View.HasAvailable]. The replica sets it, so that a query
	// need not look at the instances.
	Unavailable bool
	Meta        *ServiceMeta       // nil unless the service was explicitly created or updated
	Instances   []*Instance        // the listed ones, sorted by address; see [View.All]
	Overrides   map[Addr]*Override // including those of removed instances

	DrainedHosts DrainedHosts // of Overrides
	Publications Publications
	all          []*Instance // nil unless instances share an ip:port

	renderings atomic.Pointer[cachedRendering] // nil until the view is first rendered
	hosts      hostIndex
	available  atomic.Pointer[[]clusterCount] // nil until they are first counted
}

// Ephemeral reports whether the service counts as ephemeral: all its instances are ephemeral or, if
// it is empty, no operator created it.
func (v *View) Ephemeral() bool {
	for _, in := range v.Instances {
		if !in.Ephemeral {
			return false
		}
	}
	return len(v.Instances) > 0 || v.Meta == nil
}

// Selection is the result of a list query.
type Selection struct {
	Instances []*Instance
	Protected bool // the protect threshold was reached: report all instances as healthy
	All       bool // Instances is the whole view, unfiltered and unprotected
}

// Select returns the instances for a list query (ServiceUtil in Nacos 2.0.3): the enabled ones in
// the given clusters, or in all clusters if none is given, and only the healthy ones if healthyOnly
// is set. If the protect threshold is reached (see [View.Protects]), unhealthy instances are
// included and must be reported as healthy. An address that is registered as both ephemeral and
// persistent appears once, or consumers would send it twice its share of traffic.
func (v *View) Select(clusters []string, healthyOnly bool) Selection {
	return v.selectExcept(clusters, healthyOnly, v.shadowed)
}

// SelectRegistered is like [View.Select], but returns both kinds of instance at an address, as far
// as [View.Registered] has them.
func (v *View) SelectRegistered(clusters []string, healthyOnly bool) Selection {
	return v.selectExcept(clusters, healthyOnly, v.superseded)
}

func (v *View) selectExcept(clusters []string, healthyOnly bool, hidden func(i int) bool) Selection {
	candidates, healthy := v.Instances, 0
	unfiltered := true
	for i, in := range v.Instances {
		ok := in.Enabled && inClusters(in.Cluster, clusters) && !hidden(i)
		if ok && in.Healthy {
			healthy++
		}
		switch {
		case ok && !unfiltered:
			candidates = append(candidates, in)
		case !ok && unfiltered:
			unfiltered = false
			candidates = append(make([]*Instance, 0, len(v.Instances)-1), v.Instances[:i]...)
		}
	}
	if v.Protects(healthy, len(candidates)) {
		return Selection{Instances: candidates, Protected: true}
	}
	if !healthyOnly || healthy == len(candidates) {
		return Selection{Instances: candidates, All: unfiltered}
	}
	out := make([]*Instance, 0, healthy)
	for _, in := range candidates {
		if in.Healthy {
			out = append(out, in)
		}
	}
	return Selection{Instances: out}
}

// shadowed reports whether instance i is hidden by its counterpart. A persistent instance is
// preferred over an implicit one, then a healthy one, then an ephemeral one.
func (v *View) shadowed(i int) bool {
	in, other := v.Instances[i], v.counterpart(i)
	switch {
	case other == nil:
		return false
	case in.implicit() || other.implicit():
		return in.implicit()
	}
	return other.Enabled && (other.Healthy && !in.Healthy || other.Healthy == in.Healthy && other.Ephemeral)
}

// Available reports whether clients send requests to the instance.
func (i *Instance) Available() bool { return i.Healthy && i.Enabled && i.Weight > 0 }

// HasAvailable reports whether one of [View.Registered] is available.
func (v *View) HasAvailable() bool {
	for i, in := range v.Instances {
		if in.Available() && !v.superseded(i) {
			return true
		}
	}
	return false
}

// Regular reports whether a service has instances, all of them available, and no override.
func (v *View) Regular() bool {
	return len(v.Instances) > 0 && len(v.Overrides) == 0 && !slices.ContainsFunc(v.Instances, func(in *Instance) bool { return !in.Available() })
}

type clusterCount struct {
	cluster string
	count   int
}

// CountAvailable counts the available ones of [View.Registered] in the given clusters, or in all if none
// is given. Only the first call visits the instances, because each push needs the count.
func (v *View) CountAvailable(clusters []string) (count int) {
	if v.available.Load() == nil {
		v.available.Store(new(v.availableByCluster()))
	}
	for _, c := range *v.available.Load() {
		if inClusters(c.cluster, clusters) {
			count += c.count
		}
	}
	return count
}

func (v *View) availableByCluster() (list []clusterCount) {
	counts := map[string]int{}
	for i, in := range v.Instances {
		if in.Available() && !v.superseded(i) {
			counts[in.Cluster]++
		}
	}
	for cluster, count := range counts {
		list = append(list, clusterCount{cluster, count})
	}
	return list
}

// implicit reports whether an ephemeral instance was not registered by a client of this cluster, but
// mirrored by a bridge or created by a heartbeat.
func (i *Instance) implicit() bool { return i.Precedence == ByHeartbeat || i.Client.IsMirror() }

// superseded reports whether instance i is implicit, and has a persistent counterpart.
func (v *View) superseded(i int) bool { return v.Instances[i].implicit() && v.counterpart(i) != nil }

// counterpart returns the persistent instance at the address of ephemeral instance i, or vice versa.
// It returns nil if there is none.
func (v *View) counterpart(i int) *Instance {
	in := v.Instances[i]
	for _, j := range [...]int{i - 1, i + 1} { // the instances at an address are adjacent
		if j < 0 || j == len(v.Instances) {
			continue
		}
		switch other := v.Instances[j]; {
		case other.Port != in.Port || other.IP != in.IP || other.Cluster != in.Cluster:
		case other.Ephemeral != in.Ephemeral:
			return other
		case j > i: // a batch has more at this address, and a persistent one would follow them
			persistent := &Instance{IP: in.IP, Port: in.Port, Cluster: in.Cluster}
			if last, found := slices.BinarySearchFunc(v.Instances, persistent, (*Instance).Compare); found {
				return v.Instances[last]
			}
		}
	}
	return nil
}

// Registered returns the instances that operators see: all except implicit ones that have a
// persistent counterpart.
func (v *View) Registered() []*Instance {
	for i := range v.Instances {
		if !v.superseded(i) {
			continue
		}
		out := slices.Clone(v.Instances[:i])
		for j := i + 1; j < len(v.Instances); j++ {
			if !v.superseded(j) {
				out = append(out, v.Instances[j])
			}
		}
		return out
	}
	return v.Instances
}

// Protects reports whether the ratio of healthy to total instances is at or below the service's
// protect threshold. 1.x protects every service, 2.0 only those with metadata.
func (v *View) Protects(healthy, total int) bool {
	threshold := float32(0)
	if v.Meta != nil {
		threshold = max(threshold, float32(v.Meta.ProtectThreshold))
	} else if v.DataModel != V1 {
		return false
	}
	return total > 0 && float32(healthy)/float32(total) <= threshold
}

// Count returns the number of healthy and of all instances in [View.Registered], including disabled
// ones.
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

// Find returns the first registered instance at addr, or nil. An empty cluster matches any.
func (v *View) Find(addr Addr) *Instance {
	for _, in := range v.Registered() {
		if in.IP == addr.IP && in.Port == addr.Port && (addr.Cluster == "" || in.Cluster == addr.Cluster) {
			return in
		}
	}
	return nil
}

// FindClient returns the instance that the client at ip:port registered, in any cluster, or nil.
func (v *View) FindClient(ip string, port int, ephemeral bool) *Instance {
	for _, in := range AtHost(v.Instances, ip, port) {
		if in.Ephemeral == ephemeral {
			return in
		}
	}
	return nil
}

// BeatTarget returns the healthy instance that a heartbeat for a refers to. If it returns nil, the
// service's owner must process the heartbeat.
func (v *View) BeatTarget(a Addr) *Instance {
	if v == nil {
		return nil
	}
	all := v.All()
	if !v.SharesHost() {
		all = v.hosts.narrow(all, a.IP, a.Port)
	}
	if in := v.DataModel.Lookup(all, a, true); in != nil && in.Healthy && !in.Late && in.Client == nil {
		return in
	}
	return nil
}

// AtHost returns the instances of a sorted list that are at ip:port. The binary search is inlined
// because it runs for every heartbeat.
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

// Compare orders instances as views do: by ip, port and cluster, ephemeral ones first. Among
// those, the one that was registered by address precedes the publications.
func (i *Instance) Compare(o *Instance) int {
	if c := i.CompareHost(o); c != 0 {
		return c
	}
	if c := strings.Compare(i.Cluster, o.Cluster); c != 0 {
		return c
	}
	switch {
	case i.Published() && o.Published():
		return cmp.Or(i.Client.Compare(o.Client), cmp.Compare(i.Ordinal, o.Ordinal))
	case i.Ephemeral == o.Ephemeral:
		return cmp.Compare(i.Ordinal, o.Ordinal)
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
