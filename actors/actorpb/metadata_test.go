package actorpb

import (
	"fmt"
	"strings"
	"testing"
)

// Instances with equal metadata share it, and never get another instance's metadata.
func TestMetadataIsShared(t *testing.T) {
	for i := range 1000 { // more than the cache holds
		list := []string{"key", fmt.Sprint(i), "zone", "a"}
		first, second := toMetadata(list), toMetadata(list)
		if v, _ := first.Get("key"); len(first) != 2 || v != fmt.Sprint(i) || &first[0] != &second[0] {
			t.Fatalf("%q: %v, %v", list, first, second)
		}
	}
	long := []string{"key", strings.Repeat("x", maxCachedSize)}
	if first, second := toMetadata(long), toMetadata(long); !first.Equal(second) || &first[0] == &second[0] {
		t.Error("long metadata is cached")
	}
}
