package wire

import (
	"time"

	"nactor/internal/naming"
)

// Query has the parameters of an instance list request.
type Query struct {
	Clusters    string // comma list, echoed verbatim
	HealthyOnly bool
	CacheMillis int64
	Now         time.Time
}

// AppendList appends the response to GET /instance/list. v is nil for an unknown service, which
// yields an empty list rather than an error.
func AppendList(dst []byte, key naming.Key, v *naming.View, q Query) []byte {
	dst = append(dst, `{"name":"`...)
	dst = appendGrouped(dst, key)
	dst = appendStringField(dst, `","groupName":`, key.Group)
	r := hosts(v, formatHosts, q)
	return appendRest(append(appendInfo(dst, q), r.Bytes...), q, r.Protected)
}

// AppendServiceInfo appends the ServiceInfo that 2.x clients get in query responses and pushes: a
// list whose name omits the group. It does not copy the hosts. They belong at the offset at in out,
// and must not be modified.
func AppendServiceInfo(dst []byte, key naming.Key, v *naming.View, q Query) (out, shared []byte, at int) {
	dst = appendStringField(dst, `{"name":`, key.Name)
	dst = appendStringField(dst, `,"groupName":`, key.Group)
	dst = appendInfo(dst, q)
	r := hosts(v, formatHosts, q)
	return appendRest(dst, q, r.Protected), r.Bytes, len(dst)
}

// AppendHosts appends the instances of [AppendList] as a bare array.
func AppendHosts(dst []byte, v *naming.View, q Query) []byte {
	return append(dst, hosts(v, formatHosts, q).Bytes...)
}

// appendInfo appends the fields that lists and pushes share, up to the hosts.
func appendInfo(dst []byte, q Query) []byte {
	dst = appendStringField(dst, `,"clusters":`, q.Clusters)
	dst = appendIntField(dst, `,"cacheMillis":`, q.CacheMillis)
	return append(dst, `,"hosts":`...)
}

// appendRest appends what follows the hosts.
func appendRest(dst []byte, q Query, protected bool) []byte {
	dst = appendIntField(dst, `,"lastRefTime":`, q.Now.UnixMilli())
	dst = appendBoolField(dst, `,"checksum":"","allIPs":false,"reachProtectionThreshold":`, protected)
	return append(dst, `,"valid":true}`...)
}
