package http

import (
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// The upgrade/ops endpoints mirror the service and instance endpoints, but act on the data model
// that the request selects, so that an operator can compare the two models and repair one.

// dataModelRows returns the routes that take ver=v1 or ver=v2.
func dataModelRows() []row {
	const ops = "/v1/ns/upgrade/ops"
	list := []row{
		{post, ops + "/service", opCreateService},
		{deleteAny, ops + "/service", opRemoveService},
		{put, ops + "/service", opUpdateService},
		{get, ops + "/service", opShowService},
		{get, ops + "/service/list", opListServices},
		{get, ops + "/service/names", opServiceNames},
		{post, ops + "/instance", opRegisterInstance},
		{deleteAny, ops + "/instance", opDeregisterInstance},
		{put, ops + "/instance", opUpdateInstance},
		{get, ops + "/instance", opShowInstance},
		{get, ops + "/instance/list", opListInstances.by((*request).listInstancesInModel)},
	}
	for i := range list {
		list[i].handle = withDataModel(list[i].handle)
		list[i].traits &^= mirrored // Java nodes lack these routes
		list[i].traits &^= calledBySDKs
	}
	return list
}

// withDataModel makes a handler act on the data model that the ver parameter selects. The default
// is v2. As in Nacos, any other value means v1.
func withDataModel(handle func(*request) error) func(*request) error {
	return func(r *request) error {
		r.dataModel = naming.V1
		if r.stringOr("ver", "v2") == "v2" {
			r.dataModel = naming.V2
		}
		return handle(r)
	}
}

// listInstancesInModel lists the instances in the selected data model. It never subscribes the
// client.
func (r *request) listInstancesInModel() error {
	key := r.key()
	clusters := r.name("clusters", "")
	r.intOr("udpPort", 0)
	healthyOnly := parseStrict(r.optional("healthyOnly"))
	if r.err != nil {
		return r.err
	}
	v, err := r.view(key)
	if err != nil {
		return err
	}
	sw := r.s.cfg.Settings.Switches()
	cache := sw.DefaultPushCacheMillis
	if r.dataModel == naming.V1 {
		cache = sw.DefaultCacheMillis
	}
	q := wire.Query{Clusters: clusters, HealthyOnly: healthyOnly, CacheMillis: cache, Now: time.Now()}
	r.stream(func(b []byte, flush wire.Flush) []byte { return wire.AppendOpsList(b, flush, key, v, q) })
	return nil
}
