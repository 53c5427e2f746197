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
	// Gap, if not nil, receives hosts that have a compressed form. They are then not appended.
	Gap *Gap
}

// Gap is hosts that were left out of a list, and the offset at which they belong.
type Gap struct {
	Hosts naming.Rendering
	At    int
}

// place appends hosts, or leaves a gap for them.
func (q Query) place(dst []byte, hosts naming.Rendering) []byte {
	if q.Gap == nil || hosts.Deflated == nil || hosts.Deflated() == nil {
		return append(dst, hosts.Bytes...)
	}
	*q.Gap = Gap{hosts, len(dst)}
	return dst
}

// AppendList appends the response to GET /instance/list. v is nil for an unknown service, which
// yields an empty list rather than an error.
func AppendList(dst []byte, key naming.Key, v *naming.View, q Query) []byte {
	dst = append(dst, `{"name":"`...)
	dst = appendGrouped(dst, key)
	dst = appendStringField(dst, `","groupName":`, key.Group)
	r := hosts(v, formatHosts, q)
	return appendRest(q.place(appendInfo(dst, q), r), q, r.Protected)
}

// AppendServiceInfo appends the ServiceInfo that 2.x clients get in query responses and pushes: a
// list whose name omits the group. It always leaves a gap for the hosts.
func AppendServiceInfo(dst []byte, key naming.Key, v *naming.View, q Query) ([]byte, Gap) {
	dst = appendStringField(dst, `{"name":`, key.Name)
	dst = appendStringField(dst, `,"groupName":`, key.Group)
	dst = appendInfo(dst, q)
	r := hosts(v, formatHosts, q)
	return appendRest(dst, q, r.Protected), Gap{r, len(dst)}
}

// AppendHosts appends the instances of [AppendList] as a bare array.
func AppendHosts(dst []byte, v *naming.View, q Query) []byte {
	return q.place(dst, hosts(v, formatHosts, q))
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
