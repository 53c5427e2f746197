package mirror

import (
	"slices"
	"testing"
	"time"

	"nactor/internal/naming"
)

func TestOutdatedListingDeletesNothing(t *testing.T) {
	var l Listings
	key := naming.Key{Name: "new"}
	empty := slices.Values([]naming.Key{})
	l.add("a", key)
	if deleted := l.Update("a", time.Now().Add(-time.Hour), empty); len(deleted) > 0 || !l.has("a", key) {
		t.Error("a listing from before the service was found deletes it")
	}
	if deleted := l.Update("a", time.Now(), empty); !slices.Equal(deleted, []naming.Key{key}) {
		t.Errorf("a later listing deletes %v", deleted)
	}
}
