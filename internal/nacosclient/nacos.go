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

// generation is how those versions of Nacos are asked that have the same API.
type generation interface {
	ask(ctx context.Context, path string, query url.Values, answer any) error
	namespaces(context.Context) ([]*backup.Object, error)
	Accounts(context.Context) (auth.Tables, error)
	switches(context.Context) (*naming.Switches, error)
	listServices(context.Context) (list []listed, told int, err error)
	service(context.Context, listed) (*Service, error)
	configurations(ctx context.Context, yield func(*backup.Object, error) bool)
	configCount(context.Context) (int, error)
}

// fromNacos reads the contents of a Nacos over the API that its console uses.
func fromNacos(ctx context.Context, from generation, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	switch kind {
	case backup.Namespaces:
		return all(func() ([]*backup.Object, error) { return from.namespaces(ctx) })
	case backup.Users:
		return all(func() (out []*backup.Object, err error) {
			t, err := from.Accounts(ctx)
			for _, u := range backup.UsersOf(t) {
				out = append(out, &backup.Object{User: u})
			}
			return out, err
		})
	case backup.Permissions:
		return all(func() (out []*backup.Object, err error) {
			t, err := from.Accounts(ctx)
			for _, p := range t.Permissions {
				out = append(out, &backup.Object{Permission: &p})
			}
			return out, err
		})
	case backup.Switches:
		return all(func() (out []*backup.Object, err error) {
			switches, err := from.switches(ctx)
			for _, s := range backup.SwitchesOf(switches) {
				out = append(out, &backup.Object{Switch: s})
			}
			return out, err
		})
	case backup.Configurations:
		return func(yield func(*backup.Object, error) bool) { from.configurations(ctx, yield) }
	case backup.Services:
		return func(yield func(*backup.Object, error) bool) {
			list, told, err := from.listServices(ctx)
			if err == nil && len(list) < told { // one that was removed meanwhile is there the next time
				err = fmt.Errorf("the server lists only %d of the %d services that it says it has; try again", len(list), told)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			for s, err := range definitions(ctx, list, from.service) {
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
	return s, c.ask(ctx, "/v1/ns/operator/switches", nil, s)
}

// all yields the objects of a list.
func all(read func() ([]*backup.Object, error)) iter.Seq2[*backup.Object, error] {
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

// pages returns all items of a list. Nacos does not sort its lists: one that changes while it is read may leave some out
// or have them twice. So it is read again until there are as many as the server says.
func pages[T comparable](ctx context.Context, from generation, path string, query url.Values, size int) ([]T, error) {
	q := maps.Clone(query)
	if q == nil {
		q = url.Values{}
	}
	q.Set("pageSize", strconv.Itoa(size))
	var out []T
	seen := map[T]struct{}{}
	for before := -1; ; {
		total := 0
		for no := 1; ; no++ {
			var page struct {
				TotalCount int
				PageItems  []T
			}
			q.Set("pageNo", strconv.Itoa(no))
			if err := from.ask(ctx, path, q, &page); err != nil {
				return nil, err
			}
			for _, item := range page.PageItems {
				if _, twice := seen[item]; !twice {
					seen[item] = struct{}{}
					out = append(out, item)
				}
			}
			total = max(total, page.TotalCount)
			if len(page.PageItems) == 0 || no*size >= page.TotalCount {
				break
			}
		}
		if len(out) >= total {
			return out, nil
		}
		if len(out) == before {
			return nil, fmt.Errorf("the server lists only %d of the %d items that %s has, as it says itself", len(out), total, path)
		}
		before = len(out)
	}
}

const configsPath = "/v1/cs/configs"

// publicType is the type of the namespace that is always there.
const publicType = 0

func (c *Client) namespaces(ctx context.Context) (out []*backup.Object, err error) {
	const path = "/v1/console/namespaces"
	var list struct {
		Data []struct {
			Namespace string
			Type      int
		}
	}
	if err := c.ask(ctx, path, nil, &list); err != nil {
		return nil, err
	}
	for _, ns := range list.Data {
		if ns.Type == publicType {
			continue
		}
		var detail struct{ NamespaceShowName, NamespaceDesc string }
		if err := c.ask(ctx, path, url.Values{"show": {"all"}, "namespaceId": {ns.Namespace}}, &detail); err != nil {
			return nil, err
		}
		out = append(out, &backup.Object{Namespace: &backup.Namespace{ID: ns.Namespace, Name: detail.NamespaceShowName, Description: detail.NamespaceDesc}})
	}
	return out, nil
}

// Accounts returns the users of a Nacos, their roles, and what these permit.
func (c *Client) Accounts(ctx context.Context) (t auth.Tables, err error) {
	exact := url.Values{"search": {"accurate"}} // Nacos from 2.1.2 on wants it, others do not read it
	if t.Users, err = pages[auth.User](ctx, c, "/v1/auth/users", exact, pageSize); err != nil {
		return t, err
	}
	if t.Roles, err = pages[auth.Role](ctx, c, "/v1/auth/roles", exact, pageSize); err != nil {
		return t, err
	}
	t.Permissions, err = pages[auth.Permission](ctx, c, "/v1/auth/permissions", exact, pageSize)
	return t, err
}

// configurations yields the configurations of all namespaces with their releases: from the tables of
// the server where it shows them, which is quick and complete, else one by one.
func (c *Client) configurations(ctx context.Context, yield func(*backup.Object, error) bool) {
	tenants, err := c.tenants(ctx)
	if err != nil {
		yield(nil, err)
		return
	}
	known := tenantOf{}
	why, ok := c.hidesTables(ctx)
	if !ok {
		c.tables(ctx, tenants, known, yield)
		return
	}
	if c.keepsHistoryOfTags(ctx) {
		if oneByOne(ctx, tenants, known, c.listConfigs, c.configWithTags, yield) {
			yield(nil, &backup.Untold{What: oldTags})
		}
		return
	}
	if !oneByOne(ctx, tenants, known, c.listConfigs, c.config, yield) {
		return
	}
	yield(nil, &backup.Untold{What: "releases of configurations for tags, if there are any: a Nacos lists them only if it has a database of its own (" + why + ")"})
}

// oneByOne yields the configurations of some namespaces, which have to be asked for one after the other. It reports whether
// that is to go on.
func oneByOne(ctx context.Context, tenants []string, known tenantOf, list func(context.Context, string) ([]configName, error),
	read func(context.Context, configName) (toldConfig, error), yield func(*backup.Object, error) bool) bool {
	for _, tenant := range tenants {
		names, err := list(ctx, tenant)
		if err != nil {
			yield(nil, fmt.Errorf("list those of namespace %q: %w", tenant, err))
			return false
		}
		var own []configName
		for _, n := range names {
			if err := known.take(n); err == nil {
				own = append(own, n)
			} else if !yield(nil, err) {
				return false
			}
		}
		for told, err := range inOrder(ctx, reading, slices.Values(own), read) {
			if err != nil {
				yield(nil, err)
				return false
			}
			for _, config := range told.all {
				if !yield(&backup.Object{Config: config}, nil) {
					return false
				}
			}
			for _, what := range told.untold {
				if !yield(nil, &backup.Untold{What: what}) {
					return false
				}
			}
		}
	}
	return true
}

// toldConfig is a configuration with its releases; it has nothing if that is gone.
type toldConfig struct {
	all    []*backup.Config // the configuration first
	untold []string         // what the server does not tell of it
}

// tenantOf has the namespace that each configuration is from, as Nacos spells it.
type tenantOf map[configs.Key]string

// take notes a configuration. The error is about one that has another of its name.
func (t tenantOf) take(n configName) error {
	if other, twice := t[n.key()]; twice && other != n.Tenant {
		return &backup.Untold{What: fmt.Sprintf("configuration %s of the namespace that is called %q: the public one, which is the same here, has another of that name", n.key(), n.Tenant)}
	}
	t[n.key()] = n.Tenant
	return nil
}

// tenants returns the names of the namespaces that may have configurations: also those that
// nobody has created, and "public", by which clients of Nacos 2.0 mean another one than "".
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

// configName is how Nacos names a configuration.
type configName struct{ Tenant, Group, DataID string }

func (n configName) key() configs.Key { return configs.NewKey(n.Tenant, n.Group, n.DataID) }

func (n configName) query(form, value string) url.Values {
	return url.Values{form: {value}, "tenant": {n.Tenant}, "group": {n.Group}, "dataId": {n.DataID}}
}

// listConfigs returns the names of the configurations of a namespace. The lists have the texts too,
// so the pages are small, and smaller if they have to be.
func (c *Client) listConfigs(ctx context.Context, tenant string) ([]configName, error) {
	const usual, least = 100, 20
	query := configName{Tenant: tenant}.query("search", "accurate")
	list, err := pages[configName](ctx, c, "/v1/cs/configs", query, usual)
	if errors.Is(err, errTooLarge) {
		list, err = pages[configName](ctx, c, "/v1/cs/configs", query, least)
	}
	slices.SortFunc(list, func(a, b configName) int { return a.key().Compare(b.key()) })
	return slices.Compact(list), err
}

// config returns a configuration and its releases.
func (c *Client) config(ctx context.Context, name configName) (told toldConfig, err error) {
	var main struct {
		backup.Config
		ConfigTags string
	}
	body, err := c.Get(ctx, configsPath, name.query("show", "all"))
	if err != nil || len(body) == 0 {
		return told, err
	}
	if err := c.understand(configsPath, body, &main); err != nil {
		return told, err
	}
	key := name.key()
	main.Namespace, main.Group, main.DataID, main.Tags = key.Namespace, key.Group, key.DataID, configs.SplitList(main.ConfigTags)
	told.all = []*backup.Config{&main.Config}
	var beta struct {
		Data *struct{ Content, AppName, BetaIPs, EncryptedDataKey string }
	}
	if err := c.ask(ctx, configsPath, name.query("beta", "true"), &beta); err != nil {
		return told, err
	}
	if b := beta.Data; b != nil {
		told.all = append(told.all, &backup.Config{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID, Release: string(configs.Beta),
			BetaIPs: configs.SplitList(b.BetaIPs), Type: main.Type, AppName: b.AppName, Content: b.Content, EncryptedDataKey: b.EncryptedDataKey})
	}
	return told, nil
}

// configWithTags does the same, with the releases for tags.
func (c *Client) configWithTags(ctx context.Context, name configName) (toldConfig, error) {
	told, err := c.config(ctx, name)
	if err != nil || len(told.all) == 0 {
		return told, err
	}
	history, err := pages[release](ctx, c, "/v1/cs/history", name.query("search", "accurate"), historySize)
	if err != nil {
		return told, err
	}
	return told, c.addTagReleases(ctx, name, &told, history)
}
