package records

import (
	"strings"
	"testing"

	"nactor/internal/configs"
)

// A history that does not fit into the batch of its configs is written too.
func TestImportWithLargeHistory(t *testing.T) {
	store := NewConfigStore(open(t, t.TempDir()))
	var names []configs.Name
	var list []*configs.Publish
	for _, id := range []string{"a", "b", "c"} {
		n := configs.Name{Key: configs.Key{Group: "G", DataID: id}}
		names = append(names, n)
		list = append(list, &configs.Publish{Name: n, Content: strings.Repeat("x", maxBatchContent/5)})
	}
	err := store.Change(t.Context(), names, func(current []*configs.Config) (configs.Changes, error) {
		changes, _, err := configs.PlanImport(list, current, configs.Overwrite, 1)
		return changes, err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range names {
		if _, total, err := store.History(n.Key, configs.FullHistory, 0, 1); total != 1 || err != nil {
			t.Errorf("%s has %d history entries, want 1: %v", n.DataID, total, err)
		}
	}
}
