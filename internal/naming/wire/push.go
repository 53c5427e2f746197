package wire

import (
	"slices"
	"strconv"

	"nactor/internal/naming"
)

// AppendPushData appends a service as it is pushed to 1.x subscribers: a list without groupName. As
// in Nacos, the protect threshold is evaluated over all clusters before the subscriber's filter is
// applied, and unhealthy instances are always included.
func AppendPushData(dst []byte, v *naming.View, q Query) []byte {
	dst = append(dst, `{"name":"`...)
	dst = appendGrouped(dst, v.Key)
	dst = append(dst, '"')
	dst = appendInfo(dst, q)
	clusters := SplitClusters(q.Clusters)
	if len(clusters) == 0 {
		r := hosts(v, formatHosts, Query{})
		return appendRest(append(dst, r.Bytes...), q, r.Protected)
	}
	sel := v.Select(nil, false)
	list := slices.DeleteFunc(slices.Clone(sel.Instances), func(in *naming.Instance) bool { return !slices.Contains(clusters, in.Cluster) })
	dst = appendHosts(dst, v.Key, list, sel.Protected)
	return appendRest(dst, q, sel.Protected)
}

// AppendPush appends a push packet. Clients acknowledge it by ref. Some parse ref as a double, so
// keep it below 2^53.
func AppendPush(dst []byte, v *naming.View, q Query, ref int64) []byte {
	buf := scratch.Get().(*[]byte)
	data := AppendPushData((*buf)[:0], v, q)
	dst = append(dst, `{"type":"dom","data":`...)
	dst = AppendString(dst, string(data))
	dst = append(dst, `,"lastRefTime":`...)
	dst = strconv.AppendInt(dst, ref, 10)
	if cap(data) <= maxScratch {
		*buf = data
		scratch.Put(buf)
	}
	return append(dst, '}')
}
