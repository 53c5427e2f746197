// Package mcp is the MCP registry of Nacos 3.0 to 3.2: a layer over configs and services.
//
// A server is a config that lists its versions. Each version has a config of its own, up to two more
// for its tools and resources, and a service whose instances are its endpoints. A change writes all
// of its configs in one transaction, on condition that the list of versions is the one that it read.
// The ID of a new server follows from its name, so that two first releases meet at that config too.
// [Locks] cover what that transaction does not: fixed addresses, and the uniqueness of names.
//
// Anyone may have written the configs: Nacos, an import, a user. So their content alone decides what
// a server is called, and a malformed one fails only its own server. Nothing is pushed: SDKs poll.
package mcp

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/sys/jsonlimit"
)

// VersionsGroup is the group that has one config for each server.
const VersionsGroup, versionsSuffix = "mcp-server-versions", "-mcp-versions.json"

const specGroup, toolsGroup, resourcesGroup, endpointGroup = "mcp-server", "mcp-tools", "mcp-resources", "mcp-endpoints"

// IsGroup reports whether the registry keeps its configs in a group.
func IsGroup(group string) bool {
	return slices.Contains([]string{VersionsGroup, specGroup, toolsGroup, resourcesGroup}, group)
}

// Error is a rejection with Nacos's HTTP status, which is also its code in gRPC, and its error code.
type Error struct {
	Status, Code int
	message      string
}

func (e *Error) Error() string { return e.message }

func (e Error) with(format string, args ...any) error {
	e.message = fmt.Sprintf(format, args...)
	return &e
}

func (e Error) is(err error) bool {
	other, ok := errors.AsType[*Error](err)
	return ok && other.Code == e.Code
}

var (
	missing   = Error{Status: 400, Code: 10000}
	noServer  = Error{Status: 404, Code: 50000}
	noVersion = Error{Status: 404, Code: 50001}
	conflict  = Error{Status: 409, Code: 20005}
	malformed = Error{Status: 500, Code: 30000}
	readOnly  = Error{Status: 501, Code: 30000}
)

// Registry is the MCP registry of a node. Safe for concurrent use.
type Registry struct {
	Configs  *center.Service
	Services naming.Reader
	Locks    *Locks      // nil if changes need no order
	ReadOnly func() bool // reports whether Nacos 3.3 manages MCP servers in the database; may be nil
	listings sync.Map    // by namespace; see listing.go
}

// Session is the registry as one request may use it. To write, set Editor and Do.
type Session struct {
	*Registry
	Editor    center.Editor
	Do        func(naming.Key, naming.Command) (naming.Result, error) // admits, audits and executes
	allows    func(auth.Action, auth.Resource) bool
	namespace string
	held      []string // the locks of the running change
}

// For returns the session of a caller with some permissions, in a namespace.
func (r *Registry) For(namespace string, allows func(auth.Action, auth.Resource) bool) Session {
	return Session{Registry: r, allows: allows, namespace: cmp.Or(configs.Namespace(namespace), naming.DefaultNamespace)}
}

// Resource returns what a permission on a server covers; * stands for all servers.
func (s Session) Resource(name string) auth.Resource {
	return auth.Resource{Namespace: s.namespace, Group: naming.DefaultGroup, Name: name, Kind: auth.AI}
}

// Selector names a server by its ID or, without one, by its name.
type Selector struct{ ID, Name, Version string }

// entry is a stored server.
type entry struct {
	Summary
	md5 string
	err error // set if the config is malformed; Name is then from its attributes
}

func (e *entry) index(version string) int {
	return slices.IndexFunc(e.Versions, func(v Version) bool { return v.Version == version })
}

func (e *entry) markLatest() {
	for i, v := range e.Versions {
		e.Versions[i].Latest = new(v.Version == e.Latest)
	}
}

func (s Session) config(group, dataID string) configs.Name {
	return configs.Name{Key: configs.NewKey(s.namespace, group, dataID)}
}

// partID returns the data ID of a version's config in a group.
func partID(group, id, version string) string { return id + "-" + version + "-" + group + ".json" }

// read decodes a config, and returns nil if it does not exist.
func (s Session) read(n configs.Name, into any) (*configs.Config, error) {
	c, err := s.Configs.Read(n)
	if c == nil || err != nil {
		return nil, err
	} else if err := jsonlimit.Unmarshal([]byte(c.Content), into); err != nil {
		return c, malformed.with("the config %s is malformed (%v): correct or delete it", n.Key, err)
	}
	return c, nil
}

// load returns the server with an ID, or nil.
func (s Session) load(id string) (*entry, error) {
	e, k := &entry{}, s.config(VersionsGroup, id+versionsSuffix)
	c, err := s.read(k, &e.Summary)
	if c == nil {
		return nil, err
	}
	if err == nil && (e.Name == "" || len(e.Versions) == 0) {
		err = malformed.with("the config %s lacks name or versionDetails: correct or delete it", k.Key)
	}
	e.ID, e.Name, e.md5, e.err = id, cmp.Or(e.Name, c.AppName), c.MD5, err
	e.markLatest()
	return e, nil
}

// get returns a version of a server on which the caller has a permission. If only the version is at
// fault, it returns the server too. Only a caller who could have used a server learns of its absence.
func (s Session) get(action auth.Action, sel Selector) (e *entry, v *spec, err error) {
	if sel.ID != "" {
		e, err = s.load(sel.ID)
	} else if sel.Name == "" {
		return nil, nil, missing.with("required parameter 'mcpId' or 'mcpName' is missing")
	} else if s.allows(action, s.Resource(sel.Name)) {
		e, err = s.named(sel.Name)
	}
	if e != nil {
		sel.Name, err = e.Name, e.err
	}
	switch server := s.Resource(cmp.Or(sel.Name, "*")); {
	case !s.allows(action, server):
		return nil, nil, &auth.MissingPermission{Action: action, Resource: server, Hidden: sel.ID != ""}
	case e == nil || err != nil:
		return nil, nil, cmp.Or(err, noServer.with("MCP server `%s` not found in namespaceId: `%s`", errdefs.Excerpt(cmp.Or(sel.ID, sel.Name)), s.namespace))
	}
	v, err = s.version(e, sel.Version)
	return e, v, err
}

// version returns a version of a server. As in Nacos, the default is the one that was added last,
// even if it is not marked as the latest.
func (s Session) version(e *entry, version string) (*spec, error) {
	v := &spec{}
	version = cmp.Or(version, e.Versions[len(e.Versions)-1].Version)
	c, err := s.read(s.config(specGroup, partID(specGroup, e.ID, version)), v)
	if err == nil && (c == nil || e.index(version) < 0) {
		err = noVersion.with("mcp server `%s` for version `%s` not found", e.ID, errdefs.Excerpt(version))
	}
	v.remote().moveTo(s.namespace)
	v.ID, v.Name, v.Version = e.ID, cmp.Or(v.Name, e.Name), version
	v.VersionDetail = &Version{version, cmp.Or(v.VersionDetail, &Version{}).Released, new(version == e.Latest)}
	return v, err
}

// Get returns a version of a server.
func (s Session) Get(sel Selector) (*Detail, error) {
	e, v, err := s.get(auth.Read, sel)
	if err != nil {
		return nil, err
	}
	d := &Detail{Server: v.Server, Versions: e.Versions, Namespace: s.namespace}
	_, toolsErr := s.read(s.config(toolsGroup, v.Tools), &d.Tools)
	_, resourcesErr := s.read(s.config(resourcesGroup, v.Resources), &d.Resources)
	if err := cmp.Or(s.addEndpoints(d), toolsErr, resourcesErr); err != nil {
		return nil, err
	}
	return d, nil
}
