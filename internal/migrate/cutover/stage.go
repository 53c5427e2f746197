package cutover

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"nactor/actors"
	"nactor/actors/upgrade"
	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/machine"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
	"nactor/internal/sys/files"
	"nactor/persistence/ephemeral"
	"nactor/persistence/file"
	"nactor/persistence/recovery"
	"nactor/persistence/standalone"
	"nactor/persistence/voters"
)

// stagedStore builds the data of a new server from batches. The same batches give the same store.
type stagedStore struct {
	home      string
	clustered bool

	store      *standalone.Store
	batches    int
	registered copies.Registered
	records    map[naming.Key][]naming.Record
	instances  map[naming.Key][]byte // the entries of the snapshot
}

func openStore(dir string) (*standalone.Store, error) {
	return standalone.Open(standalone.Options{Dir: dir, Logger: slog.New(slog.DiscardHandler), Fatal: func(error) {}})
}

// apply writes a batch to the disk of the member with an index.
func (s *stagedStore) apply(ctx context.Context, b *batch, member int) error {
	if b.Number != s.batches {
		return errors.New("a command was restarted during the copy")
	}
	s.batches++
	if b.Number == 0 {
		if err := s.create(ctx, b, member); err != nil {
			return fmt.Errorf("create the store: %w", err)
		}
		s.registered = b.Registered
		data, err := json.Marshal(b.Registered)
		if err == nil {
			err = files.WriteAtomic(path(s.home, registeredFile), data, 0o600)
		}
		if err != nil {
			return err
		}
	}
	var outdated, current []naming.Record
	for _, next := range b.Services {
		for _, r := range s.records[next.Key] {
			outdated = append(outdated, naming.Record{Kind: r.Kind, Key: r.Key, Addr: r.Addr, Delete: true})
		}
		records, registrations := copies.Of(next.Key, next.Instances, s.registered, b.Plan.Origin.At)
		if next.Meta != nil {
			records = append(records, naming.Record{Kind: naming.RecordService, Key: next.Key, Service: next.Meta})
		}
		current = append(current, records...)
		s.records[next.Key] = records
		delete(s.instances, next.Key)
		if len(registrations) > 0 {
			s.instances[next.Key] = actors.SnapshotEntry(next.Key, registrations)
		}
	}
	if err := errors.Join(s.commit(outdated), s.commit(current)); err != nil {
		return fmt.Errorf("store the services: %w", err)
	}
	origin, err := json.Marshal(b.Plan.Origin)
	if err != nil {
		return err
	}
	if _, err := s.store.PutDocument(ctx, copies.Document, uint64(b.Number), origin); err != nil {
		return err
	}
	return files.WriteAtomic(path(s.home, instancesFile), bytes.Join(slices.Collect(maps.Values(s.instances)), nil), 0o600)
}

func (s *stagedStore) create(ctx context.Context, first *batch, member int) (err error) {
	s.records = map[naming.Key][]naming.Record{}
	s.instances = map[naming.Key][]byte{}
	dir := path(s.home, storeDir)
	id := file.NewIdentity()
	id.Store = string(first.Plan.Voters[member].ID)
	if err := errors.Join(discard(s.home), file.MakeDir(dir), file.CreateFile(dir, file.DatabaseFile, id, file.Buckets)); err != nil {
		return err
	}
	if s.store, err = openStore(dir); err != nil {
		return err
	}
	switches, err := s.store.Settings()
	if err != nil {
		return err
	}
	for _, sw := range first.Switches {
		if err := switches.SetSwitch(ctx, sw.Entry, sw.Value, false); err != nil {
			return fmt.Errorf("set the switch %s: %w", sw.Entry, err)
		}
	}
	if !s.clustered {
		return nil
	}
	if err := switches.Align(ctx); err != nil {
		return err
	}
	decision := switchover.State{Epoch: 1, Mode: switchover.V2, DecidedAt: first.Plan.Began.UTC(), Cause: "the cluster has replaced a Nacos in 2.0 mode"}
	if _, err := s.store.PutDocument(ctx, upgrade.Document, 0, decision.Encode()); err != nil {
		return err
	}
	_, err = s.store.PutDocument(ctx, voters.StoreDocument, 0, []byte(first.Plan.StoreID))
	return err
}

func (s *stagedStore) commit(records []naming.Record) error {
	const perTransaction = 1000
	done := make(chan error, 1)
	for chunk := range slices.Chunk(records, perTransaction) {
		s.store.Commit(chunk, func(err error) { done <- err })
		if err := <-done; err != nil {
			return err
		}
	}
	return nil
}

func (s *stagedStore) close() (err error) {
	if s.store != nil {
		err = s.store.Close()
		s.store = nil
	}
	return err
}

// Install gives a starting server the staged data, if a replacement is decided. The server does that,
// and not the command, because systemd may start it at any moment.
func Install(ctx context.Context, cfg *settings.Config) error {
	p, err := loadPlan(cfg.Home)
	if err != nil || !p.Phase.awaits(storeInstalled) {
		return err
	}
	clustered := cfg.Mode == settings.Cluster
	members := p.Voters
	if !clustered {
		members = nil
	}
	snapshot, err := os.ReadFile(path(cfg.Home, instancesFile))
	if err == nil {
		registered, _ := os.ReadFile(path(cfg.Home, registeredFile)) // an earlier release stages none
		err = errors.Join(
			recovery.Install(cfg.DataDir(), path(cfg.Home, storeDir), members),
			ephemeral.Install(cfg.DataDir(), clustered, snapshot),
			copies.FirstStart{DataDir: cfg.DataDir()}.Begin(registered),
			os.RemoveAll(filepath.Join(cfg.DataDir(), settings.GossipFile)), // of an earlier cluster
		)
	}
	if err != nil {
		return fmt.Errorf("install the data that nactor upgrade replace has copied from Java: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, machine.ExitTimeout)
	defer cancel()
	_ = machine.AwaitFreePorts(ctx, cfg, func() {}) // the node names a port that stays in use
	return p.record(cfg.Home, storeInstalled)
}
