package mixed_test

import (
	"context"
	"testing"

	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/errdefs"
	"nactor/internal/mixed"
)

// slowStore gives the Java nodes the lead during a change.
type slowStore struct {
	configs.Store
	view *mixed.View
}

func (s slowStore) Change(ctx context.Context, names []configs.Name, f func([]*configs.Config) (configs.Changes, error)) error {
	s.view.Observed.UpdateLead(mixed.Lead{Java: true, Version: 1})
	return s.Store.Change(ctx, names, f)
}

// The client must repeat a write that Java may have missed, and the node serves what its store has.
func TestOvertakenWriteIsServed(t *testing.T) {
	for _, way := range []string{"publish", "import"} {
		view := &mixed.View{}
		s, err := center.New(center.Config{Store: view.GuardConfigs(slowStore{&configstest.Memory{}, view})})
		if err != nil {
			t.Fatal(err)
		}
		p := &configs.Publish{Name: configs.Name{Key: configs.NewKey("", "G", "a")}, Content: "1"}
		if way == "publish" {
			err = s.Publish(t.Context(), p)
		} else {
			_, err = s.Import(t.Context(), []*configs.Publish{p}, configs.Overwrite)
		}
		if errdefs.KindOf(err) != errdefs.KindUnavailable || len(s.Names()) != 1 {
			t.Errorf("%s: got %v and the configs %v, want a temporary error and the config", way, err, s.Names())
		}
	}
}
