package http

import (
	"fmt"
	"strings"
	"testing"

	"nactor/internal/naming"
)

// A collision in the cache never returns the wrong metadata.
func TestMetadataCache(t *testing.T) {
	r := start(t)
	register := func(port int, metadata string) naming.Metadata {
		if a := r.send("POST", inst, fmt.Sprintf("serviceName=s&ip=10.0.0.1&port=%d&metadata=%s", port, metadata)); a.body != "ok" {
			t.Fatal(a)
		}
		return r.registry.View(naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"}).Find(naming.Addr{IP: "10.0.0.1", Port: port}).Metadata
	}
	for i := range 1000 { // more than the cache holds
		text := fmt.Sprintf("key=%d", i)
		first, second := register(1, text), register(2, text)
		if v, _ := first.Get("key"); v != fmt.Sprint(i) || first != second {
			t.Fatalf("%s: %v, %v", text, first, second)
		}
	}
	var cache metadataCache
	long := "key=" + strings.Repeat("x", maxCachedMetadata)
	cache.put(long, register(1, long))
	for i := range cache {
		if cache[i].Load() != nil {
			t.Error("metadata over the size limit was cached")
		}
	}
}
