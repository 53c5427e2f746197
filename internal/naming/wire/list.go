package wire

import (
	"slices"
	"strings"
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

// Slots of a view's rendering cache; see [naming.View.CacheRendering].
const (
	slotHosts             = iota // the unfiltered list
	slotHostsV1                  // the same in 1.X mode
	slotHosts142                 // the same for Nacos 1.4.2
	slotHosts142Ungrouped        // the same with service names that omit the group
	slotChecksum
)

// AppendList appends the response to GET /instance/list. v is nil for an unknown service, which
// yields an empty list rather than an error.
func AppendList(dst []byte, key naming.Key, v *naming.View, q Query) []byte {
	dst = append(dst, `{"name":"`...)
	dst = appendGrouped(dst, key)
	dst = appendStringField(dst, `","groupName":`, key.Group)
	dst = appendInfo(dst, q)
	protected := false
	if v == nil {
		dst = append(dst, `[]`...)
	} else {
		dst, protected = appendSelected(dst, v, q)
	}
	return appendRest(dst, q, protected)
}

// AppendServiceInfo appends the ServiceInfo that 2.x clients get in query responses and pushes: a
// list whose name omits the group.
func AppendServiceInfo(dst []byte, key naming.Key, v *naming.View, q Query) []byte {
	dst = appendStringField(dst, `{"name":`, key.Name)
	dst = appendStringField(dst, `,"groupName":`, key.Group)
	dst = appendInfo(dst, q)
	protected := false
	if v == nil {
		dst = append(dst, `[]`...)
	} else {
		dst, protected = appendSelected(dst, v, q)
	}
	return appendRest(dst, q, protected)
}

// AppendHosts appends the instances of [AppendList] as a bare array.
func AppendHosts(dst []byte, v *naming.View, q Query) []byte {
	if v == nil {
		return append(dst, `[]`...)
	}
	dst, _ = appendSelected(dst, v, q)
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

// appendSelected appends the hosts that match a query. The unfiltered list, which most queries
// want, is rendered once per revision and cached on the view.
func appendSelected(dst []byte, v *naming.View, q Query) ([]byte, bool) {
	clusters := SplitClusters(q.Clusters)
	unfiltered := len(clusters) == 0 && !q.HealthyOnly
	if unfiltered {
		if b := v.Rendering(slotHosts); b != nil {
			return append(dst, b...), false
		}
	}
	sel := v.Select(clusters, q.HealthyOnly)
	if sel.All {
		// The filters removed nothing, so this is the unfiltered list.
		if b := v.Rendering(slotHosts); b != nil {
			return append(dst, b...), false
		}
	}
	begin := len(dst)
	dst = appendHosts(dst, v.Key, sel.Instances, sel.Protected)
	if !sel.Protected && (unfiltered || sel.All) {
		v.CacheRendering(slotHosts, slices.Clone(dst[begin:]))
	}
	return dst, sel.Protected
}

func appendHosts(dst []byte, key naming.Key, list []*naming.Instance, protected bool) []byte {
	dst = append(dst, '[')
	for i, in := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = AppendInstance(dst, key, in, in.Healthy || protected)
	}
	return append(dst, ']')
}

// SplitClusters splits a list of clusters as Java does: pieces are not trimmed, empty ones
// at the end are dropped. nil means all clusters.
func SplitClusters(s string) []string {
	s = strings.TrimRight(s, ",")
	if s == "" {
		return nil
	}
	return strings.Split(s, ",")
}
