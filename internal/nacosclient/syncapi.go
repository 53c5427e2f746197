package nacosclient

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// SyncAPI has the operations needed to keep a server in sync with another, for Nactor and for Nacos
// 1.4 to 3. Nacos 3 requires an administrator unless its admin API is open to everyone.
//
// Config keys name their namespace as [SyncAPI.ListConfigs] does.
type SyncAPI struct {
	dialect
	c       *Client
	version naming.NacosVersion
	v3      bool
	kinds   *kindResolver
}

// SyncAPI returns the API of a server with the given Nacos version. An unknown version counts as
// the latest.
func (c *Client) SyncAPI(version string) *SyncAPI {
	s := &SyncAPI{dialect: c, c: c, version: naming.ParseNacosVersion(version)}
	s.v3 = !s.version.Before(3, 0)
	if s.v3 {
		s.dialect = nacos3{c}
	}
	s.kinds = newKindResolver(s.dialect)
	return s
}

// HidesFields reports whether the server omits the use, effect and schema of configs.
func (s *SyncAPI) HidesFields() bool { return s.v3 }

// Namespaces returns the namespaces that have been created.
func (s *SyncAPI) Namespaces(ctx context.Context) (out []naming.Namespace, err error) {
	list, err := s.namespaces(ctx)
	for _, o := range list {
		out = append(out, naming.Namespace(*o.Namespace))
	}
	return out, err
}

// PutNamespace creates a namespace, or updates it if it exists.
func (s *SyncAPI) PutNamespace(ctx context.Context, ns naming.Namespace, exists bool) error {
	method, path, idParam, nameParam := http.MethodPost, namespacesPath, "customNamespaceId", "namespaceName"
	if exists {
		method, idParam, nameParam = http.MethodPut, "namespace", "namespaceShowName"
	}
	if s.v3 {
		path, idParam, nameParam = namespacePath3, "namespaceId", "namespaceName"
	}
	return s.acknowledged(s.c.Send(ctx, method, path, url.Values{
		idParam:         {ns.ID},
		nameParam:       {ns.Name},
		"namespaceDesc": {ns.Description},
	}))
}

// RemoveNamespace deletes a namespace, but not its contents.
func (s *SyncAPI) RemoveNamespace(ctx context.Context, id string) error {
	path := namespacesPath
	if s.v3 {
		path = namespacePath3
	}
	return s.acknowledged(s.c.Send(ctx, http.MethodDelete, path, url.Values{"namespaceId": {id}}))
}

func (s *SyncAPI) acknowledged(body []byte, err error) error { return s.c.Acknowledged(body, err) }

// Acknowledged checks the response to a write. Nacos reports some failures with status 200.
func (c *Client) Acknowledged(body []byte, err error) error {
	if err != nil {
		return err
	}
	var resp struct {
		Code int
		Data any
	}
	rejected := strings.TrimSpace(string(body)) == "false"
	if !rejected && json.Unmarshal(body, &resp) == nil {
		errorCode := resp.Code != 0 && resp.Code != http.StatusOK
		rejected = errorCode || resp.Data == false
	}
	if rejected {
		return &StatusError{Server: c.name, Status: http.StatusOK, Code: resp.Code, Reason: "but it rejected the write: " + reason(body)}
	}
	return nil
}

// ListConfigs returns the configs of a namespace, without gray releases. Before Nacos 3, "public"
// may be another namespace than "", so both are listed for "", in this order.
func (s *SyncAPI) ListConfigs(ctx context.Context, namespace string) ([]ListedConfig, error) {
	list, err := s.listConfigs(ctx, namespace)
	if namespace == "" && !s.v3 && err == nil {
		var more []ListedConfig
		more, err = s.listConfigs(ctx, naming.DefaultNamespace)
		list = append(list, slices.DeleteFunc(more, func(c ListedConfig) bool { return c.Namespace == "" })...)
	}
	if err != nil {
		return nil, fmt.Errorf("list the configs of namespace %s: %w", cmp.Or(namespace, naming.DefaultNamespace), err)
	}
	return list, nil
}

// ConfigNamespaces returns the namespaces that have configs, created or not, or nil if the server
// allows no such search.
func (s *SyncAPI) ConfigNamespaces(ctx context.Context) []string { return s.searchTenants(ctx) }

// Discovery is what a server reveals beyond its ordinary listings.
type Discovery struct {
	Namespaces []string                 // that have configs, whether created or not
	Tags       map[configs.Key][]string // of tag gray releases
	Hidden     []string                 // describes what may exist but cannot be found
}

// Discover finds the namespaces that were never created and the tag gray releases, as far as the
// server allows. It may read all configs.
func (s *SyncAPI) Discover(ctx context.Context) (d Discovery) {
	d.Tags = map[configs.Key][]string{}
	namespaces := map[string]bool{}
	complete := true
	add := func(o *backup.Object, err error) bool {
		if err != nil {
			complete = errors.As(err, new(*backup.OmittedError))
			return complete
		}
		name := o.Config.Name()
		namespaces[name.Namespace] = true
		if name.Variant.Tag() != "" {
			d.Tags[name.Key] = append(d.Tags[name.Key], name.Variant.Tag())
		}
		return true
	}
	s.c.fromNactor(ctx, backup.Configs)(add)
	if !complete && !s.v3 {
		complete = true
		s.c.yieldFromTables(ctx, add)
	}
	d.Namespaces = slices.Collect(maps.Keys(namespaces))
	if complete {
		return d
	}
	d.Namespaces = s.searchTenants(ctx)
	if d.Namespaces == nil {
		d.Hidden = append(d.Hidden, "namespaces that were never created and have no services")
	}
	if hasGrayHistory(s.version) {
		d.Hidden = append(d.Hidden, "tag gray releases that exist only there and whose history entries have expired")
	} else {
		d.Hidden = append(d.Hidden, "tag gray releases that exist only there")
	}
	if s.v3 {
		d.Hidden = append(d.Hidden, hiddenFieldsNote)
	}
	return d
}

// Config returns the state of a config. tags names tag releases that the server may not list.
func (s *SyncAPI) Config(ctx context.Context, k configs.Key, tags []string) (*ConfigState, error) {
	return configReader{Client: s.c, api: s.dialect, version: s.version}.read(ctx, nameOf(k), tags)
}

// HasConfig reports whether a config exists.
func (s *SyncAPI) HasConfig(ctx context.Context, k configs.Key) (bool, error) {
	main, err := s.mainConfig(ctx, nameOf(k))
	return main != nil, err
}

// Changed reports whether a config, apart from its gray releases, has changed since state was read.
func (s *SyncAPI) Changed(ctx context.Context, k configs.Key, state *ConfigState) (bool, error) {
	main, err := s.mainConfig(ctx, nameOf(k))
	now := *cmp.Or(main, &configResponse{})
	now.ModifyTime = state.main.ModifyTime // in Nacos, a publication that changes nothing advances it
	return now != state.main, err
}

// PutConfig publishes a config or gray release under a key. If md5 is set, the current content must
// have that checksum; Nacos before 2.3 ignores the condition.
func (s *SyncAPI) PutConfig(ctx context.Context, k configs.Key, config *backup.Config, md5 string) error {
	fields := map[string]string{
		"type":             config.Type,
		"desc":             config.Desc,
		"appName":          config.AppName,
		"use":              config.Use,
		"effect":           config.Effect,
		"schema":           config.Schema,
		"config_tags":      strings.Join(config.Tags, ","),
		"encryptedDataKey": config.EncryptedDataKey,
	}
	if tag := config.Name().Variant.Tag(); tag != "" {
		fields["tag"] = tag
	}
	betaIPs := strings.Join(config.BetaIPs, ",")
	if config.EncryptedDataKey != "" && s.version.Before(2, 3) { // its HTTP API would drop the key, or encrypt again
		if s.version.Before(2, 1) {
			return errors.New("it is encrypted, and Nacos before 2.1 cannot store its data key")
		}
		fields["betaIps"] = betaIPs
		request := nameOf(k).request()
		request["content"], request["casMd5"], request["additionMap"] = config.Content, md5, fields
		return s.c.configRequest(ctx, "", "ConfigPublishRequest", request, nil)
	}
	path, form := s.configParams(k)
	form.Set("content", config.Content)
	for name, value := range fields {
		if s.v3 && name == "config_tags" {
			name = "configTags"
		}
		form.Set(name, value)
	}
	c := s.c
	if md5 != "" {
		c = c.WithHeader("casMd5", md5)
	}
	if betaIPs != "" {
		c = c.WithHeader("betaIps", betaIPs)
	}
	return s.acknowledged(c.Form(ctx, http.MethodPost, path, form))
}

func (s *SyncAPI) configParams(k configs.Key) (path string, params url.Values) {
	if s.v3 {
		return configsPath3, nameOf(k).query3()
	}
	return configsPath, url.Values{"tenant": {k.Namespace}, "group": {k.Group}, "dataId": {k.DataID}}
}

// RemoveConfig deletes a config or one of its gray releases.
func (s *SyncAPI) RemoveConfig(ctx context.Context, name configs.Name) error {
	path, query := s.configParams(name.Key)
	switch tag := name.Variant.Tag(); {
	case name.Variant == configs.Beta && s.v3:
		path += "/beta"
	case name.Variant == configs.Beta:
		query.Set("beta", "true")
	case tag != "":
		// Since 2.5 this endpoint expects the gray name, and acknowledges any other without effect.
		// The version does not always tell, so both are sent unless one names another release.
		params := []string{tag, tagPrefix + tag}
		other := configs.TagVariant(tagPrefix + tag)
		if hasGrayHistory(s.version) {
			slices.Reverse(params)
			other, _ = variantOf(tag)
		}
		state, err := s.Config(ctx, name.Key, []string{cmp.Or(other.Tag(), tag)})
		if err != nil {
			return err
		}
		query.Set("tag", params[0])
		if err := s.acknowledged(s.c.Send(ctx, http.MethodDelete, path, query)); err != nil {
			return err
		}
		otherExists := state.Variants[other] != nil || state.Unreadable[other] != nil
		if otherExists {
			return nil
		}
		query.Set("tag", params[1])
		_, _ = s.c.Send(ctx, http.MethodDelete, path, query) // with Derby, an unknown name is an error
		return nil
	}
	return s.acknowledged(s.c.Send(ctx, http.MethodDelete, path, query))
}

// Service returns the definition of a service, or nil if it does not exist.
func (s *SyncAPI) Service(ctx context.Context, key naming.Key) (*Service, error) {
	return s.kinds.service(ctx, serviceSummary{key: key, instances: unknownCount})
}

// ServiceSettings yields all services without their instances, at one request each.
func (s *SyncAPI) ServiceSettings(ctx context.Context) iter.Seq2[*Service, error] {
	return func(yield func(*Service, error) bool) {
		keys, err := s.Keys(ctx)
		if err != nil {
			yield(nil, err)
			return
		}
		list := make([]serviceSummary, len(keys))
		for i, key := range keys {
			list[i] = serviceSummary{key: key, settingsOnly: true}
		}
		readServices(ctx, "reading the settings of the services", list, s.service)(yield)
	}
}

// AllKeys is like Keys, but on Nacos 3 it also finds the services with persistent instances in
// namespaces that were never created, which is slow.
func (s *SyncAPI) AllKeys(ctx context.Context) ([]naming.Key, error) {
	list, _, err := s.listServices(ctx)
	return keysOf(list), err
}

// WriteInstance registers (POST), updates (PUT) or deregisters (DELETE) an instance.
func (s *SyncAPI) WriteInstance(ctx context.Context, method string, key naming.Key, in *naming.Instance) error {
	return s.writeNaming(ctx, method, "instance", key, InstanceParams(key, in, method != http.MethodDelete))
}

// Beat sends a light heartbeat, and reports whether the server has the instance.
func (s *SyncAPI) Beat(ctx context.Context, key naming.Key, in *naming.Instance) (known bool, err error) {
	method, path, codeNotFound := http.MethodPut, "/v1/ns/instance/beat", 20404
	query := InstanceParams(key, in, false)
	if !s.version.Before(3, 2) { // it has no v1 API
		method, path, codeNotFound = http.MethodPost, "/v3/client/ns/instance", 21003
		maps.Copy(query, keyParams3(key.Namespace, key.Group, "serviceName", key.Name))
		query.Set("heartBeat", "true")
	}
	body, err := s.c.Send(ctx, method, path, query)
	if err != nil {
		return false, err
	}
	var resp struct{ Code int }
	if err := json.Unmarshal(body, &resp); err != nil {
		return false, fmt.Errorf("read the heartbeat response: %w", err)
	}
	return resp.Code != codeNotFound, nil
}

// InstanceParams returns the v1 parameters that identify an instance, and optionally its state.
func InstanceParams(key naming.Key, in *naming.Instance, withState bool) url.Values {
	query := url.Values{
		"namespaceId": {key.Namespace},
		"serviceName": {key.Grouped()},
		"ip":          {in.IP},
		"port":        {strconv.Itoa(in.Port)},
		"clusterName": {in.Cluster},
		"ephemeral":   {strconv.FormatBool(in.Ephemeral)},
	}
	if withState {
		query.Set("weight", strconv.FormatFloat(in.Weight, 'g', -1, 64))
		query.Set("enabled", strconv.FormatBool(in.Enabled))
		query.Set("healthy", strconv.FormatBool(in.Healthy))
		query.Set("metadata", string(wire.AppendMetadata(nil, in.Metadata)))
	}
	return query
}
