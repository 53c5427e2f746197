package nacosclient

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// SyncAPI3 returns the [SyncAPI] for Nacos 3. It requires an administrator unless the server's
// admin API is open to everyone.
func (c *Client) SyncAPI3() SyncAPI { return nacos3{c} }

// Keys implements [SyncAPI]. It covers only explicitly created namespaces: finding the others would
// take one request per client of the server.
func (n nacos3) Keys(ctx context.Context) ([]naming.Key, error) {
	namespaces, err := n.tenants(ctx)
	if err != nil {
		return nil, err
	}
	list, err := n.listNamespaces(ctx, namespaces)
	return keysOf(list), err
}

// Checksums implements [SyncAPI].
func (n nacos3) Checksums(ctx context.Context, used map[string]bool) (sums map[configs.Key]string, created []naming.Namespace, err error) {
	list, err := n.namespaces(ctx)
	if err != nil {
		return nil, nil, err
	}
	tenants := map[string]bool{"": true}
	maps.Copy(tenants, used)
	for _, o := range list {
		created = append(created, naming.Namespace{ID: o.Namespace.ID, Name: o.Namespace.Name})
		tenants[o.Namespace.ID] = true
	}
	sums = map[configs.Key]string{}
	for tenant := range tenants {
		all, err := n.listSummaries(ctx, tenant)
		if err != nil {
			return nil, nil, fmt.Errorf("list the configs of namespace %q: %w", tenant, err)
		}
		for _, t := range all {
			sums[configs.NewKey(tenant, t.GroupName, t.DataID)] = t.MD5
		}
	}
	return sums, created, nil
}

// Config implements [SyncAPI].
func (n nacos3) Config(ctx context.Context, k configs.Key) (*backup.Config, int64, error) {
	var resp struct {
		backup.Config
		ConfigTags string
		ModifyTime int64
	}
	if err := n.getJSON(ctx, configsPath3, keyParams3(k.Namespace, k.Group, "dataId", k.DataID), &resp); err != nil {
		if isNotFound(err) {
			err = nil
		}
		return nil, 0, err
	}
	resp.Namespace, resp.Group, resp.DataID, resp.Tags = k.Namespace, k.Group, k.DataID, configs.SplitList(resp.ConfigTags)
	return &resp.Config, resp.ModifyTime, nil
}

// PutConfig implements [SyncAPI].
func (n nacos3) PutConfig(ctx context.Context, config *backup.Config, sum string) error {
	n = nacos3{n.withPublishHeaders(config, sum)}
	form := publishForm(config)
	maps.Copy(form, keyParams3(config.Namespace, config.Group, "dataId", config.DataID))
	form.Set("configTags", strings.Join(config.Tags, ","))
	return n.write(ctx, http.MethodPost, configsPath3, form)
}

// RemoveConfig implements [SyncAPI].
func (n nacos3) RemoveConfig(ctx context.Context, name configs.Name) error {
	path, query := configsPath3, keyParams3(name.Namespace, name.Group, "dataId", name.DataID)
	if name.Variant == configs.Beta {
		path += "/beta"
	}
	if tag := name.Variant.Tag(); tag != "" {
		query.Set("tag", tagPrefix+tag) // this endpoint expects the gray name
	}
	return n.write(ctx, http.MethodDelete, path, query)
}

// WasDeleted implements [SyncAPI].
func (n nacos3) WasDeleted(ctx context.Context, k configs.Key) (bool, error) {
	query := keyParams3(k.Namespace, k.Group, "dataId", k.DataID)
	query.Set("pageNo", "1")
	query.Set("pageSize", "1")
	var last historyPage
	err := n.getJSON(ctx, historyPath3+"/list", query, &last)
	return last.removed(), err
}

// CreateNamespace implements [SyncAPI].
func (n nacos3) CreateNamespace(ctx context.Context, ns naming.Namespace) error {
	return n.write(ctx, http.MethodPost, namespacePath3, url.Values{"namespaceId": {ns.ID}, "namespaceName": {ns.Name}, "namespaceDesc": {ns.Description}})
}

// write sends a write request, to which the server responds with true on success.
func (n nacos3) write(ctx context.Context, method, path string, values url.Values) error {
	send := n.Form
	if method == http.MethodDelete { // the server ignores the body of a DELETE
		send = n.Send
	}
	body, err := send(ctx, method, path, values)
	if err != nil {
		return err
	}
	var ok bool
	if err := n.unwrap(path, body, &ok); err != nil {
		return err
	}
	if !ok {
		return fmt.Errorf("the server at %s rejected the write without a reason", n.name)
	}
	return nil
}
