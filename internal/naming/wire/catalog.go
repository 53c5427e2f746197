package wire

import (
	"slices"

	"nactor/internal/naming"
)

// AppendCatalogService appends the response to GET /catalog/service. v1 selects the format of the
// 1.x data model, whose clusters have more fields.
func AppendCatalogService(dst []byte, v *naming.View, v1 bool) []byte {
	meta := metaOf(v)
	dst = appendStringField(dst, `{"service":{"name":`, v.Key.Name)
	dst = appendStringField(dst, `,"groupName":`, v.Key.Group)
	dst = appendMeta(dst, meta)
	dst = append(dst, `},"clusters":[`...)
	for i, name := range clustersOf(v, v1) {
		if i > 0 {
			dst = append(dst, ',')
		}
		c := ClusterOf(meta, name)
		dst = append(dst, `{"serviceName":"`...)
		dst = appendGrouped(dst, v.Key)
		dst = appendStringField(dst, `","name":`, name)
		dst = append(dst, `,"healthChecker":`...)
		dst = AppendChecker(dst, c.Checker)
		dst = appendIntField(dst, `,"defaultPort":80,"defaultCheckPort":`, int64(c.CheckPort))
		dst = appendBoolField(dst, `,"useIPPort4Check":`, c.UseInstancePort)
		dst = append(dst, `,"metadata":`...)
		dst = AppendMetadata(dst, c.Metadata)
		if v1 {
			// Both fields report the check port, because the second is never set separately.
			dst = appendIntField(dst, `,"sitegroup":"","defCkport":`, int64(c.CheckPort))
			dst = appendIntField(dst, `,"defIPPort":`, int64(c.CheckPort))
			occupied := slices.ContainsFunc(v.Instances, func(in *naming.Instance) bool { return in.Cluster == name })
			dst = appendBoolField(dst, `,"empty":`, !occupied)
		}
		dst = append(dst, '}')
	}
	return append(dst, `]}`...)
}

// AppendCatalogInstances appends the response to GET /catalog/instances: a page of one cluster's
// instances with their actual health, in the JSON field listField, and the total count. v1 selects
// the format of the 1.x data model.
func AppendCatalogInstances(dst []byte, flush Flush, listField string, key naming.Key, page []*naming.Instance, count int, v1 bool) []byte {
	dst = append(AppendString(append(dst, '{'), listField), ':')
	if v1 {
		dst = appendCoreHosts(dst, flush, key, page)
	} else {
		dst = appendHosts(dst, flush, key, page, false)
	}
	dst = appendIntField(dst, `,"count":`, int64(count))
	return append(dst, '}')
}

// AppendCatalogServices appends the response to GET /catalog/services: a page of services and the
// total count. v1 selects the format of the 1.x data model.
func AppendCatalogServices(dst []byte, flush Flush, page []*naming.View, count int, v1 bool) []byte {
	dst = appendIntField(dst, `{"count":`, int64(count))
	dst = AppendArray(append(dst, `,"serviceList":`...), flush, page, func(dst []byte, v *naming.View) []byte {
		return AppendServiceSummary(dst, v, v1)
	})
	return append(dst, '}')
}

// AppendServiceSummary appends one service of a service list, with its counts.
func AppendServiceSummary(dst []byte, v *naming.View, v1 bool) []byte {
	healthy, total := v.Count()
	dst = appendStringField(dst, `{"name":`, v.Key.Name)
	dst = appendStringField(dst, `,"groupName":`, v.Key.Group)
	dst = appendIntField(dst, `,"clusterCount":`, int64(len(clustersOf(v, v1))))
	dst = appendIntField(dst, `,"ipCount":`, int64(total))
	dst = appendIntField(dst, `,"healthyInstanceCount":`, int64(healthy))
	// Nacos sends this as a string. Unlike instance lists, it ignores whether the service has
	// metadata.
	triggered := total > 0 && float32(healthy)/float32(total) <= float32(metaOf(v).ProtectThreshold)
	dst = appendBoolField(dst, `,"triggerFlag":"`, triggered)
	return append(dst, `"}`...)
}

// AppendCatalogDetails appends the response to GET /catalog/services with instances.
func AppendCatalogDetails(dst []byte, flush Flush, page []*naming.View, v1 bool) []byte {
	return AppendArray(dst, flush, page, func(dst []byte, v *naming.View) []byte {
		dst = appendStringField(dst, `{"serviceName":`, v.Key.Name)
		dst = appendStringField(dst, `,"groupName":`, v.Key.Group)
		dst = append(dst, `,"clusterMap":{`...)
		for j, name := range clustersOf(v, v1) {
			if j > 0 {
				dst = append(dst, ',')
			}
			dst = AppendString(dst, name)
			dst = AppendArray(append(dst, `:{"hosts":`...), flush, inCluster(v, name), appendCatalogHost)
			dst = append(dst, '}')
		}
		dst = append(dst, `},"metadata":`...)
		dst = AppendMetadata(dst, metaOf(v).Metadata)
		return append(dst, '}')
	})
}

func appendCatalogHost(dst []byte, in *naming.Instance) []byte {
	dst = appendBoolField(dst, `{"valid":`, in.Healthy)
	dst = append(dst, `,"metadata":`...)
	dst = AppendMetadata(dst, in.Metadata)
	dst = appendIntField(dst, `,"port":`, int64(in.Port))
	dst = appendStringField(dst, `,"ip":`, in.IP)
	dst = append(dst, `,"weight":`...)
	dst = AppendDouble(dst, in.Weight)
	dst = appendBoolField(dst, `,"enabled":`, in.Enabled)
	return append(dst, '}')
}

// inCluster returns the registered instances of one cluster.
func inCluster(v *naming.View, name string) (list []*naming.Instance) {
	for _, in := range v.Registered() {
		if in.Cluster == name {
			list = append(list, in)
		}
	}
	return list
}
