package center

import (
	"context"
	"testing"

	"nactor/internal/audit"
	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
)

func TestRequestAwaitsPeersOnce(t *testing.T) {
	waits := 0
	s := start(t, &configstest.Memory{}, func(c *Config) { c.AwaitPeers = func(context.Context) { waits++ } })
	check := func(what string, want int, err error) {
		t.Helper()
		if err != nil || waits != want {
			t.Errorf("%s waited %d times and returned %v, want %d times and no error", what, waits, err, want)
		}
		waits = 0
	}
	ctx := t.Context()
	e := s.Editor(configs.Author{}, func(audit.Action) {})
	other := configs.Key{Group: "G", DataID: "b"}
	list := []*configs.Publish{{Name: configs.Name{Key: key}, Content: "1"}, {Name: configs.Name{Key: other}, Content: "2"}}
	var policy configs.Policy
	_, err := e.Import(ctx, list, policy)
	check("an import", 1, err)
	check("a batch deletion", 1, e.RemoveAll(ctx, []configs.Key{key, other}))
	check("a transaction", 1, e.Apply(ctx, list, ""))
	check("a deletion", 1, e.Remove(ctx, list[0].Name, ""))
	check("a publication", 1, e.Publish(ctx, list[0]))
	e.While = func(_, _ *configs.Summary) bool { return true }
	check("a conditional publication", 1, e.Publish(ctx, list[0]))
	check("the end of a beta release", 1, s.RemoveWhile(ctx, configs.Name{Key: key, Variant: configs.Beta}, configs.Author{}, e.While))
	check("a write of a restore or a bridge", 0, s.Publish(ctx, list[0]))
}

// Run leaves a key to its local writer, who may still wait for the store.
func TestFlushDuringLocalWrite(t *testing.T) {
	store := &racingStore{Store: &configstest.Memory{}}
	remote := start(t, store.Store)
	local := start(t, store)
	store.beforeChange = func() {
		publish(t, remote, configs.Main, "remote")
		if err := local.Flush(); err != nil {
			t.Error(err)
		}
		wantVisible(t, local, "remote")
	}
	publish(t, local, configs.Main, "local")
}
