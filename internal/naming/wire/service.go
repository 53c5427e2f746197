package wire

import (
	"slices"

	"nactor/internal/naming"
)

// AppendService appends the response to GET /service. v is nil for an unknown service, for which
// Nacos 2.0.3 returns defaults. v1 selects the format of the 1.x data model.
func AppendService(dst []byte, key naming.Key, v *naming.View, v1 bool) []byte {
	dst = appendStringField(dst, `{"namespaceId":`, key.Namespace)
	dst = appendStringField(dst, `,"groupName":`, key.Group)
	dst = appendStringField(dst, `,"name":`, key.Name)
	var meta naming.ServiceMeta
	var names []string
	if v != nil {
		meta, names = metaOf(v), clustersOf(v, v1)
	}
	dst = appendMeta(dst, meta)
	dst = append(dst, `,"clusters":[`...)
	for i, name := range names {
		if i > 0 {
			dst = append(dst, ',')
		}
		c := ClusterOf(meta, name)
		dst = appendStringField(dst, `{"name":`, name)
		dst = append(dst, `,"healthChecker":`...)
		dst = AppendChecker(dst, c.Checker)
		dst = append(dst, `,"metadata":`...)
		dst = AppendMetadata(dst, c.Metadata)
		dst = append(dst, '}')
	}
	return append(dst, `]}`...)
}

// AppendServiceV2 is [AppendService] for the v2 HTTP API.
func AppendServiceV2(dst []byte, v *naming.View) []byte {
	dst = appendStringField(dst, `{"namespace":`, v.Key.Namespace)
	dst = appendStringField(dst, `,"serviceName":`, v.Key.Name)
	dst = appendStringField(dst, `,"groupName":`, v.Key.Group)
	meta := metaOf(v)
	dst = appendMeta(dst, meta)
	dst = append(dst, `,"clusterMap":{`...)
	for i, name := range clustersOf(v, false) {
		if i > 0 {
			dst = append(dst, ',')
		}
		c := ClusterOf(meta, name)
		dst = appendStringField(append(AppendString(dst, name), ':'), `{"clusterName":`, name)
		dst = append(dst, `,"healthChecker":`...)
		dst = AppendChecker(dst, c.Checker)
		dst = append(dst, `,"metadata":`...)
		dst = AppendMetadata(dst, c.Metadata)
		dst = append(dst, `,"hosts":null}`...)
	}
	return append(appendBoolField(dst, `},"ephemeral":`, v.Ephemeral()), '}')
}

// AppendServiceV3 is [AppendService] for the v3 HTTP API, optionally with each cluster's instances.
func AppendServiceV3(dst []byte, flush Flush, v *naming.View, withHosts bool) []byte {
	dst = appendStringField(dst, `{"namespaceId":`, v.Key.Namespace)
	dst = appendStringField(dst, `,"serviceName":`, v.Key.Name)
	dst = appendStringField(dst, `,"groupName":`, v.Key.Group)
	meta := metaOf(v)
	dst = append(appendMeta(dst, meta), `,"clusterMap":{`...)
	for i, name := range v.Clusters() {
		if i > 0 {
			dst = append(dst, ',')
		}
		c := ClusterOf(meta, name)
		dst = appendStringField(append(AppendString(dst, name), ':'), `{"clusterName":`, name)
		dst = AppendChecker(append(dst, `,"healthChecker":`...), c.Checker)
		dst = appendIntField(dst, `,"healthyCheckPort":`, int64(c.CheckPort))
		dst = appendBoolField(dst, `,"useInstancePortForCheck":`, c.UseInstancePort)
		dst = append(AppendMetadata(append(dst, `,"metadata":`...), c.Metadata), `,"hosts":`...)
		if withHosts {
			dst = appendHosts(dst, flush, v.Key, inCluster(v, name), false)
		} else {
			dst = append(dst, "null"...)
		}
		dst = append(dst, '}')
	}
	return append(appendBoolField(dst, `},"ephemeral":`, v.Ephemeral()), '}')
}

// appendMeta appends threshold, metadata and selector.
func appendMeta(dst []byte, meta naming.ServiceMeta) []byte {
	dst = append(dst, `,"protectThreshold":`...)
	dst = AppendFloat(dst, meta.ProtectThreshold)
	dst = append(dst, `,"metadata":`...)
	dst = AppendMetadata(dst, meta.Metadata)
	dst = append(dst, `,"selector":`...)
	return AppendSelector(dst, meta.Selector)
}

func metaOf(v *naming.View) naming.ServiceMeta {
	if v.Meta == nil {
		return naming.ServiceMeta{}
	}
	return *v.Meta
}

// clustersOf returns the clusters that have instances. In the 1.x data model it also returns those
// that only have metadata.
func clustersOf(v *naming.View, v1 bool) []string {
	names := v.Clusters()
	if !v1 || v.Meta == nil {
		return names
	}
	for _, c := range v.Meta.Clusters {
		if i, found := slices.BinarySearch(names, c.Name); !found {
			names = slices.Insert(names, i, c.Name)
		}
	}
	return names
}

// ClusterOf returns a cluster's metadata, or Nacos's defaults if it has none.
func ClusterOf(meta naming.ServiceMeta, name string) naming.ClusterMeta {
	for _, c := range meta.Clusters {
		if c.Name == name {
			return c
		}
	}
	return naming.ClusterMeta{Name: name, CheckPort: 80, UseInstancePort: true, Checker: naming.HealthChecker{Type: "TCP"}}
}

// AppendServiceList appends the response to GET /service/list.
func AppendServiceList(dst []byte, flush Flush, names []string, count int) []byte {
	dst = append(dst, `{"doms":`...)
	dst = AppendArray(dst, flush, names, AppendString)
	dst = appendIntField(dst, `,"count":`, int64(count))
	return append(dst, '}')
}

// AppendSubscribers appends the response to GET /service/subscribers. as142 selects the format of
// Nacos 1.4.2, which omits port and clusters.
func AppendSubscribers(dst []byte, list []naming.Subscription, count int, as142 bool) []byte {
	dst = append(dst, `{"subscribers":[`...)
	for i, s := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		at := s.Addr.String()
		if s.Addr.Port() == 0 {
			at = s.Addr.Addr().String()
		}
		dst = appendStringField(dst, `{"addrStr":`, at)
		dst = appendStringField(dst, `,"agent":`, s.Agent)
		dst = appendStringField(dst, `,"app":`, s.App)
		dst = appendStringField(dst, `,"ip":`, s.Addr.Addr().String())
		if !as142 {
			dst = appendIntField(dst, `,"port":`, int64(s.Addr.Port()))
		}
		dst = appendStringField(dst, `,"namespaceId":`, s.Key.Namespace)
		dst = append(dst, `,"serviceName":"`...)
		dst = appendGrouped(dst, s.Key)
		dst = append(dst, '"')
		if !as142 {
			dst = appendStringField(dst, `,"cluster":`, s.Clusters)
		}
		dst = append(dst, '}')
	}
	dst = appendIntField(dst, `],"count":`, int64(count))
	return append(dst, '}')
}
