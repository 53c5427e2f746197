package cutover

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/machine"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/internal/sys/files"
)

// stagedStore builds the data of a new server from batches. The same batches give the same store.
type stagedStore struct {
	storage   Storage
	home      string
	clustered bool

	store      Store
	batches    int
	registered copies.Registered
	records    map[naming.Key][]naming.Record
	instances  map[naming.Key][]byte // the entries of the snapshot
}

// apply writes a batch to the disk of the member with an index.
func (s *stagedStore) apply(ctx context.Context, b *batch, member int) error {
	if b.Number != 0 && b.Number != s.batches {
		return errors.New("a command was restarted during the copy")
	}
	s.batches = b.Number + 1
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
			s.instances[next.Key] = s.storage.SnapshotEntry(next.Key, registrations)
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
	if err := errors.Join(s.close(), discard(s.home)); err != nil {
		return err
	}
	s.store, err = s.storage.Create(ctx, path(s.home, storeDir), Seed{
		Self: first.Plan.Voters[member].ID, Switches: first.Switches,
		Clustered: s.clustered, StoreID: first.Plan.StoreID, Began: first.Plan.Began,
	})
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

// Install gives a starting server the staged data, if a replacement is decided. Because systemd may start
// the server at any moment, the server calls this, and not the command.
func Install(ctx context.Context, cfg *settings.Config, storage Storage) error {
	p, err := loadPlan(cfg.Home)
	if err != nil || !p.Phase.awaits(storeInstalled) {
		return err
	}
	snapshot, err := os.ReadFile(path(cfg.Home, instancesFile))
	if err == nil {
		registered, _ := os.ReadFile(path(cfg.Home, registeredFile)) // a copy that 0.7.0 has staged lacks the file
		err = errors.Join(
			storage.Install(cfg, path(cfg.Home, storeDir), p.Voters, snapshot),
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
