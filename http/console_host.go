package http

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"nactor/internal/adminapi"
	"nactor/internal/auth"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/internal/sys/ipaddr"
)

// To drain a host, the console and the CLI list its instances here, and then patch each. So a drain
// is authorized, audited and forwarded like any other update, and nodes of any release execute it.

func hostRows() []row {
	return []row{
		{get, "/v1/ns/catalog/host", op(namingArea, authenticated, (*request).showHost).with(nactorOnly)},
	}
}

// showHost lists the instances at an ip or ip:port, in the services that the caller may read.
func (r *request) showHost() error {
	address := r.requiredName("address")
	namespace := r.name("namespaceId", "")
	if r.err != nil {
		return r.err
	}
	// The guard must see a host that was just drained through another node. The barrier fails
	// without a quorum, when 1.x mode can still take ephemeral instances offline.
	ctx, cancel := context.WithTimeout(r.s.stopping, inspectTimeout)
	defer cancel()
	_ = r.s.cfg.SyncStore(ctx)
	ctx, cancel = context.WithTimeout(r.s.stopping, inspectTimeout) // for the owners of all services
	defer cancel()
	list := []adminapi.HostInstance{}
	absent := []adminapi.HostInstance{}
	withoutPort := address[:max(strings.LastIndexByte(address, ':'), 0)]
	for v := range r.viewsOf(address, withoutPort) {
		if namespace == "" || namespace == v.Key.Namespace {
			list = append(list, r.hostInstances(ctx, v, address)...)
			absent = append(absent, r.absentInstances(v, address)...)
		}
	}
	stale, down := r.s.laggingNodes()
	cannotKeep := r.s.cannotKeep()
	return r.result(struct {
		Instances      []adminapi.HostInstance `json:"instances"`
		Absent         []adminapi.HostInstance `json:"absent"`
		In1XMode       bool                    `json:"in1xMode"`
		Filtered       bool                    `json:"filtered"`
		StaleNodes     []string                `json:"staleNodes,omitempty"`
		DownNodes      []string                `json:"downNodes,omitempty"`
		CanKeep        bool                    `json:"canKeep"`
		CannotKeep     string                  `json:"cannotKeep,omitempty"`
		CoversNewPorts bool                    `json:"coversNewPorts"`
	}{list, absent, r.s.cfg.In1XMode(), !r.readsAll(), stale, down, cannotKeep == "", cannotKeep, cannotKeep == ""})
}

// laggingNodes returns the addresses of the nodes that may serve discovery without seeing a drain.
// One that is down may be dead, or behind a partition.
func (s *Server) laggingNodes() (stale, down []string) {
	for _, m := range s.members() {
		switch {
		case m.Stale:
			stale = append(stale, m.Address())
		case m.State == nodestate.Down, m.State == nodestate.Suspicious:
			down = append(down, m.Address())
		}
	}
	return stale, down
}

func (r *request) hostInstances(ctx context.Context, v *naming.View, address string) (list []adminapi.HostInstance) {
	atHost := func(in *naming.Instance) bool { return ipaddr.Names(address, in.IP, in.Port) }
	if !slices.ContainsFunc(v.Instances, atHost) {
		return nil
	}
	servedElsewhere := slices.ContainsFunc(v.Registered(), func(in *naming.Instance) bool { return in.Available() && !atHost(in) })
	for _, in := range v.All() { // a hidden one could be listed at any time
		if !atHost(in) {
			continue
		}
		x := r.hostInstance(v, in.Addr())
		// In 1.x a drain edits the registration, and a bridge copies a drain into its mirrored one.
		mayBeEdited := v.DataModel == naming.V1 && !x.Overridden || in.Client.IsMirror()
		x.Ephemeral = in.Ephemeral
		x.Enabled = in.Enabled
		x.RegisteredOffline = in.RegisteredOffline() && !mayBeEdited
		x.NeedsOverride = in.Available() && (in.RegisteredOffline() || in.Base().Weight == 0)
		x.Last = in.Available() && !servedElsewhere
		if livesByHeartbeats := in.Ephemeral && in.Client == nil; livesByHeartbeats && in.Healthy && ctx.Err() == nil {
			silence := r.s.cfg.Silence(ctx, v.Key, in.Addr())
			x.SilentMillis = silence.Milliseconds()
			interval := cmp.Or(naming.BeatInterval(in.Metadata), r.s.cfg.Settings.Switches().BeatInterval())
			x.HeartbeatOverdue = silence > interval*3/2
		}
		list = append(list, x)
	}
	return slices.Compact(list) // the protocols of a batch
}

func (r *request) absentInstances(v *naming.View, address string) (list []adminapi.HostInstance) {
	for _, a := range absentOverrides(v) {
		if ipaddr.Names(address, a.IP, a.Port) {
			x := r.hostInstance(v, a)
			x.Absent = true
			list = append(list, x)
		}
	}
	return list
}

// hostInstance returns what is known about an address without its registration.
func (r *request) hostInstance(v *naming.View, a naming.Addr) adminapi.HostInstance {
	o := v.OverrideAt(a)
	return adminapi.HostInstance{
		Namespace: v.Key.Namespace, Group: v.Key.Group, Service: v.Key.Name, IP: a.IP, Port: a.Port, Cluster: a.Cluster,
		Writable:   !r.authRequired() || r.caller.Allows(auth.Write, auth.ServiceResource(v.Key)),
		Overridden: o != nil, Drained: o.Offline(), KeptUntil: v.KeptUntil(a, time.Now()),
		WholeHost: v.DataModel != naming.V1 && o != nil && o.WholeHost, NewPort: isNewPort(v, a),
	}
}

// isNewPort reports whether the drain of a host has reached an address through another address.
func isNewPort(v *naming.View, a naming.Addr) bool {
	return v.DataModel != naming.V1 && v.DrainedHosts.Has(a.IP) && v.OverrideAt(a).KeptUntil == 0
}

// absentOverrides returns the addresses that have an override but no instance, sorted.
func absentOverrides(v *naming.View) (list []naming.Addr) {
	for a := range v.Overrides {
		inCluster := func(in *naming.Instance) bool { return in.Cluster == a.Cluster }
		if !slices.ContainsFunc(naming.AtHost(v.All(), a.IP, a.Port), inCluster) {
			list = append(list, a)
		}
	}
	slices.SortFunc(list, func(a, b naming.Addr) int {
		return cmp.Or(ipaddr.Compare(a.IP, b.IP), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Cluster, b.Cluster))
	})
	return list
}

// offlineInstance is an instance that is offline or, if it is absent, would return offline.
type offlineInstance struct {
	key    naming.Key
	ip     string // canonical
	port   int
	absent bool

	keptUntil int64 // if it is absent
}

func (s *Server) offlineInstances() (list []offlineInstance) {
	for v := range s.views(slices.Values(s.cfg.Irregular())) {
		list = append(list, offlineInstancesOf(v)...)
	}
	return list
}

func offlineInstancesOf(v *naming.View) (list []offlineInstance) {
	for _, in := range v.Instances {
		if !in.Enabled {
			list = append(list, offlineInstance{key: v.Key, ip: ipaddr.Canonical(in.IP), port: in.Port})
		}
	}
	for _, a := range absentOverrides(v) {
		if o := v.Overrides[a]; o.Offline() && v.DataModel != naming.V1 { // 1.x brings a registration online
			list = append(list, offlineInstance{key: v.Key, ip: ipaddr.Canonical(a.IP), port: a.Port, absent: true, keptUntil: o.KeptAt(time.Now())})
		}
	}
	return list
}

// offlineHosts are the hosts with an offline instance.
type offlineHosts struct {
	Count int      `json:"count"`
	IPs   []string `json:"ips"`
}

func (r *request) offlineHosts() offlineHosts {
	ips := []string{}
	for _, in := range r.s.offline.get(unhealthyTTL, r.s.offlineInstances) {
		if r.canRead(in.key) {
			ips = append(ips, in.ip)
		}
	}
	slices.SortFunc(ips, ipaddr.Compare)
	ips = slices.Compact(ips)
	return offlineHosts{Count: len(ips), IPs: ips[:min(len(ips), maxUnhealthyListed)]}
}
