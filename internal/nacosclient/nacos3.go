package nacosclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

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

const hiddenFieldsNote = "the fields use, effect and schema of configs"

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
		return &StatusError{Server: n.name, Path: path, Status: resp.Code, Code: resp.Code, Reason: resp.Message}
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
			out = append(out, &backup.Object{
				Namespace: &backup.Namespace{ID: ns.Namespace, Name: ns.NamespaceShowName, Description: ns.NamespaceDesc},
			})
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

// implicitNamespaces returns the namespaces, beside the known ones, in which the clients with an ID
// suffix have instances.
func (n nacos3) implicitNamespaces(ctx context.Context, known []string, suffix string) ([]string, error) {
	clients, err := n.clients().ids(ctx, suffix)
	if err != nil {
		return nil, err
	}
	var out []string
	for services, err := range inOrder(ctx, readConcurrency, slices.Values(clients), n.clients().published) {
		if err != nil {
			return nil, err
		}
		for _, s := range services {
			if !slices.Contains(known, s.Namespace) && !slices.Contains(out, s.Namespace) {
				out = append(out, s.Namespace)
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
	implicit, err := n.implicitNamespaces(ctx, namespaces, persistentClient)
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
		if ServiceNotFound(err, summary.key) {
			return nil, nil
		}
		return nil, fmt.Errorf("read service %s: %w", summary.key, err)
	}
	s := &Service{
		Key:  summary.key,
		Meta: naming.ServiceMeta{ProtectThreshold: detail.ProtectThreshold, Metadata: naming.MetadataOf(detail.Metadata)},
	}
	var err error
	if s.Meta.Selector, err = wire.ParseSelector(nullToEmpty(detail.Selector)); err != nil {
		return nil, fmt.Errorf("read the selector of service %s: %w", summary.key, err)
	}
	for name, d := range detail.ClusterMap {
		cluster := naming.ClusterMeta{
			Name:            name,
			CheckPort:       d.HealthyCheckPort,
			UseInstancePort: d.UseInstancePortForCheck,
			Metadata:        naming.MetadataOf(d.Metadata),
		}
		if cluster.Checker, err = wire.ParseChecker(string(d.HealthChecker)); err != nil {
			return nil, fmt.Errorf("read the health checker of cluster %s of service %s: %w", name, summary.key, err)
		}
		s.addCluster(cluster)
		if summary.settingsOnly {
			continue
		}
		if err := n.instances(ctx, s, name); err != nil {
			return nil, fmt.Errorf("read the instances of cluster %s of service %s: %w", name, summary.key, err)
		}
	}
	s.sort()
	return s, nil
}

// Keys returns the keys of the services in created namespaces. Finding the others would take one
// request per client of the server.
func (n nacos3) Keys(ctx context.Context) ([]naming.Key, error) {
	namespaces, err := n.tenants(ctx)
	if err != nil {
		return nil, err
	}
	list, err := n.listNamespaces(ctx, namespaces)
	return keysOf(list), err
}

// configSummary is a config in a listing.
type configSummary struct{ NamespaceID, GroupName, DataID, MD5, Type, AppName string }

func (n nacos3) listConfigs(ctx context.Context, tenant string) (out []ListedConfig, err error) {
	list, err := readAllPages[configSummary](ctx, n, configsPath3+"/list", url.Values{
		"namespaceId": {cmp.Or(tenant, naming.DefaultNamespace)},
	}, pageSize)
	for _, x := range list {
		out = append(out, ListedConfig{configs.NewKey(x.NamespaceID, x.GroupName, x.DataID), x.MD5, x.Type, x.AppName})
	}
	return sortListed(out), err
}

func (n nacos3) searchTenants(ctx context.Context) (tenants []string) {
	list, _ := readAllPages[configSummary](ctx, n, configsPath3+"/list", url.Values{"namespaceId": {"*"}, "search": {"blur"}}, pageSize)
	for _, x := range list {
		tenants = append(tenants, cmp.Or(x.NamespaceID, naming.DefaultNamespace))
	}
	slices.Sort(tenants)
	return slices.Compact(tenants)
}

func (n nacos3) yieldConfigs(ctx context.Context, yield func(*backup.Object, error) bool) {
	tenants, err := n.tenants(ctx)
	if err != nil {
		yield(nil, err)
		return
	}
	reader := configReader{Client: n.Client, api: n, version: naming.ParseNacosVersion("3.0.0")}
	if !reader.yieldAll(ctx, tenants, yield) {
		return
	}
	if yield(nil, &backup.OmittedError{What: hiddenFieldsNote}) {
		yield(nil, &backup.OmittedError{What: expiredTagsNote})
	}
}

func (n configName) query3() url.Values { return keyParams3(n.Tenant, n.Group, "dataId", n.DataID) }

func (n nacos3) mainConfig(ctx context.Context, name configName) (*configResponse, error) {
	resp := new(configResponse)
	if err := n.getJSON(ctx, configsPath3, name.query3(), resp); err != nil {
		return nil, ignoreNotFound(err)
	}
	return resp, nil
}

func (n nacos3) betaConfig(ctx context.Context, name configName) (*configResponse, error) {
	var resp struct {
		configResponse
		GrayRule string
	}
	if err := n.getJSON(ctx, configsPath3+"/beta", name.query3(), &resp); err != nil {
		return nil, ignoreNotFound(err)
	}
	var rule struct{ Expr string }
	if err := json.Unmarshal([]byte(resp.GrayRule), &rule); err != nil {
		return nil, fmt.Errorf("read the beta IPs of config %s: %w", name.key(), err)
	}
	resp.BetaIPs = rule.Expr
	return &resp.configResponse, nil
}

// maxGrayNames bounds the cache of gray names.
const maxGrayNames = 100_000

// history returns a config's history. The gray name of an entry takes a request of its own, so it
// is cached.
func (n nacos3) history(ctx context.Context, name configName) ([]historyEntry, error) {
	history, err := readAllPages[historyEntry](ctx, n, historyPath3+"/list", name.query3(), historyPageSize)
	if err != nil {
		return nil, err
	}
	for i := range history {
		h := &history[i]
		if h.PublishType != publishTypeGray {
			continue
		}
		id := name.key().String() + "/" + h.ID
		n.mu.Lock()
		h.GrayName = n.grayNames[id]
		n.mu.Unlock()
		if h.GrayName != "" {
			continue
		}
		query := name.query3()
		query.Set("nid", h.ID)
		if err := ignoreNotFound(n.getJSON(ctx, historyPath3, query, h)); err != nil { // old entries expire
			return nil, err
		}
		n.mu.Lock()
		if n.grayNames == nil || len(n.grayNames) >= maxGrayNames {
			n.grayNames = map[string]string{}
		}
		n.grayNames[id] = h.GrayName
		n.mu.Unlock()
	}
	return history, nil
}
