package nacosclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"nactor/internal/backup"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/progress"
)

// Service is the persistent definition of a service on a server.
type Service struct {
	Key       naming.Key
	Meta      naming.ServiceMeta // includes only clusters that differ from Nacos's defaults
	Instances []*naming.Instance // persistent only, sorted by cluster, IP and port
	Ephemeral int                // number of ephemeral instances
	// KindsErr is why it is not known whether the ephemeral instances really are; see [kindResolver].
	KindsErr error
	// Unverified has the ephemeral instances if a Nacos before 2.2 lists no others. They may all be persistent.
	Unverified []*naming.Instance
	Frozen     bool // so a later read will not tell either

	ephemeral []*naming.Instance // as far as they were read
}

// allEphemeral reports whether the service has instances, and only ephemeral ones.
func (s *Service) allEphemeral() bool { return len(s.Instances) == 0 && len(s.ephemeral) > 0 }

// List returns the service with its instances of both kinds.
func (s *Service) List() List {
	all := slices.Concat(s.Instances, s.ephemeral)
	slices.SortFunc(all, compareListed)
	return List{Metadata: s.Meta.Metadata, Instances: all, Count: len(all)}
}

// Content returns the service as a backup object.
func (s *Service) Content() *backup.Service {
	out := backup.ServiceOf(s.Key, s.Meta, s.Instances)
	out.Ephemeral = s.Ephemeral
	return out
}

// View returns the persistent part of the service, or nil for a nil service.
func (s *Service) View() *naming.View {
	if s == nil {
		return nil
	}
	return &naming.View{Key: s.Key, Meta: &s.Meta, Instances: slices.SortedFunc(slices.Values(s.Instances), (*naming.Instance).Compare)}
}

// Persistent reports whether the service outlives its clients: it has persistent instances, its own
// settings, or no instances at all, like a service that an operator has just created.
func (s *Service) Persistent() bool { return s.Content().Persistent() }

// Services yields the complete definition of every service, sorted by key. It stops at the first
// error, and skips services that are deleted meanwhile.
//
// It sends one request per thousand services, one per service, and one per cluster with instances,
// a few at a time. If the caller passes the number of ephemeral instances per service, the cluster
// requests are skipped for services that have only ephemeral instances. Nacos 2.0 does not return
// the settings of clusters without instances.
func (c *Client) Services(ctx context.Context, ephemeral map[naming.Key]int) iter.Seq2[*Service, error] {
	return func(yield func(*Service, error) bool) {
		list, _, err := c.listServices(ctx)
		if err != nil {
			yield(nil, err)
			return
		}
		for i, summary := range list {
			list[i].ephemeral = ephemeral[summary.key]
		}
		readServices(ctx, "reading the services of "+c.name, list, c.service)(yield)
	}
}

// scanConcurrency is the number of services read in parallel. More would slow a busy server's clients.
const scanConcurrency = 4

// readServices yields the definitions of the listed services, and reports its [progress].
func readServices(
	ctx context.Context, task string, list []serviceSummary, read func(context.Context, serviceSummary) (*Service, error),
) iter.Seq2[*Service, error] {
	return func(yield func(*Service, error) bool) {
		done := 0
		for s, err := range inOrder(ctx, scanConcurrency, slices.Values(list), read) {
			if err == nil {
				done++
				progress.Report(ctx, task, done, len(list))
			}
			if err == nil && s == nil {
				continue // deleted meanwhile
			}
			if !yield(s, err) {
				return
			}
		}
	}
}

// Counts returns the number of instances of each service in all namespaces. It takes one request
// per thousand services.
func (c *Client) Counts(ctx context.Context) (map[naming.Key]int, error) {
	list, _, err := c.listServices(ctx)
	counts := make(map[naming.Key]int, len(list))
	for _, summary := range list {
		counts[summary.key] = summary.instances
	}
	return counts, err
}

// Service returns the complete definition of one service, or nil when there is none.
func (c *Client) Service(ctx context.Context, key naming.Key) (*Service, error) {
	return c.service(ctx, serviceSummary{key: key, instances: unknownCount})
}

// Settings is like [Client.Service], but takes one request and omits the instances.
func (c *Client) Settings(ctx context.Context, key naming.Key) (*Service, error) {
	return c.service(ctx, serviceSummary{key: key, settingsOnly: true})
}

// serviceSummary is a service in a listing.
type serviceSummary struct {
	key       naming.Key
	instances int
	ephemeral int // how many of the instances are known to be ephemeral

	settingsOnly bool // the instances are not needed
}

// unknownCount means that the number of instances is not known.
const unknownCount = -1

// listServices returns the services of all namespaces, sorted, and the total that the server
// reports.
func (c *Client) listServices(ctx context.Context) (out []serviceSummary, total int, err error) {
	names, err := c.serviceNames(ctx)
	if err != nil {
		return nil, 0, fmt.Errorf("list the namespaces that have services: %w", err)
	}
	for _, namespace := range slices.Sorted(maps.Keys(names)) {
		list, err := c.listNamespace(ctx, namespace)
		if err != nil {
			return nil, 0, fmt.Errorf("list the services of namespace %q: %w", namespace, err)
		}
		out, total = append(out, list...), total+len(names[namespace])
	}
	return out, total, nil
}

// serviceNames returns the names of all services by namespace. Some versions omit the group.
func (c *Client) serviceNames(ctx context.Context) (map[string][]string, error) {
	const path = "/v1/ns/service/names"
	var resp map[string]json.RawMessage
	if err := c.getJSON(ctx, path, nil, &resp); err != nil {
		return nil, err
	}
	for _, key := range []string{"services", "META-INF/services"} { // the latter since Nacos 2.2.1
		if list, ok := resp[key]; ok {
			var names map[string][]string
			return names, c.decode(path, list, &names)
		}
	}
	return nil, fmt.Errorf("the server at %s returned no service list for %s: its version is not supported", c.name, path)
}

// Keys returns the keys of all services. Since Nacos 2 that takes a single request.
func (c *Client) Keys(ctx context.Context) ([]naming.Key, error) {
	names, err := c.serviceNames(ctx)
	var out []naming.Key
	for namespace, grouped := range names {
		for _, name := range grouped {
			key, hasGroup := naming.ParseIdentity(namespace + "@@" + name)
			if !hasGroup { // Nacos 1.x omits the group
				list, err := c.listNamespace(ctx, namespace)
				if err != nil {
					return nil, err
				}
				out = append(out, keysOf(list)...)
				break
			}
			out = append(out, key)
		}
	}
	return out, err
}

func keysOf(list []serviceSummary) []naming.Key {
	out := make([]naming.Key, len(list))
	for i, summary := range list {
		out[i] = summary.key
	}
	return out
}

const pageSize = 1000

// listNamespace returns the services of a namespace, sorted. Pages may skip services if the list
// changes meanwhile, so an incomplete list is read again.
func (c *Client) listNamespace(ctx context.Context, namespace string) ([]serviceSummary, error) {
	found := map[naming.Key]int{}
	for {
		before, count := len(found), 0
		for pageNo := 1; ; pageNo++ {
			var page struct {
				Count       int
				ServiceList []struct {
					Name, GroupName string
					IPCount         int
				}
			}
			query := url.Values{"namespaceId": {namespace}, "pageNo": {strconv.Itoa(pageNo)}, "pageSize": {strconv.Itoa(pageSize)}}
			if err := c.getJSON(ctx, "/v1/ns/catalog/services", query, &page); err != nil {
				return nil, err
			}
			count = max(count, page.Count)
			for _, s := range page.ServiceList {
				found[naming.Key{Namespace: namespace, Group: s.GroupName, Name: s.Name}] = s.IPCount
			}
			if len(page.ServiceList) == 0 || pageNo*pageSize >= page.Count {
				break
			}
		}
		if len(found) >= count || len(found) == before {
			break
		}
	}
	out := make([]serviceSummary, 0, len(found))
	for key, instances := range found {
		out = append(out, serviceSummary{key: key, instances: instances})
	}
	slices.SortFunc(out, func(a, b serviceSummary) int { return a.key.Compare(b.key) })
	return out, nil
}

// service returns the definition of one service, or nil if it does not exist.
func (c *Client) service(ctx context.Context, summary serviceSummary) (*Service, error) {
	var detail struct {
		Service  serviceSettings
		Clusters []clusterSettings
	}
	query := url.Values{"namespaceId": {summary.key.Namespace}, "serviceName": {summary.key.Grouped()}}
	if err := c.getJSON(ctx, "/v1/ns/catalog/service", query, &detail); err != nil {
		if ServiceNotFound(err, summary.key) {
			return nil, nil
		}
		return nil, fmt.Errorf("read service %s: %w", summary.key, err)
	}
	s, err := newService(summary.key, detail.Service, detail.Clusters)
	if err != nil {
		return nil, err
	}
	if summary.instances == summary.ephemeral { // all instances are known to be ephemeral
		s.Ephemeral, detail.Clusters = summary.ephemeral, nil
	}
	for _, d := range detail.Clusters {
		if err := c.instances(ctx, s, d.Name); err != nil {
			return nil, fmt.Errorf("read the instances of cluster %s of service %s: %w", d.Name, summary.key, err)
		}
	}
	s.sort()
	return s, nil
}

// PutCluster updates the health check and metadata of a service's cluster.
func (c *Client) PutCluster(ctx context.Context, key naming.Key, m naming.ClusterMeta) error {
	_, err := c.Send(ctx, "PUT", "/v1/ns/cluster", ClusterParams(key, m))
	return err
}

// ClusterParams returns the v1 parameters that update a cluster.
func ClusterParams(key naming.Key, m naming.ClusterMeta) url.Values {
	return url.Values{
		"namespaceId": {key.Namespace}, "serviceName": {key.Grouped()}, "clusterName": {m.Name},
		"checkPort": {strconv.Itoa(m.CheckPort)}, "useInstancePort4Check": {strconv.FormatBool(m.UseInstancePort)},
		"healthChecker": {string(wire.AppendChecker(nil, m.Checker))}, "metadata": {string(wire.AppendMetadata(nil, m.Metadata))},
	}
}

// addCluster adds a cluster if it differs from Nacos's defaults.
func (s *Service) addCluster(c naming.ClusterMeta) {
	if !backup.IsDefault(c) {
		s.Meta.Clusters = append(s.Meta.Clusters, c)
	}
}

func (s *Service) addInstance(cluster string, in wire.Instance) {
	in.Cluster = cluster
	if in.Ephemeral {
		s.Ephemeral++
		s.ephemeral = append(s.ephemeral, in.ToNaming())
		return
	}
	s.Instances = append(s.Instances, in.ToNaming())
}

func (s *Service) sort() {
	slices.SortFunc(s.Meta.Clusters, func(a, b naming.ClusterMeta) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(s.Instances, func(a, b *naming.Instance) int {
		return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.IP, b.IP), cmp.Compare(a.Port, b.Port))
	})
}

func nullToEmpty(selector json.RawMessage) string {
	if string(selector) == "null" {
		return ""
	}
	return string(selector)
}

// instances adds the instances of a cluster to a service.
func (c *Client) instances(ctx context.Context, s *Service, cluster string) error {
	for pageNo, seen := 1, 0; ; pageNo++ {
		var page struct {
			Count int
			List  []wire.Instance
		}
		query := url.Values{"namespaceId": {s.Key.Namespace}, "serviceName": {s.Key.Grouped()}, "clusterName": {cluster},
			"pageNo": {strconv.Itoa(pageNo)}, "pageSize": {strconv.Itoa(pageSize)}}
		if err := c.getJSON(ctx, "/v1/ns/catalog/instances", query, &page); err != nil {
			if ServiceNotFound(err, s.Key) {
				return nil
			}
			return err
		}
		for _, in := range page.List {
			s.addInstance(cluster, in)
		}
		seen += len(page.List)
		if len(page.List) == 0 || seen >= page.Count {
			return nil
		}
	}
}
