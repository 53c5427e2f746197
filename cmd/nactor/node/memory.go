package node

import (
	"math"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"nactor/internal/budget"
)

// memoryForRequests returns the budget of large requests: half of what this process may use. The other half is for the
// registry, and for what the collector has not found yet.
func memoryForRequests() *budget.Budget {
	limit := debug.SetMemoryLimit(-1) // as it is
	if limit == math.MaxInt64 {
		total, err := memlimit.FromSystem()
		if err != nil {
			return nil // nobody knows of a limit
		}
		limit = int64(total)
	}
	return budget.New(limit / 2)
}
