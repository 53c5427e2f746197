package records

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/naming"
)

// A restore reloads the accounts and settings before each object, so a reload must not decode what is unchanged.
func TestReloadWithoutChangeDoesNotGrow(t *testing.T) {
	log := open(t, t.TempDir())
	accounts := openAccounts(t, log)
	settings, err := NewSettings(log, func(*Settings) {}, nil)
	if err != nil {
		t.Fatal(err)
	}
	allocatedWith := func(n int) uint64 {
		users := make([]auth.User, 20*n)
		if err := accounts.Change(t.Context(), auth.ReplaceAll{Tables: auth.Tables{Users: users}}); err != nil {
			t.Fatal(err)
		}
		for i := range n {
			if _, err := settings.CreateNamespace(t.Context(), naming.Namespace{ID: fmt.Sprint("n", i), Name: "n"}); err != nil {
				t.Fatal(err)
			}
		}
		least := uint64(math.MaxUint64)
		for range 5 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			if err := errors.Join(accounts.Reload(), settings.Reload(t.Context())); err != nil {
				t.Fatal(err)
			}
			runtime.ReadMemStats(&after)
			least = min(least, after.TotalAlloc-before.TotalAlloc)
		}
		return least
	}
	if few, many := allocatedWith(1), allocatedWith(50); many > 2*few {
		t.Errorf("a reload allocates %d bytes with one namespace and 20 users, and %d with 50 times as many", few, many)
	}
}
