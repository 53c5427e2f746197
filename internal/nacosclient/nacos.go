package nacosclient

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"nactor/internal/auth"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// exportAPI abstracts over the APIs of Nacos 1.x and 2.x ([Client]) and of Nacos 3 ([nacos3]).
type exportAPI interface {
	getJSON(ctx context.Context, path string, query url.Values, v any) error
	namespaces(context.Context) ([]*backup.Object, error)
	Accounts(context.Context) (auth.Tables, error)
	switches(context.Context) (*naming.Switches, error)
	listServices(context.Context) (list []serviceSummary, total int, err error)
	service(context.Context, serviceSummary) (*Service, error)
	yieldConfigs(ctx context.Context, yield func(*backup.Object, error) bool)
	configCount(context.Context) (int, error)
}

// fromNacos reads the data of a Nacos server through its console API.
func fromNacos(ctx context.Context, api exportAPI, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	switch kind {
	case backup.Namespaces:
		return yieldAll(func() ([]*backup.Object, error) { return api.namespaces(ctx) })
	case backup.Users:
		return yieldAll(func() (out []*backup.Object, err error) {
			t, err := api.Accounts(ctx)
			for _, u := range backup.UsersOf(t) {
				out = append(out, &backup.Object{User: u})
			}
			return out, err
		})
	case backup.Permissions:
		return yieldAll(func() (out []*backup.Object, err error) {
			t, err := api.Accounts(ctx)
			for _, p := range t.Permissions {
				out = append(out, &backup.Object{Permission: &p})
			}
			return out, err
		})
	case backup.Switches:
		return yieldAll(func() (out []*backup.Object, err error) {
			switches, err := api.switches(ctx)
			for _, s := range backup.SwitchesOf(switches) {
				out = append(out, &backup.Object{Switch: s})
			}
			return out, err
		})
	case backup.Configs:
		return func(yield func(*backup.Object, error) bool) { api.yieldConfigs(ctx, yield) }
	case backup.Services:
		return func(yield func(*backup.Object, error) bool) {
			list, total, err := api.listServices(ctx)
			if err == nil && len(list) < total { // a concurrent deletion causes this too; a retry succeeds
				err = fmt.Errorf("the server lists only %d of the %d services that it reports; try again", len(list), total)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			for s, err := range readServices(ctx, list, api.service) {
				if err != nil {
					yield(nil, err)
					return
				}
				if !yield(&backup.Object{Service: s.Content()}, nil) {
					return
				}
			}
		}
	}
	return func(func(*backup.Object, error) bool) {}
}

func (c *Client) switches(ctx context.Context) (*naming.Switches, error) {
	s := naming.DefaultSwitches()
	return s, c.getJSON(ctx, "/v1/ns/operator/switches", nil, s)
}

// yieldAll yields the objects that read returns.
func yieldAll(read func() ([]*backup.Object, error)) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		list, err := read()
		if err != nil {
			yield(nil, err)
			return
		}
		for _, o := range list {
			if !yield(o, nil) {
				return
			}
		}
	}
}

// readAllPages returns all items of a paged list. Nacos does not sort its lists, so pages may skip
// or repeat items if the list changes meanwhile. The list is therefore read again until the number
// of items reaches the reported total.
func readAllPages[T comparable](ctx context.Context, api exportAPI, path string, query url.Values, size int) ([]T, error) {
	q := maps.Clone(query)
	if q == nil {
		q = url.Values{}
	}
	q.Set("pageSize", strconv.Itoa(size))
	var out []T
	seen := map[T]struct{}{}
	for before := -1; ; {
		total := 0
		for pageNo := 1; ; pageNo++ {
			var page struct {
				TotalCount int
				PageItems  []T
			}
			q.Set("pageNo", strconv.Itoa(pageNo))
			if err := api.getJSON(ctx, path, q, &page); err != nil {
				return nil, err
			}
			for _, item := range page.PageItems {
				if _, dup := seen[item]; !dup {
					seen[item] = struct{}{}
					out = append(out, item)
				}
			}
			total = max(total, page.TotalCount)
			if len(page.PageItems) == 0 || pageNo*size >= page.TotalCount {
				break
			}
		}
		if len(out) >= total {
			return out, nil
		}
		if len(out) == before {
			return nil, fmt.Errorf("the server lists only %d of the %d items that it reports for %s", len(out), total, path)
		}
		before = len(out)
	}
}

const configsPath = "/v1/cs/configs"

// publicType is the type of the built-in public namespace.
const publicType = 0

func (c *Client) namespaces(ctx context.Context) (out []*backup.Object, err error) {
	const path = "/v1/console/namespaces"
	var list struct {
		Data []struct {
			Namespace string
			Type      int
		}
	}
	if err := c.getJSON(ctx, path, nil, &list); err != nil {
		return nil, err
	}
	for _, ns := range list.Data {
		if ns.Type == publicType {
			continue
		}
		var detail struct{ NamespaceShowName, NamespaceDesc string }
		if err := c.getJSON(ctx, path, url.Values{"show": {"all"}, "namespaceId": {ns.Namespace}}, &detail); err != nil {
			return nil, err
		}
		out = append(out, &backup.Object{Namespace: &backup.Namespace{ID: ns.Namespace, Name: detail.NamespaceShowName, Description: detail.NamespaceDesc}})
	}
	return out, nil
}

// Accounts returns the users, roles and permissions of a Nacos server.
func (c *Client) Accounts(ctx context.Context) (t auth.Tables, err error) {
	exact := url.Values{"search": {"accurate"}} // required since Nacos 2.1.2, ignored before
	if t.Users, err = readAllPages[auth.User](ctx, c, "/v1/auth/users", exact, pageSize); err != nil {
		return t, err
	}
	if t.Roles, err = readAllPages[auth.Role](ctx, c, "/v1/auth/roles", exact, pageSize); err != nil {
		return t, err
	}
	t.Permissions, err = readAllPages[auth.Permission](ctx, c, "/v1/auth/permissions", exact, pageSize)
	return t, err
}

// yieldConfigs yields the configs of all namespaces with their gray releases. It reads the server's
// tables if they are accessible, which is fast and complete; otherwise it reads the configs one by
// one.
func (c *Client) yieldConfigs(ctx context.Context, yield func(*backup.Object, error) bool) {
	tenants, err := c.tenants(ctx)
	if err != nil {
		yield(nil, err)
		return
	}
	known := tenantIndex{}
	reason, unavailable := c.tablesUnavailable(ctx)
	if !unavailable {
		c.yieldFromTables(ctx, tenants, known, yield)
		return
	}
	if c.hasGrayHistory(ctx) {
		if yieldEachConfig(ctx, tenants, known, c.listConfigs, c.configWithTags, yield) {
			yield(nil, &backup.OmittedError{What: expiredTagsNote})
		}
		return
	}
	if !yieldEachConfig(ctx, tenants, known, c.listConfigs, c.config, yield) {
		return
	}
	yield(nil, &backup.OmittedError{What: "tag gray releases, if any: Nacos lists them only with embedded storage (" + reason + ")"})
}

// yieldEachConfig yields the configs of the given namespaces, reading each one separately. It
// returns false if the iteration must stop.
func yieldEachConfig(ctx context.Context, tenants []string, known tenantIndex, list func(context.Context, string) ([]configName, error),
	read func(context.Context, configName) (configExport, error), yield func(*backup.Object, error) bool) bool {
	for _, tenant := range tenants {
		names, err := list(ctx, tenant)
		if err != nil {
			yield(nil, fmt.Errorf("list the configs of namespace %q: %w", tenant, err))
			return false
		}
		var accepted []configName
		for _, n := range names {
			if err := known.add(n); err == nil {
				accepted = append(accepted, n)
			} else if !yield(nil, err) {
				return false
			}
		}
		for export, err := range inOrder(ctx, readConcurrency, slices.Values(accepted), read) {
			if err != nil {
				yield(nil, err)
				return false
			}
			for _, config := range export.variants {
				if !yield(&backup.Object{Config: config}, nil) {
					return false
				}
			}
			for _, what := range export.skipped {
				if !yield(nil, &backup.OmittedError{What: what}) {
					return false
				}
			}
		}
	}
	return true
}

// configExport is a config with its gray releases. It is empty if the config has been deleted.
type configExport struct {
	variants []*backup.Config // the main config first
	skipped  []string         // the parts that could not be read
}

// tenantIndex maps each config to its namespace as Nacos spells it. Nacos distinguishes "" from
// "public"; Nactor does not.
type tenantIndex map[configs.Key]string

// add records a config. It returns an error if a config with the same group and data ID exists
// under the other spelling of the namespace.
func (t tenantIndex) add(n configName) error {
	if other, dup := t[n.key()]; dup && other != n.Tenant {
		return &backup.OmittedError{What: fmt.Sprintf("config %s of the namespace named %q: Nactor merges that namespace with the default one, which has a config of the same name", n.key(), n.Tenant)}
	}
	t[n.key()] = n.Tenant
	return nil
}

// tenants returns the namespaces that may have configs. That includes those in use without having
// been created, and "public", which Nacos 2.0 clients treat as distinct from "".
func (c *Client) tenants(ctx context.Context) ([]string, error) {
	created, err := c.namespaces(ctx)
	if err != nil {
		return nil, err
	}
	out := []string{"", naming.DefaultNamespace}
	for _, o := range created {
		out = append(out, o.Namespace.ID)
	}
	names, err := c.serviceNames(ctx)
	if err != nil {
		return nil, err
	}
	for ns := range names {
		if !slices.Contains(out, ns) {
			out = append(out, ns)
		}
	}
	slices.Sort(out)
	return out, nil
}

// configName identifies a config in Nacos's API.
type configName struct{ Tenant, Group, DataID string }

func (n configName) key() configs.Key { return configs.NewKey(n.Tenant, n.Group, n.DataID) }

func (n configName) query(param, value string) url.Values {
	return url.Values{param: {value}, "tenant": {n.Tenant}, "group": {n.Group}, "dataId": {n.DataID}}
}

// listConfigs returns the names of a namespace's configs. The listing includes their content, so it
// uses small pages, and smaller ones if a response is too large.
func (c *Client) listConfigs(ctx context.Context, tenant string) ([]configName, error) {
	const defaultSize, minSize = 100, 20
	query := configName{Tenant: tenant}.query("search", "accurate")
	list, err := readAllPages[configName](ctx, c, "/v1/cs/configs", query, defaultSize)
	if errors.Is(err, errTooLarge) {
		list, err = readAllPages[configName](ctx, c, "/v1/cs/configs", query, minSize)
	}
	slices.SortFunc(list, func(a, b configName) int { return a.key().Compare(b.key()) })
	return slices.Compact(list), err
}

// config returns a config and its beta release.
func (c *Client) config(ctx context.Context, name configName) (export configExport, err error) {
	var main struct {
		backup.Config
		ConfigTags string
	}
	body, err := c.Get(ctx, configsPath, name.query("show", "all"))
	if err != nil || len(body) == 0 {
		return export, err
	}
	if err := c.decode(configsPath, body, &main); err != nil {
		return export, err
	}
	key := name.key()
	main.Namespace, main.Group, main.DataID, main.Tags = key.Namespace, key.Group, key.DataID, configs.SplitList(main.ConfigTags)
	export.variants = []*backup.Config{&main.Config}
	var beta struct {
		Data *struct{ Content, AppName, BetaIPs, EncryptedDataKey string }
	}
	if err := c.getJSON(ctx, configsPath, name.query("beta", "true"), &beta); err != nil {
		return export, err
	}
	if b := beta.Data; b != nil {
		export.variants = append(export.variants, &backup.Config{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID, GrayRelease: string(configs.Beta),
			BetaIPs: configs.SplitList(b.BetaIPs), Type: main.Type, AppName: b.AppName, Content: b.Content, EncryptedDataKey: b.EncryptedDataKey})
	}
	return export, nil
}

// configWithTags is like config, but includes the tag releases.
func (c *Client) configWithTags(ctx context.Context, name configName) (configExport, error) {
	export, err := c.config(ctx, name)
	if err != nil || len(export.variants) == 0 {
		return export, err
	}
	history, err := readAllPages[historyEntry](ctx, c, "/v1/cs/history", name.query("search", "accurate"), historyPageSize)
	if err != nil {
		return export, err
	}
	return export, c.addTagReleases(ctx, name, &export, history)
}
