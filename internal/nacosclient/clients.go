package nacosclient

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"nactor/internal/naming"
)

// clientsAPI reports which of a server's clients has registered what. Nacos has it since 2.2, and
// requires an administrator.
type clientsAPI struct {
	nacos3 // the v2 API has the same envelope
	path   string
}

func (c *Client) clients() clientsAPI { return clientsAPI{nacos3{c}, "/v2/ns/client"} }
func (n nacos3) clients() clientsAPI  { return clientsAPI{n, "/v3/admin/ns/client"} }

// The endings of the IDs of the clients that Nacos derives from an instance's address.
const (
	persistentClient = "#false"
	heartbeatClient  = "#true"
)

// SendsHeartbeats reports whether a client ID is that of an ephemeral instance without a connection.
func SendsHeartbeats(clientID string) bool { return strings.HasSuffix(clientID, heartbeatClient) }

func hasConnection(clientID string) bool {
	return !SendsHeartbeats(clientID) && !strings.HasSuffix(clientID, persistentClient)
}

// connectionIDs returns the IDs of the clients that use gRPC, for a node whose snapshot has none of them.
func (c *Client) connectionIDs(ctx context.Context) ([]string, error) {
	state, err := c.State(ctx)
	if err != nil || snapshotIsComplete(state.Version) {
		return nil, err
	}
	ids, err := c.SyncAPI(state.Version).clients().ids(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("list the clients of Nacos %s, which needs an administrator: %w", state.Version, err)
	}
	return slices.DeleteFunc(ids, func(id string) bool { return !hasConnection(id) }), nil
}

// snapshotIsComplete reports whether a version of Nacos is known to have gRPC clients in its snapshot.
func snapshotIsComplete(version string) bool {
	v := naming.ParseNacosVersion(version)
	if v.Major == 2 {
		return v.Less(naming.NacosVersion{Major: 2, Minor: 5, Patch: 5})
	}
	return v.Before(3, 3)
}

func persistentClientID(addr naming.Addr) string {
	return fmt.Sprintf("%s:%d%s", addr.IP, addr.Port, persistentClient)
}

// ids returns the client IDs that have a suffix.
func (a clientsAPI) ids(ctx context.Context, suffix string) ([]string, error) {
	var ids []string
	if err := a.getJSON(ctx, a.path+"/list", nil, &ids); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(ids, func(id string) bool { return !strings.HasSuffix(id, suffix) }), nil
}

// publication is an instance of a client.
type publication struct {
	Namespace, NamespaceID, Group, GroupName, ServiceName string
	RegisteredInstance, PublisherInfo                     struct { // the second in Nacos 3
		IP, Cluster, ClusterName string
		Port                     int
	}
}

func (p publication) key() naming.Key {
	return naming.Key{Namespace: cmp.Or(p.Namespace, p.NamespaceID), Group: cmp.Or(p.Group, p.GroupName), Name: p.ServiceName}
}

// publications returns none for a client that is gone.
func (a clientsAPI) publications(ctx context.Context, id string) (list []publication, err error) {
	err = a.getJSON(ctx, a.path+"/publish/list", url.Values{"clientId": {id}}, &list)
	return list, ignoreNotFound(err)
}

// published returns the services in which a client has instances.
func (a clientsAPI) published(ctx context.Context, id string) (keys []naming.Key, err error) {
	list, err := a.publications(ctx, id)
	for _, p := range list {
		keys = append(keys, p.key())
	}
	return keys, err
}

// Registered has the IDs of the clients that have registered each address. Older versions of Nacos report the zero address for a batch.
type Registered map[naming.Key]map[naming.Addr][]string

func (r Registered) add(key naming.Key, addr naming.Addr, client string) {
	if r[key] == nil {
		r[key] = map[naming.Addr][]string{}
	}
	r[key][addr] = append(r[key][addr], client)
}

// Count returns the number of all registrations.
func (r Registered) Count() (total int) {
	for _, service := range r {
		for _, clients := range service {
			total += len(clients)
		}
	}
	return total
}

// Registered returns the ephemeral instances of the clients with the selected IDs, at one request for each.
func (s *SyncAPI) Registered(ctx context.Context, selected func(id string) bool) (Registered, error) {
	ids, err := s.clients().ids(ctx, "")
	if err != nil {
		return nil, err
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return strings.HasSuffix(id, persistentClient) || !selected(id) })
	all, i := Registered{}, 0
	for list, err := range inOrder(ctx, listConcurrency, slices.Values(ids), s.clients().publications) {
		if err != nil {
			return nil, err
		}
		for _, p := range list {
			in := cmp.Or(p.RegisteredInstance, p.PublisherInfo)
			all.add(p.key(), naming.Addr{IP: in.IP, Port: in.Port, Cluster: cmp.Or(in.Cluster, in.ClusterName)}, ids[i])
		}
		i++
	}
	return all, nil
}

// Publishers is like [SyncAPI.Registered] for all clients, but at one request for each service. Only Nactor
// lists each instance of a batch there.
func (c *Client) Publishers(ctx context.Context) (Registered, error) {
	services, _, err := c.listServices(ctx)
	if err != nil {
		return nil, err
	}
	type publisher struct {
		IP, Cluster, ClientID string
		Port                  int
	}
	api := c.clients()
	read := func(ctx context.Context, key naming.Key) (list []publisher, err error) {
		query := url.Values{"namespaceId": {key.Namespace}, "groupName": {key.Group}, "serviceName": {key.Name}}
		err = api.getJSON(ctx, api.path+"/service/publisher/list", query, &list)
		return list, err
	}
	keys, all, i := keysOf(services), Registered{}, 0
	for list, err := range inOrder(ctx, listConcurrency, slices.Values(keys), read) {
		if err != nil {
			return nil, err
		}
		for _, p := range list {
			if !strings.HasSuffix(p.ClientID, persistentClient) {
				all.add(keys[i], naming.Addr{IP: p.IP, Port: p.Port, Cluster: p.Cluster}, p.ClientID)
			}
		}
		i++
	}
	return all, nil
}
