package nacosclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

const (
	statePath3     = "/v3/admin/core/state"
	namespacePath3 = "/v3/admin/core/namespace"
	configsPath3   = "/v3/admin/cs/config"
	historyPath3   = "/v3/admin/cs/history"
)

// nacos3 is the client for Nacos 3, which serves the same data as older versions under different
// paths and field names.
type nacos3 struct{ *Client }

// getJSON sends a GET request and decodes the response's data field.
func (n nacos3) getJSON(ctx context.Context, path string, query url.Values, data any) error {
	body, err := n.Get(ctx, path, query)
	if err != nil {
		return err
	}
	return n.unwrap(path, body, data)
}

// unwrap checks the code of a response envelope and decodes its data field.
func (n nacos3) unwrap(path string, body []byte, data any) error {
	var resp struct {
		Code    int
		Message string
		Data    json.RawMessage
	}
	if err := n.decode(path, body, &resp); err != nil {
		return err
	}
	if resp.Code != 0 {
		return &StatusError{Server: n.name, Path: path, Status: resp.Code, Reason: resp.Message}
	}
	return n.decode(path, resp.Data, data)
}

func (n nacos3) namespaces(ctx context.Context) (out []*backup.Object, err error) {
	var list []struct {
		Namespace, NamespaceShowName, NamespaceDesc string
		Type                                        int
	}
	err = n.getJSON(ctx, namespacePath3+"/list", nil, &list)
	for _, ns := range list {
		if ns.Type != publicType {
			out = append(out, &backup.Object{Namespace: &backup.Namespace{ID: ns.Namespace, Name: ns.NamespaceShowName, Description: ns.NamespaceDesc}})
		}
	}
	return out, err
}

func (n nacos3) Accounts(ctx context.Context) (t auth.Tables, err error) {
	if t.Users, err = readAllPages[auth.User](ctx, n, "/v3/auth/user/list", nil, pageSize); err != nil {
		return t, err
	}
	if t.Roles, err = readAllPages[auth.Role](ctx, n, "/v3/auth/role/list", nil, pageSize); err != nil {
		return t, err
	}
	t.Permissions, err = readAllPages[auth.Permission](ctx, n, "/v3/auth/permission/list", nil, pageSize)
	return t, err
}

func (n nacos3) switches(ctx context.Context) (*naming.Switches, error) {
	s := naming.DefaultSwitches()
	return s, n.getJSON(ctx, "/v3/admin/ns/ops/switches", nil, s)
}

// tenants returns the IDs of the public namespace and of the created ones. Nacos 3 lists no others.
func (n nacos3) tenants(ctx context.Context) ([]string, error) {
	created, err := n.namespaces(ctx)
	out := []string{naming.DefaultNamespace}
	for _, o := range created {
		out = append(out, o.Namespace.ID)
	}
	return out, err
}

// implicitNamespaces returns the namespaces that were never created but have persistent instances.
// Nacos treats each address of such an instance as a client, whose services can be listed.
func (n nacos3) implicitNamespaces(ctx context.Context, known []string) ([]string, error) {
	const path, persistent = "/v3/admin/ns/client", "#false"
	var clients []string
	if err := n.getJSON(ctx, path+"/list", nil, &clients); err != nil {
		return nil, err
	}
	clients = slices.DeleteFunc(clients, func(id string) bool { return !strings.HasSuffix(id, persistent) })
	type service struct{ NamespaceID string }
	var out []string
	for services, err := range inOrder(ctx, readConcurrency, slices.Values(clients), func(ctx context.Context, id string) (list []service, err error) {
		if err = n.getJSON(ctx, path+"/publish/list", url.Values{"clientId": {id}}, &list); isNotFound(err) {
			err = nil // the client is gone
		}
		return list, err
	}) {
		if err != nil {
			return nil, err
		}
		for _, s := range services {
			if !slices.Contains(known, s.NamespaceID) && !slices.Contains(out, s.NamespaceID) {
				out = append(out, s.NamespaceID)
			}
		}
	}
	return out, nil
}

// keyParams3 returns the query parameters that identify a service or a config.
func keyParams3(namespace, group, key, name string) url.Values {
	return url.Values{"namespaceId": {cmp.Or(namespace, naming.DefaultNamespace)}, "groupName": {group}, key: {name}}
}

func (n nacos3) listServices(ctx context.Context) (out []serviceSummary, total int, err error) {
	namespaces, err := n.tenants(ctx)
	if err != nil {
		return nil, 0, err
	}
	implicit, err := n.implicitNamespaces(ctx, namespaces)
	if err != nil {
		return nil, 0, fmt.Errorf("find namespaces that are used but were never created: %w", err)
	}
	out, err = n.listNamespaces(ctx, append(namespaces, implicit...))
	return out, len(out), err
}

// listNamespaces returns the services of the given namespaces, sorted.
func (n nacos3) listNamespaces(ctx context.Context, namespaces []string) (out []serviceSummary, err error) {
	for _, namespace := range namespaces {
		type item struct {
			Name, GroupName string
			IPCount         int
		}
		list, err := readAllPages[item](ctx, n, "/v3/admin/ns/service/list", url.Values{"namespaceId": {namespace}}, pageSize)
		if err != nil {
			return nil, fmt.Errorf("list the services of namespace %q: %w", namespace, err)
		}
		for _, s := range list {
			out = append(out, serviceSummary{key: naming.Key{Namespace: namespace, Group: s.GroupName, Name: s.Name}, instances: s.IPCount})
		}
	}
	slices.SortFunc(out, func(a, b serviceSummary) int { return a.key.Compare(b.key) })
	return out, nil
}

func (n nacos3) service(ctx context.Context, summary serviceSummary) (*Service, error) {
	var detail struct {
		ProtectThreshold float64
		Selector         json.RawMessage
		Metadata         map[string]string
		ClusterMap       map[string]struct {
			HealthChecker           json.RawMessage
			HealthyCheckPort        int
			UseInstancePortForCheck bool
			Metadata                map[string]string
		}
	}
	query := keyParams3(summary.key.Namespace, summary.key.Group, "serviceName", summary.key.Name)
	if err := n.getJSON(ctx, "/v3/admin/ns/service", query, &detail); err != nil {
		if saysNotFound(err) {
			return nil, nil
		}
		return nil, fmt.Errorf("read service %s: %w", summary.key, err)
	}
	s := &Service{Key: summary.key, Meta: naming.ServiceMeta{ProtectThreshold: detail.ProtectThreshold, Metadata: naming.MetadataOf(detail.Metadata)}}
	var err error
	if s.Meta.Selector, err = wire.ParseSelector(nullToEmpty(detail.Selector)); err != nil {
		return nil, fmt.Errorf("read the selector of service %s: %w", summary.key, err)
	}
	for name, d := range detail.ClusterMap {
		cluster := naming.ClusterMeta{Name: name, CheckPort: d.HealthyCheckPort, UseInstancePort: d.UseInstancePortForCheck, Metadata: naming.MetadataOf(d.Metadata)}
		if cluster.Checker, err = wire.ParseChecker(string(d.HealthChecker)); err != nil {
			return nil, fmt.Errorf("read the health checker of cluster %s of service %s: %w", name, summary.key, err)
		}
		s.addCluster(cluster)
		if err := n.instances(ctx, s, name); err != nil {
			return nil, fmt.Errorf("read the instances of cluster %s of service %s: %w", name, summary.key, err)
		}
	}
	s.sort()
	return s, nil
}

// configSummary is a config in a listing.
type configSummary struct{ GroupName, DataID, MD5 string }

func (n nacos3) listSummaries(ctx context.Context, tenant string) ([]configSummary, error) {
	return readAllPages[configSummary](ctx, n, configsPath3+"/list", url.Values{"namespaceId": {tenant}}, pageSize)
}

func (n nacos3) listConfigs(ctx context.Context, tenant string) ([]configName, error) {
	list, err := n.listSummaries(ctx, tenant)
	names := make([]configName, len(list))
	for i, c := range list {
		names[i] = configName{tenant, c.GroupName, c.DataID}
	}
	slices.SortFunc(names, func(a, b configName) int { return a.key().Compare(b.key()) })
	return names, err
}

func (n nacos3) yieldConfigs(ctx context.Context, yield func(*backup.Object, error) bool) {
	tenants, err := n.tenants(ctx)
	if err != nil {
		yield(nil, err)
		return
	}
	if yieldEachConfig(ctx, tenants, tenantIndex{}, n.listConfigs, n.config, yield) {
		yield(nil, &backup.OmittedError{What: "the fields use, effect and schema of configs, and any configs in namespaces that were never created"})
		yield(nil, &backup.OmittedError{What: expiredTagsNote})
	}
}

// config returns a config and its gray releases.
func (n nacos3) config(ctx context.Context, name configName) (configExport, error) {
	return n.configWithGrays(ctx, name, nil)
}

// GrayReleases implements [SyncAPI].
func (n nacos3) GrayReleases(ctx context.Context, k configs.Key, tags []string) ([]*backup.Config, bool, error) {
	export, err := n.configWithGrays(ctx, nameOf(k), tags)
	return export.grays(err)
}

// configWithGrays is like config, but also looks for the given tags, which the history may not
// have.
func (n nacos3) configWithGrays(ctx context.Context, name configName, tags []string) (export configExport, err error) {
	key := name.key()
	main, _, err := n.Config(ctx, key)
	if err != nil || main == nil {
		return export, err
	}
	export.variants = []*backup.Config{main}
	query := keyParams3(name.Tenant, name.Group, "dataId", name.DataID)
	var beta struct{ AppName, Content, EncryptedDataKey, GrayRule string }
	err = n.getJSON(ctx, configsPath3+"/beta", query, &beta)
	if err != nil && !isNotFound(err) {
		return export, err
	}
	if err == nil {
		var rule struct{ Expr string }
		if err := json.Unmarshal([]byte(beta.GrayRule), &rule); err != nil {
			return export, fmt.Errorf("read the beta IPs of config %s: %w", key, err)
		}
		export.variants = append(export.variants, &backup.Config{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID, GrayRelease: string(configs.Beta),
			BetaIPs: configs.SplitList(rule.Expr), Type: main.Type, AppName: beta.AppName, Content: beta.Content, EncryptedDataKey: beta.EncryptedDataKey})
	}
	history, err := readAllPages[historyEntry](ctx, n, historyPath3+"/list", query, historyPageSize)
	if err != nil {
		return export, err
	}
	for i, h := range history {
		if h.PublishType != publishTypeGray {
			continue
		}
		q := maps.Clone(query)
		q.Set("nid", h.ID)
		if err := n.getJSON(ctx, historyPath3, q, &history[i]); err != nil && !isNotFound(err) { // old entries expire
			return export, err
		}
	}
	if name.Tenant == naming.DefaultNamespace {
		name.Tenant = ""
	}
	return export, n.addTagReleases(ctx, name, &export, append(history, entriesForTags(tags)...))
}
