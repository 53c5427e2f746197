package nacosclient

import (
	"context"
	"net/url"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// PersistentInstances returns the persistent instances in one cluster of a service, including
// disabled ones.
func (s *SyncAPI) PersistentInstances(ctx context.Context, key naming.Key, cluster string) ([]*naming.Instance, error) {
	service, err := s.kinds.resolve(ctx, func() (*Service, error) {
		listed := &Service{Key: key}
		return listed, s.instances(ctx, listed, cluster)
	})
	if err != nil {
		return nil, err
	}
	return service.Instances, nil
}

// EphemeralInstances returns those that the catalog shows as ephemeral, including disabled ones.
func (s *SyncAPI) EphemeralInstances(ctx context.Context, key naming.Key, cluster string) ([]*naming.Instance, error) {
	listed := &Service{Key: key}
	err := s.instances(ctx, listed, cluster)
	return listed.ephemeral, err
}

// instances adds the instances of a cluster to a service.
func (n nacos3) instances(ctx context.Context, s *Service, cluster string) error {
	query := keyParams3(s.Key.Namespace, s.Key.Group, "serviceName", s.Key.Name)
	query.Set("clusterName", cluster)
	var list []wire.Instance
	if err := n.getJSON(ctx, "/v3/admin/ns/instance/list", query, &list); err != nil && !ServiceNotFound(err, s.Key) {
		return err
	}
	for _, in := range list {
		s.addInstance(cluster, in)
	}
	return nil
}

// LastModified returns the server's timestamp of the last registration or deregistration of a
// persistent instance at an address, in any service, or 0 if the address has none. It needs Nacos
// 2.2 or later, and reflects a change sooner than lists do.
func (c *Client) LastModified(ctx context.Context, addr naming.Addr) (int64, error) {
	var resp struct {
		Data struct{ LastUpdatedTime int64 }
	}
	err := c.getJSON(ctx, "/v2/ns/client", clientIDParams(addr), &resp)
	return resp.Data.LastUpdatedTime, ignoreNotFound(err)
}

// LastModified implements [dialect].
func (n nacos3) LastModified(ctx context.Context, addr naming.Addr) (int64, error) {
	var resp struct{ LastUpdatedTime int64 }
	err := n.getJSON(ctx, "/v3/admin/ns/client", clientIDParams(addr), &resp)
	return resp.LastUpdatedTime, ignoreNotFound(err)
}

// clientIDParams identifies the client that Nacos derives from a persistent instance's address.
func clientIDParams(addr naming.Addr) url.Values {
	return url.Values{"clientId": {persistentClientID(addr)}}
}

// ignoreNotFound returns nil if err says that the client does not exist, and err otherwise.
func ignoreNotFound(err error) error {
	if resourceNotFound(err) {
		return nil
	}
	return err
}
