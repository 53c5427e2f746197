package mcp

import (
	"cmp"
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/naming"
)

// listing has the names of a namespace's servers, so that finding one does not read the others. It is
// immutable.
type listing struct {
	revision uint64         // of the configs
	servers  []Listed       // the oldest first
	byID     map[string]int // position in servers
	byName   map[string]int // position of the oldest
}

// Listed names a server.
type Listed struct {
	ID, Name  string
	md5       string // of the config that Name is from
	malformed bool
}

// listing returns the current listing. It reads only the servers that have changed since the last one.
func (s Session) listing() (*listing, error) {
	last := &listing{}
	revision := s.Configs.Revision()
	if cached, ok := s.listings.Load(s.namespace); ok {
		last = cached.(*listing)
		if last.revision == revision {
			return last, nil
		}
	}
	found := s.Configs.Search(configs.Search{Namespace: configs.Namespace(s.namespace), Group: VersionsGroup})
	slices.SortStableFunc(found, func(a, b center.SearchResult) int { return cmp.Compare(a.ID, b.ID) })
	next := &listing{revision, make([]Listed, 0, len(found)), make(map[string]int, len(found)), make(map[string]int, len(found))}
	for _, c := range found {
		id, ok := strings.CutSuffix(c.DataID, versionsSuffix)
		if !ok || c.MD5 == configs.UnreadableMD5 {
			continue
		}
		var server Listed
		if i, known := last.byID[id]; known {
			server = last.servers[i]
		}
		if server.md5 != c.MD5 || server.malformed { // the name of a malformed one is not from its content
			e, err := s.load(id)
			if err != nil {
				return nil, err
			}
			if e == nil {
				continue
			}
			server = Listed{id, e.Name, e.md5, e.err != nil}
		}
		next.byID[id] = len(next.servers)
		if _, taken := next.byName[server.Name]; !taken {
			next.byName[server.Name] = len(next.servers)
		}
		next.servers = append(next.servers, server)
	}
	if len(found) == 0 { // callers choose the namespace
		s.listings.Delete(s.namespace)
	} else {
		s.listings.Store(s.namespace, next)
	}
	return next, nil
}

// named returns the oldest server with a name, or nil.
func (s Session) named(name string) (*entry, error) {
	l, err := s.listing()
	if err != nil {
		return nil, err
	}
	i, found := l.byName[name]
	if !found {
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
