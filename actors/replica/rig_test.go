package replica

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"pgregory.net/rapid"

	"nactor/internal/naming"
)

var key = naming.Key{Namespace: "public", Group: "g", Name: "s"}

// startTime is the instant at which a test starts.
const startTime = naming.Instant(time.Hour)

// rig is a replica with a manual clock. It records the notices for subscribers.
type rig struct {
	*Views
	clock   naming.Instant
	time    uint64 // last cluster timestamp issued
	notices []Notice
}

func newRig(model naming.DataModel) *rig {
	r := &rig{clock: startTime, time: 1000}
	r.Views = New(func() naming.Instant { return r.clock }, func(n Notice) { r.notices = append(r.notices, n) })
	r.SetDataModel(model)
	return r
}

func (r *rig) timestamp() uint64 { r.time++; return r.time }

// merge merges registrations of the test service.
func (r *rig) merge(from Source, all ...naming.Registration) MergeResult {
	return r.Merge(key, all, from, r.timestamp)
}

// takeNotices returns the number of notices since the last call.
func (r *rig) takeNotices() int {
	defer func() { r.notices = nil }()
	return len(r.notices)
}

func subscriber(port uint16) naming.Subscriber {
	return naming.Subscriber{Addr: netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port)}
}

// ephemeral returns a healthy instance that was registered at a time.
func ephemeral(ip, cluster string, at uint64) *naming.Instance {
	return &naming.Instance{
		IP: ip, Port: 80, Cluster: cluster, Weight: 1, Enabled: true, Healthy: true, Ephemeral: true,
		Version: naming.Version{Time: at}, HealthTime: at,
	}
}

// tombstone returns the tombstone of an instance that was deregistered at a time.
func (r *rig) tombstone(ip, cluster string, at uint64) naming.Registration {
	return naming.Registration{
		Addr: naming.Addr{IP: ip, Port: 80, Cluster: cluster}, Ephemeral: true, Version: naming.Version{Time: at},
		HealthTime: at, Health: naming.Expired, RemovedAt: r.clock,
	}
}

// persistent returns the record of a persistent instance.
func persistent(ip, cluster string) naming.Record {
	in := &naming.Instance{IP: ip, Port: 80, Cluster: cluster, Weight: 1, Enabled: true, Healthy: true}
	return naming.Record{Kind: naming.RecordInstance, Key: key, Addr: in.Addr(), Instance: in}
}

func deleted(r naming.Record) naming.Record { r.Delete, r.Instance = true, nil; return r }

// brief prints registrations without their instances, sorted.
func brief(all []naming.Registration) string {
	var out []string
	for _, r := range all {
		kind := "p"
		if r.Ephemeral {
			kind = "e"
		}
		out = append(out, fmt.Sprintf("%s:%d/%s %s %d.%d %d %s", r.IP, r.Port, r.Cluster, kind, r.Version.Time,
			r.Version.Node, r.HealthTime, [...]string{"healthy", "late", "unhealthy", "expired"}[r.Health]))
	}
	slices.Sort(out)
	return strings.Join(out, "\n")
}

// listed formats the service's instances. Each is its ip and cluster, followed by "!" if it is
// persistent, "?" if it is unhealthy, and "*" and the weight if that is not 1.
func (r *rig) listed() string {
	var out []string
	if v := r.View(key); v != nil {
		for _, in := range v.Instances {
			s := in.IP + in.Cluster
			if !in.Ephemeral {
				s += "!"
			}
			if !in.Healthy {
				s += "?"
			}
			if in.Weight != 1 {
				s += fmt.Sprintf("*%v", in.Weight)
			}
			out = append(out, s)
		}
	}
	return strings.Join(out, " ")
}

// checkConsistent checks the replica's counts, indexes and checksums against its views.
func (r *rig) checkConsistent(t rapid.TB) {
	t.Helper()
	var counts naming.Counts
	for p := range naming.Partitions {
		want := uint64(0)
		for _, v := range r.Partition(p) {
			counts.Services++
			counts.Instances += len(v.Instances)
			for _, in := range v.All() {
				want += checksum(in)
			}
			if !slices.IsSortedFunc(v.All(), (*naming.Instance).Compare) {
				t.Fatalf("not sorted: %s", r.listed())
			}
			scanned := shallowCopy(v)
			scanned.SetInstances(v.All())
			if !slices.Equal(scanned.Instances, v.Instances) || scanned.SharesHost() != (r.shards[p].sharingHost[v.Key] == v) {
				t.Fatalf("what is hidden, or its index, is out of date: %s", r.listed())
			}
			if !slices.Contains(slices.Collect(r.Services(v.Key.Namespace)), v.Key) {
				t.Fatalf("%v is not in the name index", v.Key)
			}
		}
		for key, e := range r.shards[p].entries {
			if expires := len(e.tombstones)+len(e.withdrawn)+e.subs.Len() > 0 || e.emptiedAt != 0; expires != (r.shards[p].expiring[key] == e) {
				t.Fatalf("%v has something that expires: %v, but the expiry index disagrees", key, expires)
			}
		}
		if got := r.Checksum(p); got != want {
			t.Fatalf("the checksum of partition %d is %x, want %x", p, got, want)
		}
	}
	counts.Subscribers = r.Counts().Subscribers
	if got := r.Counts(); got != counts {
		t.Fatalf("counts %+v, want %+v", got, counts)
	}
}
