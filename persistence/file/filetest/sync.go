package filetest

import (
	"testing"

	"go.etcd.io/bbolt"
)

// ExpectSyncs checks that a database syncs its commits. No kill of a process would show that it does not.
func ExpectSyncs(t testing.TB, when string, db *bbolt.DB) {
	t.Helper()
	if db.NoSync || db.NoGrowSync {
		t.Errorf("%s, %s has NoSync %v and NoGrowSync %v, want neither", when, db.Path(), db.NoSync, db.NoGrowSync)
	}
}
