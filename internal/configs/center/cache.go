package center

import (
	"sync"

	"nactor/internal/configs"
)

// maxCacheBytes limits the size of the content cache.
const maxCacheBytes = 32 << 20

// contentCache holds recently read configs, so that one that many clients request is read from the
// store once, and their responses share one copy.
type contentCache struct {
	mu      sync.RWMutex
	entries map[configs.Name]cacheEntry
	size    int
}

// cacheEntry is valid while summary is the current one. Summaries are replaced, never modified, so
// comparing pointers is enough.
type cacheEntry struct {
	summary *configs.Summary
	*configs.Config
}

// get returns the cached config for the current summary, or nil on a miss.
func (t *contentCache) get(n configs.Name, current *configs.Summary) *configs.Config {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if e := t.entries[n]; e.summary == current {
		return e.Config
	}
	return nil
}

// put caches a config and evicts random entries to stay within the limit.
func (t *contentCache) put(n configs.Name, current *configs.Summary, c *configs.Config) {
	if len(c.Content) > configs.MaxContent || c.MD5 != current.MD5 || c.Modified != current.Modified { // too large, or republished meanwhile
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.evict(n)
	if t.entries == nil {
		t.entries = map[configs.Name]cacheEntry{}
	}
	t.entries[n] = cacheEntry{current, c}
	t.size += sizeOf(c)
	for other := range t.entries {
		if t.size <= maxCacheBytes {
			break
		}
		t.evict(other)
	}
}

func (t *contentCache) evict(n configs.Name) {
	if old, ok := t.entries[n]; ok {
		delete(t.entries, n)
		t.size -= sizeOf(old.Config)
	}
}

// sizeOf estimates the memory of a config, including its names.
func sizeOf(c *configs.Config) int { return c.Size() + 1<<10 }
