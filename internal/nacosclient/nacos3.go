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

// nacos3 asks a Nacos 3, which tells the same as older ones at other addresses and under other names.
type nacos3 struct{ *Client }

// ask reads the data of an answer.
func (n nacos3) ask(ctx context.Context, path string, query url.Values, data any) error {
	body, err := n.Get(ctx, path, query)
	if err != nil {
		return err
	}
	return n.open(path, body, data)
}

// open reads the data of an answer that has come.
func (n nacos3) open(path string, body []byte, data any) error {
	var answer struct {
		Code    int
		Message string
		Data    json.RawMessage
	}
	if err := n.understand(path, body, &answer); err != nil {
		return err
	}
	if answer.Code != 0 {
		return &Refusal{Server: n.name, Path: path, Status: answer.Code, Reason: answer.Message}
	}
	return n.understand(path, answer.Data, data)
}

func (n nacos3) namespaces(ctx context.Context) (out []*backup.Object, err error) {
	var list []struct {
		Namespace, NamespaceShowName, NamespaceDesc string
		Type                                        int
	}
	err = n.ask(ctx, namespacePath3+"/list", nil, &list)
	for _, ns := range list {
		if ns.Type != publicType {
			out = append(out, &backup.Object{Namespace: &backup.Namespace{ID: ns.Namespace, Name: ns.NamespaceShowName, Description: ns.NamespaceDesc}})
		}
	}
	return out, err
}

func (n nacos3) Accounts(ctx context.Context) (t auth.Tables, err error) {
	if t.Users, err = pages[auth.User](ctx, n, "/v3/auth/user/list", nil, pageSize); err != nil {
		return t, err
	}
	if t.Roles, err = pages[auth.Role](ctx, n, "/v3/auth/role/list", nil, pageSize); err != nil {
		return t, err
	}
	t.Permissions, err = pages[auth.Permission](ctx, n, "/v3/auth/permission/list", nil, pageSize)
	return t, err
}

func (n nacos3) switches(ctx context.Context) (*naming.Switches, error) {
	s := naming.DefaultSwitches()
	return s, n.ask(ctx, "/v3/admin/ns/ops/switches", nil, s)
}

// tenants returns the ids of the public namespace and of those that somebody has created. Others are not told.
func (n nacos3) tenants(ctx context.Context) ([]string, error) {
	created, err := n.namespaces(ctx)
	out := []string{naming.DefaultNamespace}
	for _, o := range created {
		out = append(out, o.Namespace.ID)
	}
	return out, err
}

// strays returns the namespaces that nobody has created, and that have persistent instances all the same: each address with
// such instances counts as a client, which tells its services.
func (n nacos3) strays(ctx context.Context, known []string) ([]string, error) {
	const path, persistent = "/v3/admin/ns/client", "#false"
	var clients []string
	if err := n.ask(ctx, path+"/list", nil, &clients); err != nil {
		return nil, err
	}
	clients = slices.DeleteFunc(clients, func(id string) bool { return !strings.HasSuffix(id, persistent) })
	type service struct{ NamespaceID string }
	var out []string
	for services, err := range inOrder(ctx, reading, slices.Values(clients), func(ctx context.Context, id string) (list []service, err error) {
		if err = n.ask(ctx, path+"/publish/list", url.Values{"clientId": {id}}, &list); isUnknown(err) {
			err = nil // it has gone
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

// namesOf3 names a service or configuration.
func namesOf3(namespace, group, key, name string) url.Values {
	return url.Values{"namespaceId": {cmp.Or(namespace, naming.DefaultNamespace)}, "groupName": {group}, key: {name}}
}

func (n nacos3) listServices(ctx context.Context) (out []listed, told int, err error) {
	namespaces, err := n.tenants(ctx)
	if err != nil {
		return nil, 0, err
	}
	strays, err := n.strays(ctx, namespaces)
	if err != nil {
		return nil, 0, fmt.Errorf("look for namespaces that nobody has created: %w", err)
	}
	out, err = n.listNamespaces(ctx, append(namespaces, strays...))
	return out, len(out), err
}

// listNamespaces returns the services of some namespaces, sorted.
func (n nacos3) listNamespaces(ctx context.Context, namespaces []string) (out []listed, err error) {
	for _, namespace := range namespaces {
		type item struct {
			Name, GroupName string
			IPCount         int
		}
		list, err := pages[item](ctx, n, "/v3/admin/ns/service/list", url.Values{"namespaceId": {namespace}}, pageSize)
		if err != nil {
			return nil, fmt.Errorf("list the services of namespace %q: %w", namespace, err)
		}
		for _, s := range list {
			out = append(out, listed{key: naming.Key{Namespace: namespace, Group: s.GroupName, Name: s.Name}, instances: s.IPCount})
		}
	}
	slices.SortFunc(out, func(a, b listed) int { return a.key.Compare(b.key) })
	return out, nil
}

func (n nacos3) service(ctx context.Context, l listed) (*Service, error) {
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
	query := namesOf3(l.key.Namespace, l.key.Group, "serviceName", l.key.Name)
	if err := n.ask(ctx, "/v3/admin/ns/service", query, &detail); err != nil {
		if gone(err) {
			return nil, nil
		}
		return nil, fmt.Errorf("read service %s: %w", l.key, err)
	}
	s := &Service{Key: l.key, Meta: naming.ServiceMeta{ProtectThreshold: detail.ProtectThreshold, Metadata: naming.MetadataOf(detail.Metadata)}}
	var err error
	if s.Meta.Selector, err = wire.ParseSelector(orNone(detail.Selector)); err != nil {
		return nil, fmt.Errorf("read the selector of service %s: %w", l.key, err)
	}
	for name, d := range detail.ClusterMap {
		cluster := naming.ClusterMeta{Name: name, CheckPort: d.HealthyCheckPort, UseInstancePort: d.UseInstancePortForCheck, Metadata: naming.MetadataOf(d.Metadata)}
		if cluster.Checker, err = wire.ParseChecker(string(d.HealthChecker)); err != nil {
			return nil, fmt.Errorf("read the health checker of cluster %s of service %s: %w", name, l.key, err)
		}
		s.addCluster(cluster)
		if err := n.instances(ctx, s, name); err != nil {
			return nil, fmt.Errorf("read the instances of cluster %s of service %s: %w", name, l.key, err)
		}
	}
	s.sort()
	return s, nil
}

// listedText is a configuration as lists have it.
type listedText struct{ GroupName, DataID, MD5 string }

func (n nacos3) listTexts(ctx context.Context, tenant string) ([]listedText, error) {
	return pages[listedText](ctx, n, configsPath3+"/list", url.Values{"namespaceId": {tenant}}, pageSize)
}

func (n nacos3) listConfigs(ctx context.Context, tenant string) ([]configName, error) {
	list, err := n.listTexts(ctx, tenant)
	names := make([]configName, len(list))
	for i, c := range list {
		names[i] = configName{tenant, c.GroupName, c.DataID}
	}
	slices.SortFunc(names, func(a, b configName) int { return a.key().Compare(b.key()) })
	return names, err
}

func (n nacos3) configurations(ctx context.Context, yield func(*backup.Object, error) bool) {
	tenants, err := n.tenants(ctx)
	if err != nil {
		yield(nil, err)
		return
	}
	if oneByOne(ctx, tenants, tenantOf{}, n.listConfigs, n.config, yield) {
		yield(nil, &backup.Untold{What: "the use, effect and schema of configurations, and configurations of namespaces that nobody has created, if there are any"})
		yield(nil, &backup.Untold{What: oldTags})
	}
}

// config returns a configuration and its releases.
func (n nacos3) config(ctx context.Context, name configName) (toldConfig, error) {
	return n.withReleases(ctx, name, nil)
}

// Releases implements [Live].
func (n nacos3) Releases(ctx context.Context, k configs.Key, tags []string) ([]*backup.Config, bool, error) {
	told, err := n.withReleases(ctx, nameOf(k), tags)
	return told.releases(err)
}

// withReleases is config, which also looks for releases for some tags that the history may not know.
func (n nacos3) withReleases(ctx context.Context, name configName, tags []string) (told toldConfig, err error) {
	key := name.key()
	main, _, err := n.Config(ctx, key)
	if err != nil || main == nil {
		return told, err
	}
	told.all = []*backup.Config{main}
	query := namesOf3(name.Tenant, name.Group, "dataId", name.DataID)
	var beta struct{ AppName, Content, EncryptedDataKey, GrayRule string }
	err = n.ask(ctx, configsPath3+"/beta", query, &beta)
	if err != nil && !isUnknown(err) {
		return told, err
	}
	if err == nil {
		var rule struct{ Expr string }
		if err := json.Unmarshal([]byte(beta.GrayRule), &rule); err != nil {
			return told, fmt.Errorf("read whom the beta release of configuration %s is for: %w", key, err)
		}
		told.all = append(told.all, &backup.Config{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID, Release: string(configs.Beta),
			BetaIPs: configs.SplitList(rule.Expr), Type: main.Type, AppName: beta.AppName, Content: beta.Content, EncryptedDataKey: beta.EncryptedDataKey})
	}
	history, err := pages[release](ctx, n, historyPath3+"/list", query, historySize)
	if err != nil {
		return told, err
	}
	for i, h := range history {
		if h.PublishType != gray {
			continue
		}
		q := maps.Clone(query)
		q.Set("nid", h.ID)
		if err := n.ask(ctx, historyPath3, q, &history[i]); err != nil && !isUnknown(err) { // it is deleted in time
			return told, err
		}
	}
	if name.Tenant == naming.DefaultNamespace {
		name.Tenant = ""
	}
	return told, n.addTagReleases(ctx, name, &told, append(history, releasesFor(tags)...))
}
