package standalone

import (
	"os"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/persistence/storetest"
	"nactor/test/harness/randtest"
)

// After random batches and restarts, the store has the same content as a map.
func TestModel(t *testing.T) {
	keys := []naming.Key{storetest.Key, {Namespace: "public", Group: "DEFAULT_GROUP", Name: "s!"}, {Namespace: "p", Group: "g", Name: "s"}}
	constructors := []func(naming.Key, int) naming.Record{storetest.Service, storetest.Instance, storetest.Override}
	randtest.Check(t, func(rt *rapid.T) {
		dir, err := os.MkdirTemp(t.TempDir(), "")
		if err != nil {
			rt.Fatal(err)
		}
		var b *Store
		reopen := func() {
			if b != nil {
				if err := b.Close(); err != nil {
					rt.Fatal(err)
				}
			}
			if b, err = Open(Options{Dir: dir}); err != nil {
				rt.Fatal(err)
			}
		}
		reopen()
		defer func() { b.Close() }()
		type recordID struct {
			kind naming.RecordKind
			key  naming.Key
			addr naming.Addr
		}
		model := map[recordID]naming.Record{}
		for range rapid.IntRange(1, 8).Draw(rt, "batches") {
			var batch []naming.Record
			for range rapid.IntRange(0, 5).Draw(rt, "records") {
				r := rapid.SampledFrom(constructors).Draw(rt, "kind")(rapid.SampledFrom(keys).Draw(rt, "key"), rapid.IntRange(0, 3).Draw(rt, "i"))
				at := recordID{r.Kind, r.Key, r.Addr}
				if r.Delete = rapid.Bool().Draw(rt, "delete"); r.Delete {
					delete(model, at)
				} else {
					model[at] = r
				}
				batch = append(batch, r)
			}
			if err := storetest.Commit(b, batch...); err != nil {
				rt.Fatal(err)
			}
			if rapid.Bool().Draw(rt, "restart") {
				reopen()
			}
		}
		reopen()
		got := map[recordID]naming.Record{}
		for s, err := range b.Services() {
			if err != nil {
				rt.Fatal(err)
			}
			if s.Meta != nil {
				got[recordID{kind: naming.RecordService, key: s.Key}] = naming.Record{Kind: naming.RecordService, Key: s.Key, Service: s.Meta}
			}
			for _, in := range s.Instances {
				got[recordID{naming.RecordInstance, s.Key, in.Addr()}] = naming.Record{Kind: naming.RecordInstance, Key: s.Key, Addr: in.Addr(), Instance: in}
			}
			for addr, o := range s.Overrides {
				got[recordID{naming.RecordOverride, s.Key, addr}] = naming.Record{Kind: naming.RecordOverride, Key: s.Key, Addr: addr, Override: o}
			}
		}
		if !reflect.DeepEqual(got, model) {
			rt.Errorf("%+v, want %+v", got, model)
		}
	})
}
