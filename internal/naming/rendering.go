package naming

import "strings"

// RenderingKey identifies a serialized form of a view.
type RenderingKey struct {
	Format      int    // assigned by package wire
	Clusters    string // the query's filters
	HealthyOnly bool
}

// Rendering is a serialized form of a view. It is immutable.
type Rendering struct {
	Bytes     []byte
	Protected bool // the selection reached the protect threshold
	// Deflated returns Bytes as deflate blocks, which its first call makes, or nil if they save too
	// little. Only a large rendering in a view's cache has this function.
	Deflated func() []byte
}

// cachedRendering is a node of an immutable list.
type cachedRendering struct {
	Rendering
	key  RenderingKey
	next *cachedRendering
}

// Clients choose the filters, so the cache limits what it keeps of them.
const (
	maxFiltered    = 8   // renderings per view
	maxClustersLen = 256 // bytes
)

func (k RenderingKey) filtered() bool { return k.Clusters != "" || k.HealthyOnly }

// Rendering returns what [View.CacheRendering] stored under a key.
func (v *View) Rendering(key RenderingKey) (_ Rendering, found bool) {
	for c := v.renderings.Load(); c != nil; c = c.next {
		if c.key == key {
			return c.Rendering, true
		}
	}
	return Rendering{}, false
}

// CacheRendering caches a serialized form, so that it is built once per revision rather than once
// per read. It does nothing if the cache is full.
func (v *View) CacheRendering(key RenderingKey, r Rendering) {
	head, filtered := v.renderings.Load(), 0
	for c := head; c != nil; c = c.next {
		if c.key == key {
			return
		}
		if c.key.filtered() {
			filtered++
		}
	}
	if key.filtered() && (filtered >= maxFiltered || len(key.Clusters) > maxClustersLen) {
		return
	}
	// The caller's string may point into a request buffer.
	owned := RenderingKey{key.Format, strings.Clone(key.Clusters), key.HealthyOnly}
	if !v.renderings.CompareAndSwap(head, &cachedRendering{r, owned, head}) {
		v.CacheRendering(key, r) // ends, because the cache only grows, and is bounded
	}
}

// ShareRenderings reuses the cache of another view that looks the same to readers.
func (v *View) ShareRenderings(of *View) { v.renderings.Store(of.renderings.Load()) }
