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

	"nactor/internal/auth"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// dialect abstracts over the APIs of Nacos 1.x and 2.x ([Client]) and of Nacos 3 ([nacos3]).
type dialect interface {
	Keys(context.Context) ([]naming.Key, error)
	Accounts(context.Context) (auth.Tables, error)
	LastModified(context.Context, naming.Addr) (int64, error)
	Frozen(context.Context) (bool, error)

	getJSON(ctx context.Context, path string, query url.Values, v any) error
	namespaces(context.Context) ([]*backup.Object, error)
	switches(context.Context) (*naming.Switches, error)
	listServices(context.Context) (list []serviceSummary, total int, err error)
	// service and instances return the kinds that the server lists; see [kindResolver].
	service(context.Context, serviceSummary) (*Service, error)
	instances(ctx context.Context, s *Service, cluster string) error
	clients() clientsAPI
	yieldConfigs(ctx context.Context, yield func(*backup.Object, error) bool)
	configCount(context.Context) (int, error)

	listConfigs(ctx context.Context, tenant string) ([]ListedConfig, error)
	// searchTenants returns the namespaces of all configs, or nil if the server does not allow a
	// search across namespaces.
	searchTenants(context.Context) []string
	// mainConfig and betaConfig return nil if the server says that there is none.
	mainConfig(context.Context, configName) (*configResponse, error)
	betaConfig(context.Context, configName) (*configResponse, error)
	history(context.Context, configName) ([]historyEntry, error)
}

// fromNacos reads the data of a Nacos server through its console API.
func fromNacos(ctx context.Context, api dialect, kind backup.Kind) iter.Seq2[*backup.Object, error] {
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
		return func(yield func(*backup.Object, error) bool) { yieldSwitches(ctx, api, yield) }
	case backup.Configs:
		return func(yield func(*backup.Object, error) bool) { api.yieldConfigs(ctx, yield) }
	case backup.Services:
		return func(yield func(*backup.Object, error) bool) { yieldServices(ctx, api, yield) }
	}
	return func(func(*backup.Object, error) bool) {}
}

func yieldServices(ctx context.Context, api dialect, yield func(*backup.Object, error) bool) {
	list, total, err := api.listServices(ctx)
	if err == nil && len(list) < total { // a concurrent deletion causes this too; a retry succeeds
		err = fmt.Errorf("the server lists only %d of the %d services that it reports; try again", len(list), total)
	}
	if err != nil {
		yield(nil, err)
		return
	}
	var kindsErr error
	kinds := newKindResolver(api)
	kinds.readsOnce = true
	for s, err := range readServices(ctx, "reading the services", list, kinds.service) {
		if err != nil {
			yield(nil, err)
			return
		}
		kindsErr = cmp.Or(kindsErr, s.KindsErr)
		if !yield(&backup.Object{Service: s.Content()}, nil) {
			return
		}
	}
	if kindsErr != nil {
		const note = "persistent instances that Nacos lists as ephemeral, if any: only an administrator can find them, while its clients API works (%v)"
		yield(nil, &backup.OmittedError{What: fmt.Sprintf(note, kindsErr), Unlikely: true})
	}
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
func readAllPages[T comparable](ctx context.Context, api dialect, path string, query url.Values, size int) ([]T, error) {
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

const (
	configsPath    = "/v1/cs/configs"
	namespacesPath = "/v1/console/namespaces"
)

// publicType is the type of the built-in public namespace.
const publicType = 0

func (c *Client) namespaces(ctx context.Context) (out []*backup.Object, err error) {
	const path = namespacesPath
	var list struct {
		Data []struct {
			Namespace string
			Type      int
		}
	}
	if err := c.getJSON(ctx, path, nil, &list); err != nil {
		return nil, err
	}
	if len(list.Data) == 0 { // an error with status 200
		return nil, fmt.Errorf("the server at %s does not even list the public namespace", c.name)
	}
	for _, ns := range list.Data {
		if ns.Type == publicType {
			continue
		}
		var detail struct{ NamespaceShowName, NamespaceDesc string }
		if err := c.getJSON(ctx, path, url.Values{"show": {"all"}, "namespaceId": {ns.Namespace}}, &detail); err != nil {
			return nil, err
		}
		out = append(out, &backup.Object{
			Namespace: &backup.Namespace{ID: ns.Namespace, Name: detail.NamespaceShowName, Description: detail.NamespaceDesc},
		})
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
	reason, unavailable := c.tablesUnavailable(ctx)
	if !unavailable {
		c.yieldFromTables(ctx, yield)
		return
	}
	tenants, err := c.tenants(ctx)
	if err != nil {
		yield(nil, err)
		return
	}
	state, _ := c.State(ctx) // an unknown version only limits what is found
	version := naming.ParseNacosVersion(state.Version)
	note := expiredTagsNote
	if !hasGrayHistory(version) {
		note = "tag gray releases, if any: Nacos lists them only with embedded storage (" + reason + ")"
	}
	if (configReader{Client: c, api: c, version: version}).yieldAll(ctx, tenants, yield) {
		yield(nil, &backup.OmittedError{What: note})
	}
}

// yieldAll yields the configs of the given namespaces and of those that a search reveals, reading
// each one separately. It returns false if the iteration must stop.
func (r configReader) yieldAll(ctx context.Context, tenants []string, yield func(*backup.Object, error) bool) bool {
	found := r.api.searchTenants(ctx)
	known := tenantIndex{}
	for _, tenant := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(tenants, found)))) {
		list, err := r.api.listConfigs(ctx, tenant)
		if err != nil {
			yield(nil, fmt.Errorf("list the configs of namespace %q: %w", tenant, err))
			return false
		}
		var accepted []configName
		for _, listed := range list {
			n := nameOf(listed.Key)
			if err := known.add(n); err == nil {
				accepted = append(accepted, n)
			} else if !yield(nil, err) {
				return false
			}
		}
		read := func(ctx context.Context, n configName) (*ConfigState, error) { return r.read(ctx, n, nil) }
		for state, err := range inOrder(ctx, readConcurrency, slices.Values(accepted), read) {
			if err != nil {
				yield(nil, err)
				return false
			}
			if !state.yield(yield) {
				return false
			}
		}
	}
	return found != nil || yield(nil, &backup.OmittedError{What: hiddenNamespacesNote})
}

const hiddenNamespacesNote = "configs in namespaces that were never created and have no services, if any: " +
	"create such a namespace on the source server first"

// tenantIndex maps each config to its namespace as Nacos spells it. Nacos distinguishes "" from
// "public"; Nactor does not.
type tenantIndex map[configs.Key]string

// add records a config. It returns an error if a config with the same group and data ID exists
// under the other spelling of the namespace.
func (t tenantIndex) add(n configName) error {
	if other, dup := t[n.key()]; dup && other != n.Tenant {
		return &backup.OmittedError{
			What: fmt.Sprintf("config %s of the namespace named %q: "+
				"Nactor merges that namespace with the default one, which has a config of the same name", n.key(), n.Tenant),
		}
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
	return out, nil
}

// configName identifies a config in Nacos's API.
type configName struct{ Tenant, Group, DataID string }

func (n configName) key() configs.Key { return configs.NewKey(n.Tenant, n.Group, n.DataID) }

func (n configName) query(param, value string) url.Values {
	return url.Values{param: {value}, "tenant": {n.Tenant}, "group": {n.Group}, "dataId": {n.DataID}}
}

func nameOf(k configs.Key) configName { return configName{k.Namespace, k.Group, k.DataID} }

// ListedConfig is a config in a listing. Its namespace is spelled as the server spells it.
type ListedConfig struct {
	configs.Key
	// MD5 may be that of the plaintext if the config is encrypted.
	MD5, Type, AppName string
}

// listConfigs returns the configs of a namespace, sorted. The listing includes their content, so it
// uses small pages, and smaller ones if a response is too large.
func (c *Client) listConfigs(ctx context.Context, tenant string) (out []ListedConfig, err error) {
	type item struct {
		configName
		Content       checksum
		Type, AppName string
	}
	list, err := readConfigPages[item](ctx, c, configName{Tenant: tenant}.query("search", "accurate"))
	for _, x := range list {
		out = append(out, ListedConfig{
			configs.Key{Namespace: x.Tenant, Group: x.Group, DataID: x.DataID},
			string(x.Content),
			x.Type,
			x.AppName,
		})
	}
	return sortListed(out), err
}

func readConfigPages[T comparable](ctx context.Context, c *Client, query url.Values) ([]T, error) {
	const defaultSize, minSize = 100, 20
	list, err := readAllPages[T](ctx, c, configsPath, query, defaultSize)
	if errors.Is(err, errTooLarge) {
		list, err = readAllPages[T](ctx, c, configsPath, query, minSize)
	}
	return list, err
}

// sortListed sorts a listing. A config that changed while the pages were read is kept only once.
func sortListed(list []ListedConfig) []ListedConfig {
	slices.SortFunc(list, func(a, b ListedConfig) int { return a.Key.Compare(b.Key) })
	return slices.CompactFunc(list, func(a, b ListedConfig) bool { return a.Key == b.Key })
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

func (c *Client) searchTenants(ctx context.Context) (tenants []string) {
	list, _ := readConfigPages[configName](ctx, c, configName{Tenant: "*"}.query("search", "blur"))
	for _, n := range list {
		tenants = append(tenants, n.Tenant)
	}
	slices.Sort(tenants)
	return slices.Compact(tenants)
}

func (c *Client) mainConfig(ctx context.Context, name configName) (resp *configResponse, err error) {
	body, err := c.Get(ctx, configsPath, name.query("show", "all"))
	if err != nil || len(body) == 0 {
		return nil, err
	}
	err = c.decode(configsPath, body, &resp)
	return resp, err
}

func (c *Client) betaConfig(ctx context.Context, name configName) (*configResponse, error) {
	var resp struct {
		Code    int
		Message string
		Data    *configResponse
	}
	err := c.getJSON(ctx, configsPath, name.query("beta", "true"), &resp)
	if err == nil && resp.Code != http.StatusOK { // a failure has no data either
		err = &StatusError{Server: c.name, Path: configsPath, Status: resp.Code, Reason: resp.Message}
	}
	return resp.Data, err
}

func (c *Client) history(ctx context.Context, name configName) ([]historyEntry, error) {
	return readAllPages[historyEntry](ctx, c, "/v1/cs/history", name.query("search", "accurate"), historyPageSize)
}
