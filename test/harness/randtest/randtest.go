// Package randtest seeds randomized tests. The seed is fixed, so that a new draw cannot fail an
// unrelated change. Only the full suite draws a new one for each run. -rapid.seed sets it.
package randtest

import (
	"flag"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"nactor/test/harness/tier"
)

// seed picks the seed of this process and passes it and the tier on to rapid.
var seed = sync.OnceValue(func() uint64 {
	f := flag.Lookup("rapid.seed").Value
	n := f.(flag.Getter).Get().(uint64)
	switch {
	case n != 0:
		return n
	case !tier.IsFull:
		n = 1
	default:
		n = rand.Uint64()
	}
	if err := f.Set(strconv.FormatUint(n, 10)); err != nil {
		panic(err)
	}
	// rapid runs a fifth of its cases, with half the steps, if testing.Short is true.
	if err := flag.Set("test.short", strconv.FormatBool(!tier.IsFull)); err != nil {
		panic(err)
	}
	return n
})

// New returns a seeded generator and logs how to repeat the run.
func New(t testing.TB) *rand.Rand {
	t.Helper()
	t.Logf("repeat with -rapid.seed=%d", seed())
	return rand.New(rand.NewPCG(seed(), 0))
}

// Check is [rapid.Check] with the seed of this package.
func Check(t *testing.T, property func(*rapid.T)) {
	t.Helper()
	seed()
	rapid.Check(t, property)
}
