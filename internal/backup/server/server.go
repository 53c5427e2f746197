// Package server gets [contents] out of a node and into it. Writing goes through the same doors
// as requests of clients do: what they may not write cannot be restored either.
package server

import (
	"iter"
	"slices"
	"strings"

	"nactor/internal/auth/access"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/configs/service"
	"nactor/internal/naming"
)

// Server is what a node keeps things in.
type Server struct {
	Registry naming.Registry
	Reader   naming.Reader
	Settings naming.Settings
	Configs  *service.Service
	Access   *access.Control
	// NoClients means that ephemeral instances could not register, as on a stopped or starting node.
	// Their overrides are listed without them.
	NoClients bool
}

// Bounds of a page.
const (
	maxObjects = 1000
	maxBytes   = 4 << 20 // of texts, without the last one
)

// List returns the objects of a kind that come after an id, in the order of their ids: at least
// one if there is any, and not all if they are many. Each object is as it was at one moment.
func (s *Server) List(kind backup.Kind, after string) ([]*backup.Object, error) {
	switch kind {
	case backup.Configurations:
		return s.listConfigs(after)
	case backup.Services:
		return s.listServices(after), nil
	case backup.Histories:
		return s.listHistory(after)
	}
	var out []*backup.Object
	switch kind {
	case backup.AllLimits:
		scopes, err := s.Configs.Limited()
		if err != nil {
			return nil, err
		}
		for _, scope := range scopes {
			limits, _, err := s.Configs.Capacity(scope)
			if err != nil {
				return nil, err
			}
			if limits != (configs.Capacity{}) {
				out = append(out, &backup.Object{Limits: &backup.Limits{Group: scope.Group, Namespace: scope.Namespace, Capacity: limits}})
			}
		}
	case backup.Namespaces:
		for _, ns := range s.Settings.Namespaces() {
			out = append(out, &backup.Object{Namespace: new(backup.Namespace(ns))})
		}
	case backup.Users:
		for _, u := range backup.UsersOf(s.Access.Accounts().Tables()) {
			out = append(out, &backup.Object{User: u})
		}
	case backup.Permissions:
		for _, p := range s.Access.Accounts().Tables().Permissions {
			out = append(out, &backup.Object{Permission: new(p)})
		}
	case backup.Switches:
		for _, sw := range backup.SwitchesOf(s.Settings.Switches()) {
			out = append(out, &backup.Object{Switch: sw})
		}
	default:
		return nil, naming.Invalid("kind must be one of %v", backup.BackupKinds)
	}
	slices.SortFunc(out, func(a, b *backup.Object) int { return strings.Compare(a.ID(), b.ID()) })
	i, _ := slices.BinarySearchFunc(out, after, func(o *backup.Object, id string) int {
		if o.ID() <= id {
			return -1
		}
		return 1
	})
	if after == "" {
		i = 0
	}
	return out[i:min(i+maxObjects, len(out))], nil
}

// Contents yields all objects of a kind.
func (s *Server) Contents(kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return backup.Pages(func(after string) ([]*backup.Object, error) { return s.List(kind, after) })
}

// named is something with its id.
type named[T any] struct {
	id string
	of T
}

// following yields what comes after an id, in order.
func following[T any](list iter.Seq[T], id func(T) string, after string) iter.Seq[T] {
	return func(yield func(T) bool) {
		for some := next(list, id, after); len(some) > 0; some = next(list, id, some[len(some)-1].id) {
			for _, n := range some {
				if !yield(n.of) {
					return
				}
			}
		}
	}
}

// next returns the first that come after an id, in order: as many as a page may have, so that of a million services not all
// are sorted for each page.
func next[T any](list iter.Seq[T], id func(T) string, after string) []named[T] {
	var out []named[T]
	last := "" // of those that are in order already, if they are enough
	order := func() {
		slices.SortFunc(out, func(a, b named[T]) int { return strings.Compare(a.id, b.id) })
		if len(out) >= maxObjects {
			out = out[:maxObjects]
			last = out[maxObjects-1].id
		}
	}
	for x := range list {
		if n := (named[T]{id(x), x}); n.id > after && (last == "" || n.id < last) {
			if out = append(out, n); len(out) == 2*maxObjects {
				order()
			}
		}
	}
	order()
	return out
}

func (s *Server) listConfigs(after string) (out []*backup.Object, err error) {
	bytes := 0
	for name := range following(slices.Values(s.Configs.Names()), backup.ConfigID, after) {
		c, err := s.Configs.Read(name)
		if err != nil {
			return nil, err
		}
		if c == nil { // removed meanwhile
			continue
		}
		out = append(out, &backup.Object{Config: backup.ConfigOf(c)})
		if bytes += len(c.Content); bytes > maxBytes || len(out) == maxObjects {
			break
		}
	}
	return out, nil
}

func (s *Server) listServices(after string) (out []*backup.Object) {
	instances := 0
	for key := range following(s.Reader.Services(""), naming.Key.String, after) {
		v := s.Reader.View(key)
		if v == nil {
			continue
		}
		meta := naming.ServiceMeta{}
		if v.Meta != nil {
			meta = *v.Meta
		}
		service := backup.ServiceOf(v.Key, meta, v.Instances)
		service.Override(v.Instances, v.Overlays)
		if s.NoClients {
			service.OverrideAbsent(v.Instances, v.Overlays)
		}
		out = append(out, &backup.Object{Service: service})
		if instances += len(v.Instances); instances > 10*maxObjects || len(out) == maxObjects {
			break
		}
	}
	return out
}
