package center

import (
	"fmt"
	"strings"
	"testing"

	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
)

// Content is served from the cache until it is republished on any node.
func TestContentIsCached(t *testing.T) {
	store := &countingStore{Store: &configstest.Memory{}}
	local, remote := start(t, store), start(t, store)
	for i, by := range []*Service{local, remote, local} {
		content := fmt.Sprint("text ", i)
		if i == 0 { // each of its listeners would get a copy of its own
			content += strings.Repeat("x", configs.MaxContent-len(content))
		}
		publish(t, by, configs.Main, content)
		before := store.reads
		for range 3 {
			if c, err := by.Get(key, configs.Caller{}); err != nil || c.Content != content {
				t.Fatalf("got other content, or %v: want %.20q", err, content)
			}
		}
		if n := store.reads - before; n != 1 {
			t.Errorf("%d store reads for three requests of %.20q, want 1", n, content)
		}
	}
}

type countingStore struct {
	configs.Store
	reads int
}

func (c *countingStore) Get(n configs.Name) (*configs.Config, error) {
	c.reads++
	return c.Store.Get(n)
}

func TestCacheIsBounded(t *testing.T) {
	var cache contentCache
	content := strings.Repeat("x", 1<<20)
	for i := range 3 * maxCacheBytes >> 20 {
		c := &configs.Config{Content: content}
		cache.put(configs.Name{Key: configs.Key{DataID: fmt.Sprint(i)}}, &c.Summary, c)
	}
	if cache.size > maxCacheBytes || cache.size != len(cache.entries)*sizeOf(&configs.Config{Content: content}) || len(cache.entries) < maxCacheBytes>>20-2 {
		t.Errorf("%d entries of %d bytes in all", len(cache.entries), cache.size)
	}
}

func TestCacheCountsSchemas(t *testing.T) {
	var cache contentCache
	c := &configs.Config{Content: "x", Schema: strings.Repeat("x", 32<<10)}
	fit := maxCacheBytes / len(c.Schema)
	for i := range 2 * fit {
		cache.put(configs.Name{Key: configs.Key{DataID: fmt.Sprint(i)}}, &c.Summary, c)
	}
	if len(cache.entries) > fit {
		t.Errorf("%d entries, want at most %d", len(cache.entries), fit)
	}
}
