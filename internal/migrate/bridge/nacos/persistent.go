package nacos

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"nactor/internal/naming"
)

// A server keeps a single record of a persistent instance, whoever registers its address, until
// someone deregisters it. So the bridge must not overwrite a record that an application has
// created.

// ListLag is the maximum delay before a change appears in a server's instance lists. Nacos 1.x lags
// this much only under load.
const ListLag = time.Second

// ErrConcurrentChange means that someone else has just changed the record.
var ErrConcurrentChange = errors.New("another client is registering it on the remote server")

// WriteRecord registers a persistent instance, or deregisters it if remove is set. It never
// replaces a record, and removes one only if isOwn returns true for the record's metadata.
func (s *Server) WriteRecord(
	ctx context.Context, key naming.Key, in *naming.Instance, remove bool, isOwn func(naming.Metadata) bool,
) error {
	modTime, err := s.lastModified(ctx, in)
	if err != nil {
		return err
	}
	if modTime != 0 || !s.reportsModTime {
		select {
		case <-time.After(ListLag):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	all, err := s.API.PersistentInstances(ctx, key, in.Cluster)
	if err != nil {
		return err
	}
	if existing := find(all, in); remove != (existing != nil) || remove && !isOwn(existing.Metadata) {
		return nil
	}
	latest, err := s.lastModified(ctx, in)
	if err != nil {
		return err
	}
	if latest != modTime {
		return ErrConcurrentChange
	}
	if remove {
		return s.API.WriteInstance(ctx, http.MethodDelete, key, in)
	}
	return s.API.WriteInstance(ctx, http.MethodPost, key, in)
}

// The poll interval and timeout of Reregister. Lists reflect a change only after half a second, so
// clients never see a deregistration that is undone sooner.
const (
	reregisterInterval = 200 * time.Millisecond
	reregisterTimeout  = time.Minute
)

// Reregister waits for an application to deregister a persistent instance, then immediately registers
// it again. It gives up after reregisterTimeout, or when stillNeeded returns false. It does nothing
// on Nacos 2.0 and 2.1, which do not reveal the deregistration soon enough.
func (s *Server) Reregister(ctx context.Context, key naming.Key, in *naming.Instance, stillNeeded func() bool) {
	if !s.reportsModTime && !s.OverHTTP {
		return
	}
	t := time.NewTicker(reregisterInterval)
	defer t.Stop()
	for deadline := time.Now().Add(reregisterTimeout); time.Now().Before(deadline) && stillNeeded(); {
		exists, err := s.hasRecord(ctx, key, in)
		if err == nil && !exists && stillNeeded() {
			_ = s.API.WriteInstance(ctx, http.MethodPost, key, in) // on failure, the next list triggers a regular write
			return
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) hasRecord(ctx context.Context, key naming.Key, in *naming.Instance) (bool, error) {
	if s.reportsModTime {
		modTime, err := s.API.LastModified(ctx, in.Addr())
		return modTime != 0, err
	}
	all, err := s.API.PersistentInstances(ctx, key, in.Cluster)
	return find(all, in) != nil, err
}

// find returns the instance with the same address as in, or nil.
func find(all []*naming.Instance, in *naming.Instance) *naming.Instance {
	if i := slices.IndexFunc(all, func(o *naming.Instance) bool { return o.IP == in.IP && o.Port == in.Port }); i >= 0 {
		return all[i]
	}
	return nil
}

// lastModified returns when the record of an address last changed, or 0 if there is none or the
// server does not report it.
func (s *Server) lastModified(ctx context.Context, in *naming.Instance) (int64, error) {
	if !s.reportsModTime {
		return 0, nil
	}
	return s.API.LastModified(ctx, in.Addr())
}
