package mcp

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Mode says what a write expects to find.
type Mode int

// Create expects no server, Update a server, and Release no such version.
const Create, Update, Release Mode = 0, 1, 2

const nameInUse = "mcp server `%s` has existed, please update it rather than create."

// Draft is a version to be written, as clients send it.
type Draft struct {
	Server    *Server       `json:"serverSpecification"`
	Tools     *tools        `json:"toolSpecification"`
	Resources object        `json:"resourceSpecification"`
	Endpoint  *endpointSpec `json:"endpointSpecification"`
	Latest    bool          `json:"-"` // the server takes its name and description from this version
	Override  bool          `json:"-"` // the version loses its other fixed addresses
}

// Write stores a version of a server, and returns the server's ID.
func (s Session) Write(ctx context.Context, mode Mode, d Draft) (id string, err error) {
	v := d.Server
	if v == nil || v.Name == "" {
		return "", missing.with("required parameter 'serverSpecification', or its name, is missing")
	}
	v.VersionDetail, v.Enabled = cmp.Or(v.VersionDetail, &Version{Version: v.Version}), cmp.Or(v.Enabled, new(true))
	sel := Selector{v.ID, v.Name, v.VersionDetail.Version}
	switch {
	case strings.TrimSpace(sel.Version) == "":
		return "", errdefs.Invalid("Version must be specified in parameter `serverSpecification`")
	case mode == Create:
		sel.ID = ""
	case mode == Release: // without an endpoint, the version gets a service to register in
		d.Latest = *cmp.Or(v.VersionDetail.Latest, new(false))
		d.Endpoint = cmp.Or(d.Endpoint, &endpointSpec{reference, map[string]any{"groupName": endpointGroup, "serviceName": v.Name + "::" + sel.Version}})
	}
	cmp.Or(d.Tools, &tools{}).fillDefaults()
	_, _, unseen := s.get(auth.Write, sel)
	err = s.retry(ctx, func(ctx context.Context, s Session) error {
		e, stored, err := s.get(auth.Write, sel)
		switch {
		case noServer.is(err) && mode != Update:
			e, err = s.newEntry(v)
		case e == nil:
		case mode == Create:
			err = conflict.with(nameInUse, v.Name)
		case mode == Update || noVersion.is(err):
			err = nil
		case err == nil && unseen != nil && s.repeats(d, stored): // replicas start together; after a conflict they would not register
			id = e.ID
			return nil
		case err == nil:
			err = conflict.with("Mcp Server %s and target version %s already exist, do not do release", e.Name, sel.Version)
		}
		if err != nil {
			return err
		}
		id = e.ID
		return s.write(ctx, e, d)
	})
	return id, err
}

// repeats reports whether a draft has the service and the tools of a stored version, and no fixed address.
func (s Session) repeats(d Draft, stored *spec) bool {
	v, storedTools := spec{Server: *d.Server}, (*tools)(nil)
	_, unread := s.read(s.config(toolsGroup, stored.Tools), &storedTools)
	fixed, err := s.resolve(&v, d.Endpoint)
	return cmp.Or(unread, err) == nil && fixed == nil && encode([]any{v.Protocol, v.Remote, d.Tools}) == encode([]any{stored.Protocol, stored.Remote, storedTools})
}

// newEntry returns a server that has only its ID: the requested one, or else one that follows from its name.
func (s Session) newEntry(v *Server) (*entry, error) {
	inUse := func(namespace string) bool {
		return len(s.Configs.Search(configs.Search{Namespace: namespace, Group: VersionsGroup, DataID: v.ID + versionsSuffix})) > 0
	}
	if v.ID != "" && (len(v.ID) != 36 || uuid.Validate(v.ID) != nil || slices.ContainsFunc(s.Configs.Namespaces(), inUse)) {
		return nil, errdefs.Invalid("parameter `serverSpecification.id` must be a UUID that no other MCP server has")
	}
	for id := uuid.NewSHA1(uuid.Nil, []byte(s.namespace+"/"+v.Name)); ; id = uuid.NewSHA1(id, nil) {
		if e, err := s.load(id.String()); e == nil || e.Name == v.Name { // otherwise a renamed server has kept it
			return &entry{Summary: Summary{Server: Server{ID: cmp.Or(v.ID, id.String())}}}, err
		}
	}
}

// checkNewName returns an error unless the caller may give e a name.
func (s Session) checkNewName(e *entry, name string) error {
	switch other, _, err := s.get(auth.Write, Selector{Name: name}); {
	case other != nil && other.ID != e.ID:
		return conflict.with(nameInUse, name)
	case other == nil && !noServer.is(err):
		return err
	case strings.ContainsAny(name, ":@*,") || name != strings.TrimSpace(name): // separators in services, permissions and tags
		return errdefs.Invalid("the name %q must not contain any of :@*, nor start or end with a space", errdefs.Excerpt(name))
	}
	return naming.CheckName("mcpName", name)
}

// checkNotKept returns an error if a renamed server still has this version under this name: the two
// would share one service.
func (s Session) checkNotKept(e *entry, name, version string) error {
	for _, c := range s.Configs.Search(configs.Search{Namespace: configs.Namespace(s.namespace), Group: specGroup, AppName: name}) {
		if id, ok := strings.CutSuffix(c.DataID, partID(specGroup, "", version)); ok && id != e.ID {
			if other, _ := s.load(id); other != nil && other.Name != name && other.index(version) >= 0 {
				return conflict.with("a renamed MCP server still has the version %s of `%s`: choose another version, or delete that one", errdefs.Excerpt(version), name)
			}
		}
	}
	return nil
}

// write stores a version of e.
func (s Session) write(ctx context.Context, e *entry, d Draft) error {
	v, version, now := spec{Server: *d.Server}, *d.Server.VersionDetail, time.Now().UTC().Format(time.RFC3339)
	v.ID, v.VersionDetail, v.Capabilities = e.ID, &version, []string{}
	fixed, err := s.resolve(&v, d.Endpoint)
	if v.Name != e.Name {
		err = cmp.Or(s.checkNewName(e, v.Name), err)
	}
	if err := cmp.Or(err, s.checkNotKept(e, v.Name, version.Version)); err != nil {
		return err
	}
	if err := s.requireLocks(e.Name, v.Name, d.Server.ID); err != nil {
		return err
	}
	list := s.removal(e, version.Version)
	if d.Tools != nil {
		v.Tools, v.Capabilities = fill(list[0], v.Name, d.Tools), append(v.Capabilities, "TOOL")
	}
	if d.Resources != nil {
		v.Resources, v.Capabilities = fill(list[1], v.Name, d.Resources), append(v.Capabilities, "RESOURCE")
	}
	added := e.index(version.Version) < 0
	if added { // any address in its service is left over
		d.Override, e.Versions = true, append(e.Versions, Version{Version: version.Version})
	}
	if e.md5 == "" { // the first version
		d.Latest, version.Released = true, now
	}
	if d.Latest {
		e.Server = Server{ID: e.ID, Name: v.Name, Protocol: v.Protocol, FrontProtocol: v.FrontProtocol,
			Description: v.Description, Repository: v.Repository, Enabled: v.Enabled, Capabilities: v.Capabilities}
		e.Latest, e.Versions[e.index(version.Version)].Released = version.Version, now
	}
	fill(list[2], v.Name, v)
	if list, err = s.prepare(e, list); err != nil {
		return err
	} else if fixed == nil {
		if err := s.Editor.Apply(ctx, list, e.md5); err != nil || !added {
			return err
		}
		return s.removeLeftovers(e, &v)
	}
	// The address comes first: until the configs exist, no reader sees it and nothing blocks a retry.
	key, _ := s.service(v.Remote.Service) // resolve has checked it
	if err := s.addFixed(key, fixed); err != nil {
		return err
	} else if err := s.Editor.Apply(ctx, list, e.md5); err != nil || !d.Override {
		return err
	}
	return s.removeFixed(key, fixed)
}

// removeLeftovers removes the fixed addresses that a failed write has left in a new version's own service.
func (s Session) removeLeftovers(e *entry, v *spec) error {
	key, err := s.service(v.remote().Service)
	shares := func(other Version) bool {
		stored, _ := s.version(e, other.Version)
		k, _ := s.service(stored.remote().Service)
		return k == key && other.Version != v.VersionDetail.Version
	}
	own := err == nil && s.owner(key) == v.Name && key.Name == v.Name+"::"+v.VersionDetail.Version
	if !own || len(s.view(key).All()) == 0 || slices.ContainsFunc(e.Versions, shares) {
		return nil
	}
	return s.removeService(key)
}

// removal returns the changes that remove a version's tools, resources and specification.
func (s Session) removal(e *entry, version string) (list []*configs.Publish) {
	for _, group := range []string{toolsGroup, resourcesGroup, specGroup} {
		list = append(list, &configs.Publish{Name: s.config(group, partID(group, e.ID, version))})
	}
	return list
}

// fill turns a removal into a write, with the tag by which Nacos knows it, and returns its data ID.
func fill(p *configs.Publish, name string, content any, tags ...string) string {
	p.Content, p.Type, p.AppName, p.Tags = encode(content), new("json"), &name, new(append([]string{"nacos.internal.config=mcp"}, tags...))
	return p.DataID
}

// prepare ends a list of changes with e's own config, and checks that all of them can be made.
func (s Session) prepare(e *entry, list []*configs.Publish) ([]*configs.Publish, error) {
	if s.ReadOnly != nil && s.ReadOnly() {
		return nil, readOnly.with("not supported: Nacos 3.3 manages the MCP servers of this database in the table ai_resource, " +
			"and would miss this change; make it there, or see docs/mcp.md")
	}
	list = append(list, &configs.Publish{Name: s.config(VersionsGroup, e.ID+versionsSuffix)})
	if len(e.Versions) > 0 {
		e.markLatest()
		fill(list[len(list)-1], e.Name, e.Summary, "mcpServerName="+e.Name)
	}
	for _, p := range list {
		if err := s.Configs.Check(p); err != nil && p.Content != "" {
			return nil, errdefs.Invalid("cannot store the MCP server in the group %s: %v", p.Group, err)
		}
	}
	return list, nil
}

// Delete removes one version, or all. The server goes with its last one.
func (s Session) Delete(ctx context.Context, sel Selector) error {
	return s.retry(ctx, func(ctx context.Context, s Session) error {
		e, _, err := s.get(auth.Write, sel)
		if e == nil || sel.Version != "" && e.index(sel.Version) < 0 {
			return err
		}
		if err := s.requireLocks(e.Name); err != nil {
			return err
		}
		list, needed := []*configs.Publish{}, map[naming.Key]bool{}
		for _, version := range slices.Clone(e.Versions) {
			keep := sel.Version != "" && version.Version != sel.Version
			v, _ := s.version(e, version.Version) // a malformed one can be deleted too
			// Its own service may have addresses from before an update.
			for _, ref := range []*serviceRef{v.remote().Service, {Group: endpointGroup, Name: v.Name + "::" + version.Version}} {
				if key, err := s.service(ref); err == nil && s.owner(key) == v.Name {
					needed[key] = needed[key] || keep
				}
			}
			if i := e.index(version.Version); !keep {
				list, e.Versions = append(list, s.removal(e, version.Version)...), slices.Delete(e.Versions, i, i+1)
			}
		}
		if len(e.Versions) > 0 && e.index(e.Latest) < 0 {
			e.Latest = e.Versions[len(e.Versions)-1].Version
		}
		list, err = s.prepare(e, list)
		for key, keep := range needed { // first, so that a retry still finds them
			if !keep && err == nil {
				err = s.removeService(key)
			}
		}
		if err != nil {
			return err
		}
		return s.Editor.Apply(ctx, list, e.md5)
	})
}
