// Package server lists and restores a node's [backup.Object]s. Restores use the same write paths as
// client requests, so anything that a client cannot write cannot be restored either.
package server

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"nactor/internal/auth/access"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Server gives access to the stores of one node.
type Server struct {
	Registry naming.Registry
	Reader   naming.Reader
	Settings naming.Settings
	Configs  *center.Service
	Access   *access.Control
	// NoClients means that clients cannot have registered, as on a stopped or starting node. The
	// overrides of ephemeral instances are then listed even though the instances are absent.
	NoClients bool
	// InRollout, if set, reports whether a config's beta release belongs to a rollout. Such a release is
	// not listed: restored, it would serve content that nothing watches, or that was rolled back.
	InRollout func(configs.Key) bool
	// Listing is an ID that all pages of one listing share, and that no other listing has. If it is set,
	// Cursors must be set too, and makes the later pages cheap.
	Listing string
	Cursors *Cursors
}

// Page size limits.
const (
	maxObjects = 1000
	maxBytes   = 4 << 20 // of content and schemas, not counting the last object
)

// List returns a page of the objects of a kind with IDs greater than after, sorted by ID. The page
// is empty only if there are no more. Each object is a consistent snapshot, but the page is not.
func (s *Server) List(kind backup.Kind, after string) ([]*backup.Object, error) {
	switch kind {
	case backup.Configs:
		return s.listConfigs(after)
	case backup.Services:
		return s.listServices(after), nil
	case backup.Histories:
		return s.listHistory(after)
	}
	var out []*backup.Object
	switch kind {
	case backup.AllLimits:
		scopes, err := s.Configs.LimitedScopes()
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
		accounts := s.Access.Accounts()
		for _, u := range backup.UsersOf(accounts.Tables()) {
			u.Binding = accounts.Binding(u.Name)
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
		return nil, errdefs.Invalid("kind must be one of %v", backup.BackupKinds)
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
	own := *s
	own.Listing, own.Cursors = "local", &Cursors{}
	return backup.Pages(func(after string) ([]*backup.Object, error) { return own.List(kind, after) })
}

// Config returns a config, or nil if it has been removed or is the beta release of a rollout.
func (s *Server) Config(name configs.Name) (*backup.Object, error) {
	if name.Variant == configs.Beta && s.InRollout != nil && s.InRollout(name.Key) {
		return nil, nil
	}
	c, err := s.Configs.Read(name)
	if c == nil || err != nil {
		return nil, err
	}
	out := backup.ConfigOf(c)
	if name.Variant != configs.Main {
		out.Outdated = new(s.mainOf(name.Key).Supersedes(c))
	}
	return &backup.Object{Config: out}, nil
}

func (s *Server) listConfigs(after string) (out []*backup.Object, err error) {
	names, save, _ := resume(s.Cursors, position{s.Listing, backup.Configs, after}, func() ([]configs.Name, error) {
		return sortedAfter(slices.Values(s.Configs.Names()), backup.ConfigID, after), nil
	})
	bytes := 0
	for i, name := range names {
		o, err := s.Config(name)
		if err != nil {
			return nil, err
		}
		if o == nil {
			continue
		}
		out = append(out, o)
		bytes += len(o.Config.Content) + len(o.Config.Schema)
		if bytes > maxBytes || len(out) == maxObjects {
			save(out, i+1)
			break
		}
	}
	return out, nil
}

func (s *Server) listServices(after string) (out []*backup.Object) {
	keys, save, _ := resume(s.Cursors, position{s.Listing, backup.Services, after}, func() ([]naming.Key, error) {
		return sortedAfter(s.Reader.Services(""), naming.Key.String, after), nil
	})
	instances := 0
	for i, key := range keys {
		v := s.Reader.View(key).As(naming.V1) // with the twins that 2.0 hides
		if v == nil {
			continue
		}
		meta := naming.ServiceMeta{}
		if v.Meta != nil {
			meta = *v.Meta
		}
		service := backup.ServiceOf(v.Key, meta, v.Instances)
		service.AddOverrides(v.Instances, v.Overrides)
		lasting := maps.Clone(v.Overrides)
		if !s.NoClients { // the others are about to expire, if their instances have gone
			maps.DeleteFunc(lasting, func(_ naming.Addr, o *naming.Override) bool { return o.KeptUntil == 0 })
		}
		service.AddAbsentOverrides(v.Instances, lasting)
		out = append(out, &backup.Object{Service: service})
		instances += len(v.Instances)
		if instances > 10*maxObjects || len(out) == maxObjects {
			save(out, i+1)
			break
		}
	}
	return out
}
