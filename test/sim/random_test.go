//go:debug randseednop=0

package sim

import (
	oldrand "math/rand"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/cryptotest"
)

// seedLibraries seeds raft's timeouts, gossip's choice of peers, and the IDs of new nodes. All nodes draw
// from the same sources, so the scheduler still decides between those that draw at the same instant.
func seedLibraries(t *testing.T, seed uint64) {
	//lint:ignore SA1019 raft and memberlist use the global source, and take no other
	oldrand.Seed(int64(seed))
	cryptotest.SetGlobalRandom(t, seed)
}

// sharedSource is a source for several goroutines.
type sharedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *sharedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}
