package wire

import "nactor/internal/naming"

// AppendOpsList appends the response to GET /upgrade/ops/instance/list. It is the response of
// [AppendList] plus the Nacos 1.0 fields that appear in the documentation of these endpoints.
func AppendOpsList(dst []byte, flush Flush, key naming.Key, v *naming.View, q Query) []byte {
	dst = appendStringField(dst, `{"dom":`, key.Name)
	dst = append(dst, `,"useSpecifiedURL":false,"env":"","name":"`...)
	dst = appendGrouped(dst, key)
	dst = appendStringField(dst, `","groupName":`, key.Group)
	dst = appendInfo(dst, q)
	var sel naming.Selection
	if v != nil {
		sel = v.SelectRegistered(SplitClusters(q.Clusters), q.HealthyOnly)
	}
	dst = AppendArray(dst, flush, sel.Instances, func(dst []byte, in *naming.Instance) []byte {
		healthy := in.Healthy || sel.Protected
		dst = AppendInstance(dst, key, in, healthy)
		dst = appendBoolField(dst[:len(dst)-1], `,"valid":`, healthy)
		return append(dst, `,"marked":false}`...)
	})
	return appendRest(dst, q, sel.Protected)
}
