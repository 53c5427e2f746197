package backend

import (
	"maps"
	"slices"
	"testing"

	"nactor/internal/adminapi"
)

func TestActorKinds(t *testing.T) {
	listed := slices.Sorted(maps.Keys(new(Inspector).listers()))
	if offered := adminapi.ActorKinds(); !slices.Equal(listed, offered) {
		t.Errorf("the server lists %v, but the command line offers %v", listed, offered)
	}
}
