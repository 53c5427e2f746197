package http

import (
	"context"
	"slices"

	"nactor/internal/adminapi"
	"nactor/internal/auth"
	"nactor/internal/naming"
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
	list := []adminapi.HostInstance{}
	for key := range r.readable(r.s.cfg.Reader.Services(namespace)) {
		if v := r.s.cfg.Reader.View(key); v != nil {
			list = append(list, r.hostInstances(v, address)...)
		}
	}
	return r.result(struct {
		Instances []adminapi.HostInstance `json:"instances"`
		In1XMode  bool                    `json:"in1xMode"`
		Filtered  bool                    `json:"filtered"`
	}{list, r.s.cfg.In1XMode(), !r.readsAll()})
}

func (r *request) hostInstances(v *naming.View, address string) (list []adminapi.HostInstance) {
	atHost := func(in *naming.Instance) bool { return ipaddr.Names(address, in.IP, in.Port) }
	if !slices.ContainsFunc(v.Instances, atHost) {
		return nil
	}
	writable := !r.authRequired() || r.caller.Allows(auth.Write, resource(v.Key))
	servedElsewhere := slices.ContainsFunc(v.Registered(), func(in *naming.Instance) bool { return in.Available() && !atHost(in) })
	for _, in := range v.All() { // a hidden one could be listed at any time
		if atHost(in) {
			list = append(list, adminapi.HostInstance{
				Namespace: v.Key.Namespace, Group: v.Key.Group, Service: v.Key.Name,
				IP: in.IP, Port: in.Port, Cluster: in.Cluster, Ephemeral: in.Ephemeral,
				Enabled: in.Enabled, Writable: writable, Last: in.Available() && !servedElsewhere,
			})
		}
	}
	return slices.Compact(list) // the protocols of a batch
}
