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

// Live is what serves who keeps a server the same as another one. A [Client] is that of Nactor, and of Nacos from 1.4 to 2.5.
type Live interface {
	Keys(context.Context) ([]naming.Key, error)
	Sums(ctx context.Context, used map[string]bool) (sums map[configs.Key]string, created []naming.Namespace, err error)
	Config(context.Context, configs.Key) (config *backup.Config, modified int64, err error)
	PutConfig(ctx context.Context, x *backup.Config, sum string) error
	RemoveConfig(context.Context, configs.Name) error
	RemovedConfig(context.Context, configs.Key) (bool, error)
	Releases(ctx context.Context, k configs.Key, tags []string) (list []*backup.Config, whole bool, err error)
	CreateNamespace(context.Context, naming.Namespace) error

	Persistent(ctx context.Context, key naming.Key, cluster string) ([]*naming.Instance, error)
	Recorded(context.Context, naming.Addr) (int64, error)
}

// Sums returns the checksums of the configurations in the namespaces that somebody has created, which it returns too, and in used ones:
// clients may use any, and no server lists those. It takes a request for each hundred configurations and each namespace.
func (c *Client) Sums(ctx context.Context, used map[string]bool) (sums map[configs.Key]string, created []naming.Namespace, err error) {
	var list struct {
		Data []struct {
			Namespace, NamespaceShowName string
			Type                         int
		}
	}
	if err := c.ask(ctx, "/v1/console/namespaces", nil, &list); err != nil {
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
	type text struct {
		Tenant, Group, DataID string
		Content               checksum
	}
	sums = map[configs.Key]string{}
	for tenant := range tenants {
		all, err := pages[text](ctx, c, configsPath, configName{Tenant: tenant}.query("search", "accurate"), 100)
		if err != nil {
			return nil, nil, fmt.Errorf("list the configurations of namespace %q: %w", tenant, err)
		}
		for _, t := range all {
			sums[configs.NewKey(t.Tenant, t.Group, t.DataID)] = string(t.Content)
		}
	}
	return sums, created, nil
}

// checksum is that of a text which is not kept: all texts of a server may need more memory than this one has.
type checksum string

func (c *checksum) UnmarshalJSON(b []byte) error {
	var text string
	err := json.Unmarshal(b, &text)
	*c = checksum(configs.MD5(text))
	return err
}

func nameOf(k configs.Key) configName { return configName{k.Namespace, k.Group, k.DataID} }

// Config returns a configuration without its releases, and when it was changed, in Unix ms; nil: there is none.
func (c *Client) Config(ctx context.Context, k configs.Key) (*backup.Config, int64, error) {
	var told struct {
		backup.Config
		ConfigTags string
		ModifyTime int64
	}
	body, err := c.Get(ctx, configsPath, nameOf(k).query("show", "all"))
	if err != nil || len(body) == 0 || string(body) == "null" {
		return nil, 0, err
	}
	if err := c.understand(configsPath, body, &told); err != nil {
		return nil, 0, err
	}
	told.Namespace, told.Group, told.DataID, told.Tags = k.Namespace, k.Group, k.DataID, configs.SplitList(told.ConfigTags)
	return &told.Config, told.ModifyTime, nil
}

// PutConfig publishes a configuration, if the present one has a checksum; "": there is none, or it is a release. Nacos before 2.3 does not look
// at that.
func (c *Client) PutConfig(ctx context.Context, x *backup.Config, sum string) error {
	c = c.toPut(x, sum)
	form := formOf(x)
	form.Set("tenant", x.Namespace)
	form.Set("group", x.Group)
	form.Set("config_tags", strings.Join(x.Tags, ","))
	_, err := c.Form(ctx, http.MethodPost, configsPath, form)
	return err
}

// toPut returns a client whose requests have the headers of a publication.
func (c *Client) toPut(x *backup.Config, sum string) *Client {
	if sum != "" {
		c = c.With("casMd5", sum)
	}
	if len(x.BetaIPs) > 0 {
		c = c.With("betaIps", strings.Join(x.BetaIPs, ","))
	}
	return c
}

// formOf returns what all versions call the same.
func formOf(x *backup.Config) url.Values {
	form := url.Values{
		"dataId": {x.DataID}, "content": {x.Content}, "type": {x.Type}, "desc": {x.Desc},
		"appName": {x.AppName}, "use": {x.Use}, "effect": {x.Effect}, "schema": {x.Schema}, "encryptedDataKey": {x.EncryptedDataKey},
	}
	if tag := x.Name().Variant.Tag(); tag != "" {
		form.Set("tag", tag)
	}
	return form
}

// RemoveConfig removes a configuration, or a release of it.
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
	if _, refused := errors.AsType[*Refusal](err); refused {
		query.Set("tag", tagged+tag) // as Nacos from 2.5 on wants it here, and only here
		err = remove()
	}
	return err
}

// RemovedConfig reports whether somebody has removed a configuration, as the history tells.
func (c *Client) RemovedConfig(ctx context.Context, k configs.Key) (bool, error) {
	query := nameOf(k).query("search", "accurate")
	query.Set("pageNo", "1")
	query.Set("pageSize", "1")
	var last changes
	err := c.ask(ctx, "/v1/cs/history", query, &last)
	return last.removed(), err
}

// changes is a page of a history, the newest change first.
type changes struct{ PageItems []struct{ OpType string } }

func (c changes) removed() bool {
	return len(c.PageItems) > 0 && configs.Op(strings.TrimSpace(c.PageItems[0].OpType)) == configs.Deleted
}

// CreateNamespace creates a namespace.
func (c *Client) CreateNamespace(ctx context.Context, ns naming.Namespace) error {
	body, err := c.Form(ctx, http.MethodPost, "/v1/console/namespaces", url.Values{"customNamespaceId": {ns.ID}, "namespaceName": {ns.Name}, "namespaceDesc": {ns.Description}})
	if err == nil && strings.TrimSpace(string(body)) == "false" {
		err = fmt.Errorf("the server at %s does not take it, and does not say why", c.name)
	}
	return err
}
