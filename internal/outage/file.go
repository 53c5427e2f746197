package outage

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"time"

	"nactor/internal/sys/files"
	"nactor/internal/sys/wake"
)

// savePause is the least time between two writes of the file.
const savePause = 3 * time.Second

// load restores the report of the previous run. Its consumers get [queryTTL] to ask again.
func (t *Tracker) load() {
	var records []record
	data, err := os.ReadFile(t.cfg.File)
	if err == nil {
		err = json.Unmarshal(data, &records)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			t.cfg.Logger.Warn("the outages from before the restart cannot be read", "file", t.cfg.File, "err", err)
		}
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	queries := map[uint64][]client{}
	for _, r := range records {
		l := t.begin(r.Service, r.Since, now)
		l.record = r
		l.firstHand = true
		for _, c := range r.Consumers {
			queries[r.Service.Hash()] = append(queries[r.Service.Hash()], client{Consumer: c})
		}
	}
	t.noteQueries(queries, now)
}

// keepSaved writes each new report to the file. It has its own goroutine, because a disk can hang.
func (t *Tracker) keepSaved(ctx context.Context) {
	failing := false
	for ctx.Err() == nil {
		select {
		case <-t.unsaved:
		case <-ctx.Done():
			return
		}
		err := t.save()
		if err != nil && !failing {
			t.cfg.Logger.Warn("the current outages cannot be saved, so a restart of all nodes would hide them", "err", err)
		}
		if failing = err != nil; failing {
			t.unsaved.Send()
		}
		if wake.Sleep(ctx, savePause) != nil && len(t.unsaved) > 0 {
			_ = t.save() // the node stops, and has nothing to retry with
		}
	}
}

func (t *Tracker) save() error {
	if !t.ready.Load() {
		return nil
	}
	if r := t.journal.report(request{}); string(r.Records) != "[]" {
		return files.WriteAtomic(t.cfg.File, r.Records, 0o600)
	}
	return files.Remove(t.cfg.File)
}
