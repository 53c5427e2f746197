package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/hashicorp/raft"

	"nactor/actors"
	"nactor/actors/upgrade"
	"nactor/internal/migrate/cutover"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
	"nactor/persistence/database"
	"nactor/persistence/ephemeral"
	"nactor/persistence/file"
	"nactor/persistence/recovery"
	"nactor/persistence/standalone"
	"nactor/persistence/voters"
)

// CutoverStorage implements [cutover.Storage].
type CutoverStorage struct{}

func openStagedStore(dir string) (*standalone.Store, error) {
	return standalone.Open(standalone.Options{Dir: dir, Logger: slog.New(slog.DiscardHandler), Fatal: func(error) {}})
}

// NewCluster implements [cutover.Storage].
func (CutoverStorage) NewCluster(members []settings.Peer) (storeID string, servers []raft.Server) {
	for _, m := range members {
		address := settings.Peer{Host: m.Host, Port: (&settings.Config{Port: m.Port}).RaftPort()}
		servers = append(servers, raft.Server{ID: raft.ServerID(file.NewIdentity().Store), Address: raft.ServerAddress(address.String())})
	}
	return voters.NewID(time.Now()), servers
}

// Create implements [cutover.Storage].
func (CutoverStorage) Create(ctx context.Context, dir string, seed cutover.Seed) (cutover.Store, error) {
	id := file.NewIdentity()
	id.Store = string(seed.Self)
	if err := errors.Join(file.MakeDir(dir), file.CreateFile(dir, file.DatabaseFile, id, file.Buckets)); err != nil {
		return nil, err
	}
	store, err := openStagedStore(dir)
	if err != nil {
		return nil, err
	}
	if err := seedStore(ctx, store, seed); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return store, nil
}

func seedStore(ctx context.Context, store *standalone.Store, seed cutover.Seed) error {
	switches, err := store.Settings()
	if err != nil {
		return err
	}
	for _, sw := range seed.Switches {
		if err := switches.SetSwitch(ctx, sw.Entry, sw.Value, false); err != nil {
			return fmt.Errorf("set the switch %s: %w", sw.Entry, err)
		}
	}
	if !seed.Clustered {
		return nil
	}
	if err := switches.Align(ctx); err != nil {
		return err
	}
	decision := switchover.State{Epoch: 1, Mode: switchover.V2, DecidedAt: seed.Began.UTC(), Cause: "the cluster has replaced a Nacos in 2.0 mode"}
	if _, err := store.PutDocument(ctx, upgrade.Document, 0, decision.Encode()); err != nil {
		return err
	}
	_, err = store.PutDocument(ctx, voters.StoreDocument, 0, []byte(seed.StoreID))
	return err
}

// Install implements [cutover.Storage].
func (CutoverStorage) Install(cfg *settings.Config, dir string, servers []raft.Server, snapshot []byte) error {
	clustered := cfg.Mode == settings.Cluster
	if !clustered {
		servers = nil
	}
	return errors.Join(recovery.Install(cfg.DataDir(), dir, servers), ephemeral.Install(cfg.DataDir(), clustered, snapshot))
}

// Export implements [cutover.Storage].
func (CutoverStorage) Export(cfg *settings.Config, dir string) error {
	_, err := recovery.Export(cfg.DataDir(), dir)
	return err
}

// Read implements [cutover.Storage].
func (CutoverStorage) Read(dir string) (services map[naming.Key]naming.Saved, switches *naming.Switches, err error) {
	store, err := openStagedStore(dir)
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	stored, err := store.Settings()
	if err != nil {
		return nil, nil, err
	}
	services = map[naming.Key]naming.Saved{}
	for saved, err := range store.Services() {
		if err != nil {
			return services, stored.Switches(), err
		}
		services[saved.Key] = saved
	}
	return services, stored.Switches(), nil
}

// Snapshot implements [cutover.Storage].
func (CutoverStorage) Snapshot(cfg *settings.Config) ([]byte, error) {
	return ephemeral.Read(cfg.DataDir(), cfg.Mode == settings.Cluster)
}

// SnapshotEntry implements [cutover.Storage].
func (CutoverStorage) SnapshotEntry(key naming.Key, all []naming.Registration) []byte {
	return actors.SnapshotEntry(key, all)
}

// SnapshotInstances implements [cutover.Storage].
func (CutoverStorage) SnapshotInstances(snapshot []byte) (map[naming.Key][]*naming.Instance, error) {
	return actors.SnapshotInstances(bytes.NewReader(snapshot))
}

// CopyDatabase implements [cutover.Storage].
func (CutoverStorage) CopyDatabase(ctx context.Context, cfg *settings.Config) error {
	o := databaseOptions(cfg.Database)
	o.CopyDir = DatabaseCopyDir(cfg)
	o.Logger = slog.New(slog.DiscardHandler)
	o.Fatal = func(error) {} // the write returns it too
	db, err := database.Open(ctx, o)
	if err != nil {
		return err
	}
	return db.Close()
}

// RemoveDatabaseCopy implements [cutover.Storage].
func (CutoverStorage) RemoveDatabaseCopy(cfg *settings.Config) error {
	return os.RemoveAll(DatabaseCopyDir(cfg))
}
