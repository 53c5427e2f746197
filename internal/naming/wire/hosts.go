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
	if r, found := v.Rendering(key); found {
		return r
	}
	lock := &rendering[v.Key.Partition()]
	lock.Lock()
	defer lock.Unlock()
	return renderOnce(v, key)
}

// rendering has a lock for each partition. After a change, all readers of a service come at once, and
// each would otherwise make a rendering of its own.
var rendering [naming.Partitions]sync.Mutex

func renderOnce(v *naming.View, key naming.RenderingKey) naming.Rendering {
	r, found := v.Rendering(key)
	if found {
		return r
	}
	sel := v.Select(SplitClusters(key.Clusters), key.HealthyOnly)
	if unfiltered := (naming.RenderingKey{Format: key.Format}); sel.All && key != unfiltered {
		r = renderOnce(v, unfiltered)
		v.CacheRendering(key, r)
		return r
	}
	r = render(v.Key, key.Format, sel)
	v.CacheRendering(key, withDeflated(r))
	// A rendering that the cache has rejected is not compressed, because each of its readers would
	// do that again.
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
	b := appendSelection((*buf)[:0], nil, key, format, sel)
	r := naming.Rendering{Bytes: slices.Clone(b), Protected: sel.Protected}
	if cap(b) <= maxScratch {
		*buf = b
		scratch.Put(buf)
	}
	return r
}

func appendSelection(dst []byte, flush Flush, key naming.Key, format int, sel naming.Selection) []byte {
	switch {
	case format == formatHosts142, format == formatHosts142Ungrouped:
		return append142Hosts(dst, flush, key, sel, format == formatHosts142)
	case format == formatHostsV1 && !sel.Protected: // otherwise Nacos returns copies, without the 1.x fields
		return appendCoreHosts(dst, flush, key, sel.Instances)
	}
	return appendHosts(dst, flush, key, sel.Instances, sel.Protected)
}

func appendHosts(dst []byte, flush Flush, key naming.Key, list []*naming.Instance, protected bool) []byte {
	return AppendArray(dst, flush, list, func(dst []byte, in *naming.Instance) []byte {
		return AppendInstance(dst, key, in, in.Healthy || protected)
	})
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
