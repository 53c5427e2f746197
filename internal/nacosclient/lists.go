package nacosclient

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// List is a service as the catalog's listing shows it. That lacks the protect threshold, the selector,
// the settings of clusters, and whether an instance is ephemeral.
type List struct {
	Metadata  naming.Metadata
	Instances []*naming.Instance // of both kinds, including offline ones; sorted
	Count     int                // of instances; the only field that is set if the server ignores withInstances
}

// ListOf returns a service, which may be nil, as a listing would show it.
func ListOf(v *naming.View) (l List) {
	if v != nil {
		l.Instances, l.Count = v.Instances, len(v.Instances)
		l.Metadata = cmp.Or(v.Meta, &naming.ServiceMeta{}).Metadata
	}
	return l
}

// Lists are all services of a server.
type Lists map[naming.Key]List

const listsPath, listsPath3 = "/v1/ns/catalog/services", "/v3/admin/ns/service/list"

// listConcurrency is the number of namespaces that are listed in parallel.
const listConcurrency = 4

// Lists returns all services of a Nacos 1.x or 2.x server. It takes one request per namespace.
func (c *Client) Lists(ctx context.Context) (Lists, error) {
	names, err := c.serviceNames(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the namespaces that have services: %w", err)
	}
	return c.listsOf(ctx, listsPath, maps.Keys(names))
}

// NamespaceLists returns the services of one namespace, in one request.
func (s *SyncAPI) NamespaceLists(ctx context.Context, namespace string) (Lists, error) {
	if s.v3 {
		return s.c.namespaceLists(ctx, listsPath3, namespace)
	}
	return s.c.namespaceLists(ctx, listsPath, namespace)
}

func (c *Client) listsOf(ctx context.Context, path string, namespaces iter.Seq[string]) (Lists, error) {
	all := Lists{}
	read := func(ctx context.Context, namespace string) (Lists, error) {
		return c.namespaceLists(ctx, path, namespace)
	}
	for lists, err := range inOrder(ctx, listConcurrency, namespaces, read) {
		if err != nil {
			return nil, err
		}
		maps.Copy(all, lists)
	}
	return all, nil
}

// listedService is a service in the response to a listing.
type listedService struct {
	Name, ServiceName, GroupName string
	IPCount                      int
	Metadata                     map[string]string
	ClusterMap                   map[string]struct {
		Hosts []struct {
			wire.Instance
			Valid bool // stands for Healthy before Nacos 3
		}
	}
}

func (c *Client) namespaceLists(ctx context.Context, path, namespace string) (Lists, error) {
	// One page: versions number these pages differently, and several could skip services.
	query := url.Values{"namespaceId": {namespace}, "withInstances": {"true"}, "pageNo": {"1"}, "pageSize": {strconv.Itoa(math.MaxInt32)}}
	body, err := c.Get(ctx, path, query)
	if err != nil {
		return nil, fmt.Errorf("list the services of namespace %q: %w", namespace, err)
	}
	var page struct {
		Code        int
		ServiceList []listedService
		Data        struct{ PageItems []listedService } // Nacos 3
	}
	target := any(&page.ServiceList)
	if bytes.HasPrefix(body, []byte("{")) {
		target = &page
	}
	if err := c.decode(path, body, target); err != nil {
		return nil, err
	}
	if page.Code != 0 { // an error with status 200 must not pass for an empty namespace
		return nil, &StatusError{Server: c.name, Path: path, Status: page.Code, Code: page.Code, Reason: reason(body)}
	}
	lists := make(Lists, len(page.ServiceList))
	for _, s := range append(page.ServiceList, page.Data.PageItems...) {
		list := List{Metadata: naming.MetadataOf(s.Metadata)}
		for name, cluster := range s.ClusterMap {
			for _, host := range cluster.Hosts {
				host.Cluster = name
				host.Healthy = host.Healthy || host.Valid
				list.Instances = append(list.Instances, host.ToNaming())
			}
		}
		slices.SortFunc(list.Instances, compareListed)
		list.Count = len(list.Instances) + s.IPCount
		lists[naming.Key{Namespace: namespace, Group: s.GroupName, Name: cmp.Or(s.ServiceName, s.Name)}] = list
	}
	return lists, nil
}

// compareListed also orders a persistent and an ephemeral instance at one address, which a listing
// does not tell apart.
func compareListed(a, b *naming.Instance) int {
	if c := cmp.Or(a.Compare(b), cmp.Compare(a.Weight, b.Weight)); c != 0 {
		return c
	}
	return strings.Compare(fmt.Sprint(a.Enabled, a.Metadata), fmt.Sprint(b.Enabled, b.Metadata))
}

// ListsAllInstances reports whether [SyncAPI.Lister] works with a version of Nacos in 2.0 mode. 2.0.0 and
// 2.0.1 respond with an empty body.
func ListsAllInstances(version string) bool {
	v := naming.ParseNacosVersion(version)
	return v.Major != 2 || v.Minor > 0 || v.Patch > 1
}
