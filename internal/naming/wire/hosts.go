package wire

import (
	"slices"
	"strings"
	"sync"

	"nactor/internal/naming"
)

// The formats in a view's rendering cache.
const (
	formatHosts             = iota // the JSON array of a list's instances
	formatHostsV1                  // the same in 1.X mode
	formatHosts142                 // the same for Nacos 1.4.2
	formatHosts142Ungrouped        // the same with service names that omit the group
	formatChecksum
)

var (
	noHosts = naming.Rendering{Bytes: []byte(`[]`)}
	scratch = sync.Pool{New: func() any { return new([]byte) }}
)

// maxScratch is the size of the largest buffer that is reused.
const maxScratch = 1 << 20

// hosts returns the instances that match a query. They are rendered once per revision of the view,
// which may be nil, and all responses and pushes share the result.
func hosts(v *naming.View, format int, q Query) naming.Rendering {
	if v == nil {
		return noHosts
	}
	key := naming.RenderingKey{Format: format, Clusters: q.Clusters, HealthyOnly: q.HealthyOnly}
	unfiltered := naming.RenderingKey{Format: format}
	r, found := v.Rendering(key)
	if found {
		return r
	}
	sel := v.Select(SplitClusters(q.Clusters), q.HealthyOnly)
	if sel.All && key != unfiltered {
		r = hosts(v, format, Query{})
		v.CacheRendering(key, r)
		return r
	}
	r = render(v.Key, format, sel)
	v.CacheRendering(key, withDeflated(r))
	// Readers that rendered at the same time share the winner's compression. A rendering that the
	// cache has rejected is not compressed, because each of its readers would do that again.
	if cached, found := v.Rendering(key); found {
		return cached
	}
	return r
}

// withDeflated gives a large rendering a compressed form, which is made on first use.
func withDeflated(r naming.Rendering) naming.Rendering {
	if plain := r.Bytes; len(plain) >= minCompressed {
		r.Deflated = sync.OnceValue(func() []byte { return deflate(plain) })
	}
	return r
}

func render(key naming.Key, format int, sel naming.Selection) naming.Rendering {
	buf := scratch.Get().(*[]byte)
	b := (*buf)[:0]
	switch {
	case format == formatHosts142, format == formatHosts142Ungrouped:
		b = append142Hosts(b, key, sel, format == formatHosts142)
	case format == formatHostsV1 && !sel.Protected: // otherwise Nacos returns copies, without the 1.x fields
		b = appendCoreHosts(b, key, sel.Instances)
	default:
		b = appendHosts(b, key, sel.Instances, sel.Protected)
	}
	r := naming.Rendering{Bytes: slices.Clone(b), Protected: sel.Protected}
	if cap(b) <= maxScratch {
		*buf = b
		scratch.Put(buf)
	}
	return r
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
