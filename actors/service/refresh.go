package service

import (
	"context"

	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
)

// RefreshOverrides stores the current inherited values of the overrides of another node's service. The
// write is conditional, so it undoes none of the owner's.
func (h *Host) RefreshOverrides(ctx context.Context, key naming.Key) error {
	b := batch{base: h.cfg.Views.StoredRevision(key)} // read first: the view must not be older than the revision
	if v := h.cfg.Views.View(key); v != nil {
		b.records = fsm.RefreshedOverrides(v)
	}
	if b.empty() {
		return nil
	}
	done := make(chan error, 1)
	h.cfg.Store.Commit(append(b.records, b.revisionRecord(key, h.newVersion())), func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
