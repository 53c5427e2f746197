package mcp

import (
	"cmp"
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// listing has the names of a namespace's servers, so that finding one does not read the others. It is
// immutable.
type listing struct {
	revision uint64   // of the configs
	servers  []Listed // the oldest first
}

// Listed names a server.
type Listed struct {
	ID, Name  string
	configID  int64 // grows with the time of creation
	malformed bool
}

// listing returns the current listing. It reads only the servers that have changed since the last one.
func (s Session) listing() (*listing, error) {
	var last listing
	cached, known := s.listings.Load(s.namespace)
	if known {
		last = *cached.(*listing)
	}
	revision, changed, complete := s.Configs.ChangedSince(last.revision)
	if known && revision == last.revision {
		return &last, nil
	}
	namespace := configs.Namespace(s.namespace)
	if !known || !complete {
		last.servers, changed = nil, nil
		for _, c := range s.Configs.Search(configs.Search{Namespace: namespace, Group: VersionsGroup}) {
			changed = append(changed, c.Key)
		}
	}
	outdated := map[string]bool{}
	for _, k := range changed {
		if id, ok := strings.CutSuffix(k.DataID, versionsSuffix); ok && k.Group == VersionsGroup && k.Namespace == namespace {
			outdated[id] = true
		}
	}
	servers, err := s.reread(last.servers, outdated)
	if err != nil {
		return nil, err
	}
	next := &listing{revision, servers}
	if len(servers) == 0 { // callers choose the namespace
		s.listings.Delete(s.namespace)
	} else {
		s.listings.Store(s.namespace, next)
	}
	return next, nil
}

// reread returns a list in which the servers with some IDs are current. It does not modify servers.
func (s Session) reread(servers []Listed, ids map[string]bool) ([]Listed, error) {
	if len(ids) == 0 {
		return servers, nil
	}
	servers = slices.DeleteFunc(slices.Clone(servers), func(server Listed) bool { return ids[server.ID] })
	for id := range ids {
		c := s.Configs.Entry(s.config(VersionsGroup, id+versionsSuffix).Key)
		if c == nil || c.Main == nil || c.Main.MD5 == configs.UnreadableMD5 {
			continue
		}
		e, err := s.load(id)
		if err != nil {
			return nil, err
		}
		if e != nil {
			servers = append(servers, Listed{id, e.Name, c.Main.ID, e.err != nil})
		}
	}
	slices.SortFunc(servers, func(a, b Listed) int { return cmp.Or(cmp.Compare(a.configID, b.configID), strings.Compare(a.ID, b.ID)) })
	return servers, nil
}

// named returns the oldest server with a name, or nil.
func (s Session) named(name string) (*entry, error) {
	l, err := s.listing()
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(l.servers, func(server Listed) bool { return server.Name == name })
	if i < 0 {
		return nil, nil
	}
	e, err := s.load(l.servers[i].ID)
	if e == nil || e.Name != name { // it was deleted or renamed just now
		return nil, err
	}
	return e, nil
}

// List returns the servers that the caller may read and whose names match, the oldest first. * is a wildcard.
func (s Session) List(pattern string) ([]Listed, error) {
	l, err := s.listing()
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(l.servers), func(server Listed) bool {
		return server.malformed || !naming.Match(pattern, server.Name) || !s.allows(auth.Read, s.Resource(server.Name))
	}), nil
}

// Summary returns a listed server, or nil if it has just been deleted or renamed.
func (s Session) Summary(server Listed) (*Summary, error) {
	e, err := s.load(server.ID)
	if e == nil || e.err != nil || e.Name != server.Name {
		return nil, err
	}
	if i := e.index(e.Latest); i >= 0 {
		e.Version, e.VersionDetail = e.Latest, &e.Versions[i]
	}
	return &e.Summary, nil
}
