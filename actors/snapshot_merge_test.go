package actors_test

import (
	"bytes"
	"io"
	"testing"
	"testing/synctest"

	"nactor/actors"
	"nactor/actors/actorstest"
	"nactor/internal/naming"
)

// Nodes that restart together merge their snapshots. An older one must not undo a removal.
func TestOlderSnapshotRevivesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := actorstest.Start(t, actors.Config{}, nil)
		do := func(service int, cmd naming.Command) {
			if _, err := n.Do(t.Context(), named(service), cmd); err != nil {
				t.Fatal(err)
			}
		}
		written := func(write func(io.Writer) error) []byte {
			var file bytes.Buffer
			if err := write(&file); err != nil {
				t.Fatal(err)
			}
			return file.Bytes()
		}
		stays, gone := instance(1, true), instance(2, true)
		client := &naming.Client{ID: "c1", Node: n.Table.Process()}
		published := naming.NewPublication(client, n.NewVersion(), []*naming.Instance{instance(2, true)})
		do(0, naming.Register{Instance: stays})
		do(0, naming.Register{Instance: gone})
		do(1, naming.Register{Instance: instance(2, true)})
		do(2, naming.Publish{Publication: published})
		older := written(n.WriteSnapshot)
		do(0, naming.Deregister{Addr: gone.Addr(), Ephemeral: true})
		do(1, naming.Deregister{Addr: gone.Addr(), Ephemeral: true})
		do(2, naming.Publish{Publication: published.Withdrawal()})
		delta := written(n.WriteChanges)
		full := written(n.WriteSnapshot)

		for order, files := range map[string][][]byte{
			"older, full": {older, full}, "full, older": {full, older}, "delta, older": {delta, older},
		} {
			after := actorstest.Start(t, actors.Config{}, nil)
			if _, err := after.ReadSnapshot(bytes.NewReader(bytes.Join(files, nil))); err != nil {
				t.Fatal(err)
			}
			after.Resume(t.Context())
			if after.Listed(named(0), stays.Addr()) == nil {
				t.Errorf("%s: the registered instance is missing", order)
			}
			for service, what := range []string{"a deregistered instance", "a service's last instance", "a withdrawn instance"} {
				if after.Listed(named(service), gone.Addr()) != nil {
					t.Errorf("%s: %s is listed again, want it to stay removed", order, what)
				}
			}
		}
	})
}
