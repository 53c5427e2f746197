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
	// Gap, if not nil, receives large hosts. They are then not appended.
	Gap *Gap
}

// Gap is hosts that were left out of a list, and the offset at which they belong.
type Gap struct {
	Hosts naming.Rendering
	At    int

	view   *naming.View
	format int
}

// Renderer returns a function that renders the hosts of q again. It keeps neither them nor their view
// in memory, only the instances.
func (q Query) Renderer() Render {
	key, format := q.Gap.view.Key, q.Gap.format
	sel := q.Gap.view.Select(SplitClusters(q.Clusters), q.HealthyOnly)
	return func(dst []byte, flush Flush) []byte { return appendSelection(dst, flush, key, format, sel) }
}

// place appends the hosts that match q, or leaves a gap for them. It also reports whether they have
// reached the protect threshold.
func (q Query) place(dst []byte, v *naming.View, format int) (_ []byte, protected bool) {
	r := hosts(v, format, q)
	if q.Gap == nil || len(r.Bytes) < minCompressed {
		return append(dst, r.Bytes...), r.Protected
	}
	*q.Gap = Gap{r, len(dst), v, format}
	return dst, r.Protected
}

// AppendList appends the response to GET /instance/list. v is nil for an unknown service, which
// yields an empty list rather than an error.
func AppendList(dst []byte, key naming.Key, v *naming.View, q Query) []byte {
	dst = append(dst, `{"name":"`...)
	dst = appendGrouped(dst, key)
	dst = appendStringField(dst, `","groupName":`, key.Group)
	dst, protected := q.place(appendInfo(dst, q), v, formatHosts)
	return appendRest(dst, q, protected)
}

// AppendServiceInfo appends the ServiceInfo that 2.x clients get in query responses and pushes: a
// list whose name omits the group. It always leaves a gap for the hosts.
func AppendServiceInfo(dst []byte, key naming.Key, v *naming.View, q Query) ([]byte, Gap) {
	dst = appendStringField(dst, `{"name":`, key.Name)
	dst = appendStringField(dst, `,"groupName":`, key.Group)
	dst = appendInfo(dst, q)
	r := hosts(v, formatHosts, q)
	return appendRest(dst, q, r.Protected), Gap{Hosts: r, At: len(dst)}
}

// AppendHosts appends the instances of [AppendList] as a bare array.
func AppendHosts(dst []byte, v *naming.View, q Query) []byte {
	dst, _ = q.place(dst, v, formatHosts)
	return dst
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
