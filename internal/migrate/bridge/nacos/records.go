package nacos

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"nactor/internal/naming"
)

// A server has one record of a persistent instance, whoever registers its address, and keeps it until somebody deregisters it. So one
// that an application has made there must not be overwritten.

// ShowsLate is how old a change is at most that a server does not show yet. One of 1.x is so late only when it is busy.
const ShowsLate = time.Second

// ErrChanging says that somebody else has just changed a record.
var ErrChanging = errors.New("somebody registers it there at this moment")

// Record registers a persistent instance; gone: it deregisters it. It leaves a record alone that is not one of ours.
func (s *Server) Record(ctx context.Context, key naming.Key, in *naming.Instance, gone bool, ours func(naming.Metadata) bool) error {
	changed, err := s.recorded(ctx, in)
	if err != nil {
		return err
	}
	if changed != 0 || !s.dates {
		select {
		case <-time.After(ShowsLate):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	all, err := s.Live.Persistent(ctx, key, in.Cluster)
	if err != nil {
		return err
	}
	if held := find(all, in); held == nil && gone || held != nil && !ours(held.Metadata) {
		return nil
	}
	now, err := s.recorded(ctx, in)
	if err != nil {
		return err
	}
	if now != changed {
		return ErrChanging
	}
	if gone {
		_, err = s.Send(ctx, http.MethodDelete, "/v1/ns/instance", address(key, in))
	} else {
		_, err = s.Send(ctx, http.MethodPost, "/v1/ns/instance", registration(key, in))
	}
	return err
}

// While an application may leave that has registered a persistent instance, the server is asked that often, and for that long. Lists show a change
// after half a second, and nobody sees one that is undone before.
const (
	relieveEvery = 200 * time.Millisecond
	relieveTime  = time.Minute
)

// Relieve registers a persistent instance when the application has deregistered it that had done so. It ends with that, after a while, and when the
// instance is not wanted any more. Nacos from 2.0 to 2.1 does not tell soon enough.
func (s *Server) Relieve(ctx context.Context, key naming.Key, in *naming.Instance, wanted func() bool) {
	if !s.dates && !s.OverHTTP {
		return
	}
	t := time.NewTicker(relieveEvery)
	defer t.Stop()
	for end := time.Now().Add(relieveTime); time.Now().Before(end) && wanted(); {
		there, err := s.isRecorded(ctx, key, in)
		if err == nil && !there && wanted() {
			_, _ = s.Send(ctx, http.MethodPost, "/v1/ns/instance", registration(key, in)) // else lists will show that it is missing
			return
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) isRecorded(ctx context.Context, key naming.Key, in *naming.Instance) (bool, error) {
	if s.dates {
		changed, err := s.Live.Recorded(ctx, in.Addr())
		return changed != 0, err
	}
	all, err := s.Live.Persistent(ctx, key, in.Cluster)
	return find(all, in) != nil, err
}

// find returns the instance at the address of another.
func find(all []*naming.Instance, in *naming.Instance) *naming.Instance {
	if i := slices.IndexFunc(all, func(o *naming.Instance) bool { return o.IP == in.IP && o.Port == in.Port }); i >= 0 {
		return all[i]
	}
	return nil
}

// recorded returns when the record of an address last changed, as far as the server tells.
func (s *Server) recorded(ctx context.Context, in *naming.Instance) (int64, error) {
	if !s.dates {
		return 0, nil
	}
	return s.Live.Recorded(ctx, in.Addr())
}
