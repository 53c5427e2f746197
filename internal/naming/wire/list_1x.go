package wire

import (
	"crypto/md5"
	"encoding/hex"
	"strconv"
	"time"

	"nactor/internal/naming"
)

// AppendListV1 appends the response to GET /instance/list of Nacos 2.0.3 in 1.X mode: no groupName,
// a checksum, and hosts in the format of the 1.x data model. v is nil for an unknown service.
func AppendListV1(dst []byte, key naming.Key, v *naming.View, q Query) []byte {
	dst = append(dst, `{"name":"`...)
	dst = appendGrouped(dst, key)
	dst = append(dst, '"')
	dst = appendInfo(dst, q)
	if v == nil {
		q.Now = time.UnixMilli(0)
		return appendRest(append(dst, `[]`...), q, false)
	}
	dst, protected := q.place(dst, v, formatHostsV1)
	dst = appendIntField(dst, `,"lastRefTime":`, q.Now.UnixMilli())
	dst = append(append(dst, `,"checksum":"`...), checksum(v)...)
	dst = appendBoolField(dst, `","allIPs":false,"reachProtectionThreshold":`, protected)
	return append(dst, `,"valid":true}`...)
}

// appendCoreHosts appends instances in the format of the 1.x data model, except for the last
// heartbeat time. Nacos's naming.core.Instance extends the client's Instance class with these
// fields.
func appendCoreHosts(dst []byte, flush Flush, key naming.Key, list []*naming.Instance) []byte {
	return AppendArray(dst, flush, list, func(dst []byte, in *naming.Instance) []byte {
		dst = AppendInstance(dst, key, in, in.Healthy)
		dst = append(dst[:len(dst)-1], `,"marked":false,"app":`...)
		app, ok := in.Metadata.Get("app")
		if !ok {
			app = "DEFAULT"
		}
		return append(AppendString(dst, app), '}')
	})
}

// Query142 has the parameters of an instance list request to Nacos 1.4.2.
type Query142 struct {
	Query
	Grouped bool   // service names include the group (Java clients since 1.0.0)
	Env     string // echoed
}

// AppendList142 appends Nacos 1.4.2's response to GET /instance/list. v is nil for an unknown
// service.
func AppendList142(dst []byte, key naming.Key, v *naming.View, q Query142) []byte {
	if v == nil {
		dst = append(dst, `{"name":"`...)
		dst = appendGrouped(dst, key)
		dst = append(dst, '"')
		return append(appendInfo(dst, q.Query), `[]}`...)
	}
	format := formatHosts142Ungrouped
	if q.Grouped {
		format = formatHosts142
	}
	// 1.4.2 counts disabled instances toward the protect threshold and filters them out afterwards;
	// 2.0.3 does not count them. Nactor does as 2.0.3, so that all nodes of a cluster agree.
	dst, _ = q.place(append(dst, `{"hosts":`...), v, format)
	dst = append142Name(append(dst, `,"dom":"`...), key, q.Grouped)
	dst = append(dst, `","name":"`...)
	dst = appendGrouped(dst, key)
	dst = appendIntField(dst, `","cacheMillis":`, q.CacheMillis)
	dst = appendIntField(dst, `,"lastRefTime":`, q.Now.UnixMilli())
	dst = append(append(dst, `,"checksum":"`...), checksum(v)...)
	dst = appendStringField(dst, `","useSpecifiedURL":false,"clusters":`, q.Clusters)
	dst = appendStringField(dst, `,"env":`, q.Env)
	dst = append(dst, `,"metadata":`...)
	dst = AppendMetadata(dst, metaOf(v).Metadata)
	return append(dst, '}')
}

func append142Hosts(dst []byte, flush Flush, key naming.Key, sel naming.Selection, grouped bool) []byte {
	return AppendArray(dst, flush, sel.Instances, func(dst []byte, in *naming.Instance) []byte {
		healthy := in.Healthy || sel.Protected
		dst = appendStringField(dst, `{"ip":`, in.IP)
		dst = appendIntField(dst, `,"port":`, int64(in.Port))
		dst = appendBoolField(dst, `,"valid":`, healthy)
		dst = appendBoolField(dst, `,"healthy":`, healthy)
		dst = append(dst, `,"marked":false,"instanceId":`...)
		dst = appendInstanceID(dst, key, in)
		dst = append(dst, `,"metadata":`...)
		dst = AppendMetadata(dst, in.Metadata)
		dst = append(dst, `,"enabled":true,"weight":`...)
		dst = AppendDouble(dst, in.Weight)
		dst = appendStringField(dst, `,"clusterName":`, in.Cluster)
		dst = append142Name(append(dst, `,"serviceName":"`...), key, grouped)
		dst = appendBoolField(dst, `","ephemeral":`, in.Ephemeral)
		return append(dst, '}')
	})
}

func append142Name(dst []byte, key naming.Key, grouped bool) []byte {
	if grouped {
		return appendGrouped(dst, key)
	}
	return appendEscaped(dst, key.Name)
}

// checksum returns the hex MD5 of a 1.x service. Like Nacos's, it changes when the service does.
// The value differs from Nacos's, which depends on hash map order, but clients only compare
// checksums with each other.
func checksum(v *naming.View) []byte {
	key := naming.RenderingKey{Format: formatChecksum}
	if cached, found := v.Rendering(key); found {
		return cached.Bytes
	}
	b := AppendService(nil, v.Key, v, true)
	for _, in := range v.Instances {
		b = append(append(b, in.IP...), ':')
		b = append(strconv.AppendInt(b, int64(in.Port), 10), '_')
		b = append(AppendDouble(b, in.Weight), '_')
		b = append(strconv.AppendBool(b, in.Healthy), '_')
		b = append(append(b, in.Cluster...), ',')
	}
	sum := md5.Sum(b)
	digits := hex.AppendEncode(nil, sum[:])
	v.CacheRendering(key, naming.Rendering{Bytes: digits})
	return digits
}
