package mcp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// Draft is a version to be written, as clients send it.
type Draft struct {
	Server    *Server       `json:"serverSpecification"`
	Tools     *tools        `json:"toolSpecification"`
	Resources *resources    `json:"resourceSpecification"`
	Endpoint  *endpointSpec `json:"endpointSpecification"`
}

// ParseDraft decodes a draft from parameters in JSON. mcpName is the default of its name.
func ParseDraft(param func(name string) []byte) (d Draft, err error) {
	for name, into := range map[string]any{
		"serverSpecification": &d.Server, "toolSpecification": &d.Tools, "resourceSpecification": &d.Resources, "endpointSpecification": &d.Endpoint,
	} {
		if text := param(name); len(text) > 0 {
			if err := json.Unmarshal(text, into); err != nil {
				return d, errdefs.Invalid("parameter %s is invalid: %v", name, err)
			}
		}
	}
	if d.Server != nil {
		d.Server.Name = cmp.Or(d.Server.Name, string(param("mcpName")))
	}
	return d, nil
}

// normalize validates the draft and fills in its defaults.
func (d *Draft) normalize() error {
	v := d.Server
	if v == nil || v.Name == "" {
		return missing.with("required parameter 'serverSpecification', or its name, is missing")
	}
	v.VersionDetail, v.Enabled = cmp.Or(v.VersionDetail, &Version{Version: v.Version}), cmp.Or(v.Enabled, new(true))
	if strings.TrimSpace(v.VersionDetail.Version) == "" {
		return errdefs.Invalid("Version must be specified in parameter `serverSpecification`")
	}
	v.Capabilities = []string{}
	if d.Tools != nil {
		d.Tools.fillDefaults()
		v.Capabilities = append(v.Capabilities, "TOOL")
	}
	if r := d.Resources; r != nil && (len(r.Resources)+len(r.Templates) > 0 || r.Encrypted != nil) {
		v.Capabilities = append(v.Capabilities, "RESOURCE")
	}
	return nil
}

// Create adds a server with its first version, and returns its ID.
func (s Session) Create(ctx context.Context, d Draft) (id string, err error) {
	if err := d.normalize(); err != nil {
		return "", err
	}
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		if err = s.checkUnused(d.Server.Name); err == nil {
			id, err = s.create(ctx, d)
		}
		return err
	})
	return id, err
}

// Update adds or replaces a version. latest also makes the server take its name and description.
// override removes the fixed addresses that the version had before.
func (s Session) Update(ctx context.Context, d Draft, latest, override bool) error {
	if err := d.normalize(); err != nil {
		return err
	}
	return s.retry(ctx, func(ctx context.Context) error {
		e, err := s.require(auth.Write, Selector{ID: d.Server.ID, Name: d.Server.Name})
		if err != nil {
			return err
		}
		return s.write(ctx, e, d, latest, override)
	})
}

// Release adds a version, and the server if it is new, and returns the server's ID. Without an
// endpoint, the version gets a service in which its instances can register.
func (s Session) Release(ctx context.Context, d Draft) (id string, err error) {
	if err := d.normalize(); err != nil {
		return "", err
	}
	name, version := d.Server.Name, d.Server.VersionDetail
	d.Endpoint = cmp.Or(d.Endpoint, &endpointSpec{Type: reference, Data: map[string]any{
		"namespaceId": s.namespace, "groupName": endpointGroup, "serviceName": name + "::" + version.Version,
	}})
	before, _ := s.find(auth.Write, d.Server.ID, name) // its errors recur below
	concurrent := before == nil || before.index(version.Version) < 0
	err = s.retry(ctx, func(ctx context.Context) error {
		e, err := s.find(auth.Write, d.Server.ID, name)
		if e == nil && err == nil && d.Server.ID != "" {
			err = s.checkUnused(name)
		}
		if err != nil {
			return err
		}
		if e == nil {
			id, err = s.create(ctx, d)
			return err
		}
		id = e.ID
		stored, err := s.version(e, version.Version)
		if rejected, ok := errors.AsType[*Error](err); ok && rejected.Code == noVersion.Code {
			return s.write(ctx, e, d, version.Latest != nil && *version.Latest, false)
		}
		// Replicas that start together release the same version. After a conflict they would not register.
		if err != nil || concurrent && s.repeats(d, stored) {
			return err
		}
		return conflict.with("Mcp Server %s and target version %s already exist, do not do release", e.Name, version.Version)
	})
	return id, err
}

// repeats reports whether a draft has the protocol, the endpoint's service and the tools of a stored
// version, and no fixed address.
func (s Session) repeats(d Draft, stored *spec) bool {
	var storedTools *tools
	_, toolsErr := s.read(s.config(toolsGroup, stored.Tools), &storedTools)
	v := spec{Server: *d.Server}
	fixed, err := s.resolve(&v, d.Endpoint)
	same := v.Protocol == stored.Protocol && encode(v.Remote) == encode(stored.Remote) && encode(d.Tools) == encode(storedTools)
	return same && fixed == nil && cmp.Or(toolsErr, err) == nil
}

// retry runs a change on a current copy of the configs, and again if another change came first.
func (s Session) retry(ctx context.Context, change func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	for ctx.Err() == nil {
		if err := s.registry.Configs.Sync(ctx); err != nil {
			return err
		}
		if err := change(ctx); !errors.Is(err, configs.ErrStale) {
			return err
		}
	}
	return errdefs.Unavailable("timed out behind other changes of this MCP server; try again")
}

func (s Session) checkWritable() error {
	if f := s.registry.ReadOnly; f != nil && f() {
		return readOnly.with("not supported: Nacos 3.3 manages the MCP servers of this database in the table ai_resource, " +
			"and would miss this change; make it there, or see docs/mcp.md")
	}
	return nil
}

// checkUnused returns an error unless a name is free, and the caller may take it.
func (s Session) checkUnused(name string) error {
	other, err := s.find(auth.Write, "", name)
	if other != nil && err == nil {
		return conflict.with("mcp server `%s` has existed, please update it rather than create.", name)
	}
	return err
}

// checkName rejects a new name with what separates the parts of services, permissions and tags.
func checkName(name string) error {
	if strings.ContainsAny(name, ":@*,") || name != strings.TrimSpace(name) {
		return errdefs.Invalid("the name %q must not contain any of :@*, nor start or end with a space", errdefs.Excerpt(name))
	}
	return naming.CheckName("mcpName", name)
}

func (s Session) create(ctx context.Context, d Draft) (string, error) {
	name, id := d.Server.Name, d.Server.ID
	if err := checkName(name); err != nil {
		return "", err
	}
	if id == "" {
		id = s.deriveID(name)
	} else if len(id) != 36 || uuid.Validate(id) != nil {
		return "", errdefs.Invalid("parameter `serverSpecification.id` must be a UUID")
	} else if len(s.registry.Configs.Keys(func(k configs.Key) bool { return k.Group == VersionsGroup && k.DataID == id+versionsSuffix })) > 0 {
		return "", errdefs.Invalid("parameter `serverSpecification.id` conflict with exist mcp server id")
	}
	return id, s.write(ctx, &entry{Summary: Summary{Server: Server{ID: id, Name: name}}}, d, true, false)
}

// deriveID returns the ID for a new server. It skips those that servers have kept after a rename.
func (s Session) deriveID(name string) string {
	for id := uuid.NewSHA1(uuid.Nil, []byte(s.namespace+"/"+name)); ; id = uuid.NewSHA1(id, nil) {
		if e, _ := s.load(id.String()); e == nil || e.Name == name { // the write reports errors and conflicts
			return id.String()
		}
	}
}

// write stores a version of e, which has none if it is new.
func (s Session) write(ctx context.Context, e *entry, d Draft, latest, override bool) error {
	v, version := spec{Server: *d.Server}, *d.Server.VersionDetail
	v.ID, v.VersionDetail = e.ID, &version
	fixed, err := s.resolve(&v, d.Endpoint)
	if err == nil && v.Name != e.Name {
		err = cmp.Or(s.checkUnused(v.Name), checkName(v.Name))
	}
	if err := cmp.Or(err, s.checkWritable()); err != nil {
		return err
	}
	i, added := e.index(version.Version), false
	if i < 0 {
		i, added, e.Versions = len(e.Versions), true, append(e.Versions, Version{Version: version.Version})
	}
	if latest {
		e.Server = Server{ID: e.ID, Name: v.Name, Protocol: v.Protocol, FrontProtocol: v.FrontProtocol,
			Description: v.Description, Repository: v.Repository, Enabled: v.Enabled, Capabilities: v.Capabilities}
		e.Latest, e.Versions[i].Released = version.Version, time.Now().UTC().Format(time.RFC3339)
		e.markLatest()
	}
	if e.md5 == "" {
		version.Released = e.Versions[i].Released
	}

	b := s.batch(e)
	if k := s.part(toolsGroup, e.ID, version.Version); d.Tools != nil {
		v.Tools, b.Publish = k.DataID, append(b.Publish, publication(k, v.Name, d.Tools))
	} else {
		b.Remove = append(b.Remove, k)
	}
	if k := s.part(resourcesGroup, e.ID, version.Version); slices.Contains(v.Capabilities, "RESOURCE") {
		v.Resources, b.Publish = k.DataID, append(b.Publish, publication(k, v.Name, d.Resources))
	} else {
		b.Remove = append(b.Remove, k)
	}
	b.Publish = append(b.Publish, publication(s.part(specGroup, e.ID, version.Version), v.Name, v), publication(b.Guard, e.Name, e.Summary))
	for _, p := range b.Publish {
		if err := s.registry.Configs.Check(p); err != nil {
			return errdefs.Invalid("cannot store the version in %s: %v", p.Group, err)
		}
	}
	if fixed == nil {
		return s.caller.Editor.Apply(ctx, b)
	}
	// The address comes first: until the configs exist, no reader sees it and nothing blocks a retry.
	key, _ := s.service(v.Remote.Service) // resolve has checked it
	if err := s.addFixed(key, fixed); err != nil {
		return err
	}
	if err := s.caller.Editor.Apply(ctx, b); err != nil || !added && !override {
		return err
	}
	return s.removeFixed(key, fixed)
}

// batch returns an empty change that fails if another one has changed e.
func (s Session) batch(e *entry) center.Batch {
	return center.Batch{Guard: s.config(VersionsGroup, e.ID+versionsSuffix), MD5: e.md5}
}

// publication returns the write of a config, with the tags by which Nacos finds it.
func publication(k configs.Key, name string, content any) *configs.Publish {
	tags := []string{"nacos.internal.config=mcp"}
	if k.Group == VersionsGroup {
		tags = append(tags, "mcpServerName="+name)
	}
	return &configs.Publish{Name: configs.Name{Key: k}, Content: encode(content), Type: new("json"), AppName: &name, Tags: &tags}
}

// Delete removes one version, or all. The server goes with its last one.
func (s Session) Delete(ctx context.Context, sel Selector) error {
	return s.retry(ctx, func(ctx context.Context) error {
		e, err := s.require(auth.Write, sel)
		if err == nil && sel.Version != "" && e.index(sel.Version) < 0 {
			_, err = s.version(e, sel.Version)
		}
		if err := cmp.Or(err, s.checkWritable()); err != nil {
			return err
		}
		b, kept, needed := s.batch(e), []Version{}, map[naming.Key]bool{}
		for _, v := range e.Versions {
			keep := sel.Version != "" && v.Version != sel.Version
			if key, ok := s.ownService(e, v.Version); ok {
				needed[key] = needed[key] || keep
			}
			if keep {
				kept = append(kept, v)
				continue
			}
			for _, group := range []string{specGroup, toolsGroup, resourcesGroup} {
				b.Remove = append(b.Remove, s.part(group, e.ID, v.Version))
			}
		}
		for key, keep := range needed { // first, so that a retry still finds them
			if !keep {
				if err := s.removeService(key); err != nil {
					return err
				}
			}
		}
		if e.Versions = kept; len(kept) == 0 {
			b.Remove = append(b.Remove, b.Guard)
			return s.caller.Editor.Apply(ctx, b)
		}
		if e.index(e.Latest) < 0 {
			e.Latest = kept[len(kept)-1].Version
			e.markLatest()
		}
		b.Publish = append(b.Publish, publication(b.Guard, e.Name, e.Summary))
		return s.caller.Editor.Apply(ctx, b)
	})
}
