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

// Live3 returns the [Live] of a Nacos 3. It takes an administrator unless the server lets everybody be one.
func (c *Client) Live3() Live { return nacos3{c} }

// Keys implements [Live], for namespaces that somebody has created: to find others takes a request for each client of the server.
func (n nacos3) Keys(ctx context.Context) ([]naming.Key, error) {
	namespaces, err := n.tenants(ctx)
	if err != nil {
		return nil, err
	}
	list, err := n.listNamespaces(ctx, namespaces)
	return keysOf(list), err
}

// Sums implements [Live].
func (n nacos3) Sums(ctx context.Context, used map[string]bool) (sums map[configs.Key]string, created []naming.Namespace, err error) {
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
		all, err := n.listTexts(ctx, tenant)
		if err != nil {
			return nil, nil, fmt.Errorf("list the configurations of namespace %q: %w", tenant, err)
		}
		for _, t := range all {
			sums[configs.NewKey(tenant, t.GroupName, t.DataID)] = t.MD5
		}
	}
	return sums, created, nil
}

// Config implements [Live].
func (n nacos3) Config(ctx context.Context, k configs.Key) (*backup.Config, int64, error) {
	var told struct {
		backup.Config
		ConfigTags string
		ModifyTime int64
	}
	if err := n.ask(ctx, configsPath3, namesOf3(k.Namespace, k.Group, "dataId", k.DataID), &told); err != nil {
		if isUnknown(err) {
			err = nil
		}
		return nil, 0, err
	}
	told.Namespace, told.Group, told.DataID, told.Tags = k.Namespace, k.Group, k.DataID, configs.SplitList(told.ConfigTags)
	return &told.Config, told.ModifyTime, nil
}

// PutConfig implements [Live].
func (n nacos3) PutConfig(ctx context.Context, x *backup.Config, sum string) error {
	n = nacos3{n.toPut(x, sum)}
	form := formOf(x)
	maps.Copy(form, namesOf3(x.Namespace, x.Group, "dataId", x.DataID))
	form.Set("configTags", strings.Join(x.Tags, ","))
	return n.change(ctx, http.MethodPost, configsPath3, form)
}

// RemoveConfig implements [Live].
func (n nacos3) RemoveConfig(ctx context.Context, name configs.Name) error {
	path, query := configsPath3, namesOf3(name.Namespace, name.Group, "dataId", name.DataID)
	if name.Variant == configs.Beta {
		path += "/beta"
	}
	if tag := name.Variant.Tag(); tag != "" {
		query.Set("tag", tagged+tag) // here it wants its own name of the release
	}
	return n.change(ctx, http.MethodDelete, path, query)
}

// RemovedConfig implements [Live].
func (n nacos3) RemovedConfig(ctx context.Context, k configs.Key) (bool, error) {
	query := namesOf3(k.Namespace, k.Group, "dataId", k.DataID)
	query.Set("pageNo", "1")
	query.Set("pageSize", "1")
	var last changes
	err := n.ask(ctx, historyPath3+"/list", query, &last)
	return last.removed(), err
}

// CreateNamespace implements [Live].
func (n nacos3) CreateNamespace(ctx context.Context, ns naming.Namespace) error {
	return n.change(ctx, http.MethodPost, namespacePath3, url.Values{"namespaceId": {ns.ID}, "namespaceName": {ns.Name}, "namespaceDesc": {ns.Description}})
}

// change has the server change something, which it answers with true.
func (n nacos3) change(ctx context.Context, method, path string, values url.Values) error {
	send := n.Form
	if method == http.MethodDelete { // whose body nobody reads
		send = n.Send
	}
	body, err := send(ctx, method, path, values)
	if err != nil {
		return err
	}
	var done bool
	if err := n.open(path, body, &done); err != nil {
		return err
	}
	if !done {
		return fmt.Errorf("the server at %s does not take it, and does not say why", n.name)
	}
	return nil
}
