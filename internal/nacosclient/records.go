package nacosclient

import (
	"context"
	"fmt"
	"net/url"

	"nactor/internal/naming"
)

// Persistent returns the persistent instances of a cluster of a service, disabled ones included.
func (c *Client) Persistent(ctx context.Context, key naming.Key, cluster string) ([]*naming.Instance, error) {
	s := &Service{Key: key}
	err := c.instances(ctx, s, cluster)
	return s.Instances, err
}

// Persistent implements [Live].
func (n nacos3) Persistent(ctx context.Context, key naming.Key, cluster string) ([]*naming.Instance, error) {
	s := &Service{Key: key}
	err := n.instances(ctx, s, cluster)
	return s.Instances, err
}

// instances adds the instances of a cluster to a service.
func (n nacos3) instances(ctx context.Context, s *Service, cluster string) error {
	query := namesOf3(s.Key.Namespace, s.Key.Group, "serviceName", s.Key.Name)
	query.Set("clusterName", cluster)
	var list []toldInstance
	if err := n.ask(ctx, "/v3/admin/ns/instance/list", query, &list); err != nil && !gone(err) {
		return err
	}
	for _, in := range list {
		s.addInstance(cluster, in)
	}
	return nil
}

// Recorded returns when a persistent instance was last registered or deregistered at an address, whatever the service, by the clock of the
// server; 0: none is there. Nacos tells it from 2.2 on. Lists show such a change later.
func (c *Client) Recorded(ctx context.Context, in naming.Addr) (int64, error) {
	var told struct {
		Data struct{ LastUpdatedTime int64 }
	}
	err := c.ask(ctx, "/v2/ns/client", recorder(in), &told)
	return told.Data.LastUpdatedTime, known(err)
}

// Recorded implements [Live].
func (n nacos3) Recorded(ctx context.Context, in naming.Addr) (int64, error) {
	var told struct{ LastUpdatedTime int64 }
	err := n.ask(ctx, "/v3/admin/ns/client", recorder(in), &told)
	return told.LastUpdatedTime, known(err)
}

// recorder names the client that Nacos makes of an address.
func recorder(in naming.Addr) url.Values {
	return url.Values{"clientId": {fmt.Sprintf("%s:%d#false", in.IP, in.Port)}}
}

// known leaves out the error that says that there is no such thing.
func known(err error) error {
	if isUnknown(err) {
		return nil
	}
	return err
}
