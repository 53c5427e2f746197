package data

import (
	"context"
	"log/slog"
	"slices"
	"testing"

	"nactor/actors/replica"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/naming"
	"nactor/internal/rollout"
	"nactor/internal/rollout/rollouttest"
	"nactor/persistence/recovery"
	"nactor/persistence/standalone"
)

// listeningCluster implements [rollout.Cluster].
type listeningCluster struct{ *rollouttest.Cluster }

func (c listeningCluster) Listeners(_ context.Context, k configs.Key) rollout.Listeners {
	return rollout.Listeners{Processes: c.Listening(k)}
}

func TestBackupOfStoppedHomeOmitsTheBetaOfARollout(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	store, err := standalone.Open(standalone.Options{Dir: dir})
	must(err)
	service, err := center.New(center.Config{Store: store.Configurations()})
	must(err)
	app, other := configs.NewKey("", "G", "app"), configs.NewKey("", "G", "other")
	must(service.Publish(t.Context(), &configs.Publish{Key: app, Content: "old"}))
	must(service.Publish(t.Context(), &configs.Publish{Key: other, Variant: configs.Beta, IPs: []string{"127.0.0.5"}, Content: "manual"}))
	plan, err := rollout.ParsePlan(func(string) string { return "" })
	must(err)
	_, err = rollout.New(rollout.Config{
		Logger: slog.New(slog.DiscardHandler), Documents: store, Configs: service,
		Registry: replica.New(func() naming.Instant { return 0 }, func(replica.Notice) {}),
		Cluster:  listeningCluster{&rollouttest.Cluster{Configs: service, Clients: []string{"127.0.0.5", "127.0.0.6"}}},
	}).Start(t.Context(), rollout.Request{Key: app, Content: "untested", Plan: plan, MayRead: func(naming.Key) bool { return true }})
	must(err)
	must(store.Close())

	var got []string
	must(withStoppedHome(dir, func(from source, _ *recovery.Found) error {
		for o, err := range from(t.Context(), backup.Configs) {
			must(err)
			got = append(got, string(o.Config.Content))
		}
		return nil
	}))
	if want := []string{"old", "manual"}; !slices.Equal(got, want) {
		t.Errorf("the backup has %q, want %q", got, want)
	}
}
