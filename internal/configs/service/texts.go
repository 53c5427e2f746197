package service

import (
	"sync"

	"nactor/internal/configs"
)

// maxKept bounds the texts that are kept in memory, in bytes.
const maxKept = 32 << 20

// texts are those that were read last, so that what many clients ask for is read from the store once.
type texts struct {
	mu   sync.RWMutex
	kept map[configs.Name]text
	size int
}

// text is kept as long as the same is published: summaries are replaced, never changed.
type text struct {
	of *configs.Summary
	*configs.Config
}

// get returns a text as it is published now, nil if it is not kept.
func (t *texts) get(n configs.Name, now *configs.Summary) *configs.Config {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if kept := t.kept[n]; kept.of == now {
		return kept.Config
	}
	return nil
}

// keep keeps a text, and lets go of any others that are too much.
func (t *texts) keep(n configs.Name, now *configs.Summary, c *configs.Config) {
	if len(c.Content) > maxKept/16 || c.MD5 != now.MD5 || c.Modified != now.Modified { // it was published just now
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drop(n)
	if t.kept == nil {
		t.kept = map[configs.Name]text{}
	}
	t.kept[n] = text{now, c}
	t.size += sizeOf(c)
	for other := range t.kept {
		if t.size <= maxKept {
			break
		}
		t.drop(other)
	}
}

func (t *texts) drop(n configs.Name) {
	if old, ok := t.kept[n]; ok {
		delete(t.kept, n)
		t.size -= sizeOf(old.Config)
	}
}

// sizeOf is about what a text takes, with its names.
func sizeOf(c *configs.Config) int { return len(c.Content) + 1<<10 }
