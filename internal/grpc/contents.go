package grpc

import (
	"sync"
	"unsafe"
	"weak"

	"nactor/internal/naming/wire"
)

// contentCache lets the responses in flight share one encoding of a large config, which all its listeners
// fetch at once. It keeps nothing alive.
type contentCache struct {
	mu      sync.Mutex
	entries [8]struct {
		content, encoded weak.Pointer[byte]
		size, length     int // of each
	}
	next int
}

var largeContents contentCache

// encode returns content as a JSON string, which must not be modified.
func (c *contentCache) encode(content string) []byte {
	key := weak.Make(unsafe.StringData(content))
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.entries {
		if e.content != key || e.size != len(content) {
			continue
		}
		if first := e.encoded.Value(); first != nil {
			return unsafe.Slice(first, e.length)
		}
	}
	b := wire.AppendString(make([]byte, 0, len(content)+len(content)/8), content) // with room for escapes
	e := &c.entries[c.next]
	e.content, e.encoded, e.size, e.length = key, weak.Make(&b[0]), len(content), len(b)
	c.next = (c.next + 1) % len(c.entries)
	return b
}
