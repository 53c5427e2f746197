package forward

import (
	"slices"
	"strings"
	"testing"

	"nactor/actors/actorpb"
)

// Large commands end a batch early, so that no message exceeds what a node accepts.
func TestShift(t *testing.T) {
	large := &actorpb.Command{Key: &actorpb.Key{Name: strings.Repeat("x", maxBatchBytes/4)}}
	queue := append(slices.Repeat([]*actorpb.Command{large}, 5), slices.Repeat([]*actorpb.Command{{}}, 300)...)
	var sizes []int
	for more := true; more; {
		var batch []*actorpb.Command
		batch, more = shift(&queue)
		sizes = append(sizes, len(batch))
	}
	if want := []int{4, 256, 45}; !slices.Equal(sizes, want) {
		t.Errorf("got batches of %v, want %v", sizes, want)
	}
}
