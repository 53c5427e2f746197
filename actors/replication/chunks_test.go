package replication

import (
	"slices"
	"strings"
	"testing"

	"nactor/internal/naming"
)

// Large metadata ends a chunk early, so that no message exceeds what a node accepts.
func TestChunks(t *testing.T) {
	large := naming.Registration{Instance: &naming.Instance{Metadata: naming.NewMetadata(naming.Pair{Value: strings.Repeat("v", maxChunkMetadata/4)})}}
	var sizes []int
	for chunk := range chunks(append(slices.Repeat([]naming.Registration{large}, 5), make([]naming.Registration, 300)...)) {
		sizes = append(sizes, len(chunk))
	}
	if want := []int{4, 256, 45}; !slices.Equal(sizes, want) {
		t.Errorf("got chunks of %v, want %v", sizes, want)
	}
}
