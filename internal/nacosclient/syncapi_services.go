package nacosclient

import (
	"context"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// Lister returns a function that lists all services, at one request per namespace. Nacos 3 reveals a
// namespace that was never created only through its clients, so Lister asks for each of those once.
func (s *SyncAPI) Lister(ctx context.Context) (func(context.Context) (Lists, error), error) {
	if !s.v3 {
		return s.c.Lists, nil
	}
	n := nacos3{s.c}
	used, err := n.implicitNamespaces(ctx, nil, "")
	return func(ctx context.Context) (Lists, error) {
		created, err := n.tenants(ctx)
		if err != nil {
			return nil, err
		}
		all := slices.Concat(created, used)
		slices.Sort(all)
		return s.c.listsOf(ctx, listsPath3, slices.Values(slices.Compact(all)))
	}, err
}

// Services yields those of the named services that exist, with all their instances.
func (s *SyncAPI) Services(ctx context.Context, keys []naming.Key) iter.Seq2[*Service, error] {
	list := make([]serviceSummary, len(keys))
	for i, key := range keys {
		list[i] = serviceSummary{key: key, instances: unknownCount}
	}
	return readServices(ctx, "reading the services of "+s.c.name, list, newKindResolver(s.dialect).service)
}

// Switches returns the switches of the naming service.
func (s *SyncAPI) Switches(ctx context.Context) (*naming.Switches, error) { return s.switches(ctx) }

// SetSwitch changes one switch on all nodes.
func (s *SyncAPI) SetSwitch(ctx context.Context, entry, value string) error {
	path := switchesPath
	if s.v3 {
		path = "/v3/admin/ns/ops/switches"
	}
	return s.acknowledged(s.c.Send(ctx, http.MethodPut, path, url.Values{"entry": {entry}, "value": {value}, "debug": {"false"}}))
}

// UpdateService writes the settings of an existing service and of its clusters.
func (s *SyncAPI) UpdateService(ctx context.Context, key naming.Key, m naming.ServiceMeta) error {
	for _, cluster := range m.Clusters {
		if err := s.writeNaming(ctx, http.MethodPut, "cluster", key, ClusterParams(key, cluster)); err != nil {
			return err
		}
	}
	return s.writeNaming(ctx, http.MethodPut, "service", key, ServiceParams(key, m))
}

// RemoveService deletes a service without instances.
func (s *SyncAPI) RemoveService(ctx context.Context, key naming.Key) error {
	return s.writeNaming(ctx, http.MethodDelete, "service", key, ServiceParams(key, naming.ServiceMeta{}))
}

// writeNaming sends a write with v1 parameters to a resource of the naming API.
func (s *SyncAPI) writeNaming(ctx context.Context, method, resource string, key naming.Key, query url.Values) error {
	prefix := "/v1/ns/"
	if s.v3 {
		prefix = "/v3/admin/ns/"
		maps.Copy(query, keyParams3(key.Namespace, key.Group, "serviceName", key.Name))
	}
	return s.acknowledged(s.c.Send(ctx, method, prefix+resource, query))
}

// ServiceParams returns the v1 parameters that create or update a service.
func ServiceParams(k naming.Key, m naming.ServiceMeta) url.Values {
	return url.Values{
		"namespaceId": {k.Namespace}, "serviceName": {k.Grouped()}, "groupName": {k.Group},
		"protectThreshold": {strconv.FormatFloat(m.ProtectThreshold, 'f', -1, 32)},
		"metadata":         {string(wire.AppendMetadata(nil, m.Metadata))},
		"selector":         {string(wire.AppendSelector(nil, m.Selector))},
	}
}
