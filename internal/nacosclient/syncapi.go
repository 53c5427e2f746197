package nacosclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// SyncAPI is the API needed to keep a server in sync with another. [Client] implements it for
// Nactor and for Nacos 1.4 to 2.5; [Client.SyncAPI3] returns it for Nacos 3.
type SyncAPI interface {
	Keys(context.Context) ([]naming.Key, error)
	Checksums(ctx context.Context, used map[string]bool) (sums map[configs.Key]string, created []naming.Namespace, err error)
	Config(context.Context, configs.Key) (config *backup.Config, modified int64, err error)
	PutConfig(ctx context.Context, config *backup.Config, sum string) error
	RemoveConfig(context.Context, configs.Name) error
	WasDeleted(context.Context, configs.Key) (bool, error)
	GrayReleases(ctx context.Context, k configs.Key, tags []string) (list []*backup.Config, complete bool, err error)
	CreateNamespace(context.Context, naming.Namespace) error

	PersistentInstances(ctx context.Context, key naming.Key, cluster string) ([]*naming.Instance, error)
	LastModified(context.Context, naming.Addr) (int64, error)
}

// Checksums returns the checksums of all configs, and the namespaces that have been created on the
// server. It also covers the namespaces in used, because clients may use a namespace without
// creating it, and no server lists those. It sends one request per hundred configs in each
// namespace.
func (c *Client) Checksums(ctx context.Context, used map[string]bool) (sums map[configs.Key]string, created []naming.Namespace, err error) {
	var list struct {
		Data []struct {
			Namespace, NamespaceShowName string
			Type                         int
		}
	}
	if err := c.getJSON(ctx, "/v1/console/namespaces", nil, &list); err != nil {
		return nil, nil, err
	}
	tenants := map[string]bool{"": true}
	maps.Copy(tenants, used)
	for _, ns := range list.Data {
		if ns.Type != publicType {
			created = append(created, naming.Namespace{ID: ns.Namespace, Name: ns.NamespaceShowName})
			tenants[ns.Namespace] = true
		}
	}
	type item struct {
		Tenant, Group, DataID string
		Content               checksum
	}
	sums = map[configs.Key]string{}
	for tenant := range tenants {
		all, err := readAllPages[item](ctx, c, configsPath, configName{Tenant: tenant}.query("search", "accurate"), 100)
		if err != nil {
			return nil, nil, fmt.Errorf("list the configs of namespace %q: %w", tenant, err)
		}
		for _, t := range all {
			sums[configs.NewKey(t.Tenant, t.Group, t.DataID)] = string(t.Content)
		}
	}
	return sums, created, nil
}

// checksum decodes a config's content as its MD5. The content is dropped, because all of a server's
// configs may not fit in memory.
type checksum string

func (c *checksum) UnmarshalJSON(b []byte) error {
	var content string
	err := json.Unmarshal(b, &content)
	*c = checksum(configs.MD5(content))
	return err
}

func nameOf(k configs.Key) configName { return configName{k.Namespace, k.Group, k.DataID} }

// Config returns a config without its gray releases, and its modification time in Unix
// milliseconds. It returns nil if the config does not exist.
func (c *Client) Config(ctx context.Context, k configs.Key) (*backup.Config, int64, error) {
	var resp struct {
		backup.Config
		ConfigTags string
		ModifyTime int64
	}
	body, err := c.Get(ctx, configsPath, nameOf(k).query("show", "all"))
	if err != nil || len(body) == 0 || string(body) == "null" {
		return nil, 0, err
	}
	if err := c.decode(configsPath, body, &resp); err != nil {
		return nil, 0, err
	}
	resp.Namespace, resp.Group, resp.DataID, resp.Tags = k.Namespace, k.Group, k.DataID, configs.SplitList(resp.ConfigTags)
	return &resp.Config, resp.ModifyTime, nil
}

// PutConfig publishes a config if its current checksum is sum (compare-and-swap). Nacos before 2.3
// ignores the condition. sum is "" for a new config or a gray release.
func (c *Client) PutConfig(ctx context.Context, config *backup.Config, sum string) error {
	c = c.withPublishHeaders(config, sum)
	form := publishForm(config)
	form.Set("tenant", config.Namespace)
	form.Set("group", config.Group)
	form.Set("config_tags", strings.Join(config.Tags, ","))
	_, err := c.Form(ctx, http.MethodPost, configsPath, form)
	return err
}

// withPublishHeaders returns a client that sends the headers of a publish request.
func (c *Client) withPublishHeaders(config *backup.Config, sum string) *Client {
	if sum != "" {
		c = c.WithHeader("casMd5", sum)
	}
	if len(config.BetaIPs) > 0 {
		c = c.WithHeader("betaIps", strings.Join(config.BetaIPs, ","))
	}
	return c
}

// publishForm returns the publish parameters whose names are the same in all Nacos versions.
func publishForm(config *backup.Config) url.Values {
	form := url.Values{
		"dataId": {config.DataID}, "content": {config.Content}, "type": {config.Type}, "desc": {config.Desc},
		"appName": {config.AppName}, "use": {config.Use}, "effect": {config.Effect}, "schema": {config.Schema}, "encryptedDataKey": {config.EncryptedDataKey},
	}
	if tag := config.Name().Variant.Tag(); tag != "" {
		form.Set("tag", tag)
	}
	return form
}

// RemoveConfig deletes a config or one of its gray releases.
func (c *Client) RemoveConfig(ctx context.Context, name configs.Name) error {
	query := url.Values{"tenant": {name.Namespace}, "group": {name.Group}, "dataId": {name.DataID}}
	remove := func() error {
		_, err := c.Send(ctx, http.MethodDelete, configsPath, query)
		return err
	}
	if name.Variant == configs.Beta {
		query.Set("beta", "true")
	}
	tag := name.Variant.Tag()
	if tag == "" {
		return remove()
	}
	query.Set("tag", tag)
	err := remove()
	if _, rejected := errors.AsType[*StatusError](err); rejected {
		query.Set("tag", tagPrefix+tag) // since 2.5, this endpoint alone expects the gray name
		err = remove()
	}
	return err
}

// WasDeleted reports whether the latest history entry of a config is a deletion.
func (c *Client) WasDeleted(ctx context.Context, k configs.Key) (bool, error) {
	query := nameOf(k).query("search", "accurate")
	query.Set("pageNo", "1")
	query.Set("pageSize", "1")
	var last historyPage
	err := c.getJSON(ctx, "/v1/cs/history", query, &last)
	return last.removed(), err
}

// historyPage is a page of a config's history, newest first.
type historyPage struct{ PageItems []struct{ OpType string } }

func (c historyPage) removed() bool {
	return len(c.PageItems) > 0 && configs.Op(strings.TrimSpace(c.PageItems[0].OpType)) == configs.Deleted
}

// CreateNamespace creates a namespace.
func (c *Client) CreateNamespace(ctx context.Context, ns naming.Namespace) error {
	body, err := c.Form(ctx, http.MethodPost, "/v1/console/namespaces", url.Values{"customNamespaceId": {ns.ID}, "namespaceName": {ns.Name}, "namespaceDesc": {ns.Description}})
	if err == nil && strings.TrimSpace(string(body)) == "false" {
		err = fmt.Errorf("the server at %s rejected the write without a reason", c.name)
	}
	return err
}
