package admin

import (
	"context"
	"net/http"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// Register registers an instance, or replaces its registration.
func (c *Client) Register(ctx context.Context, key naming.Key, in *naming.Instance) error {
	return c.written(c.Form(ctx, http.MethodPost, "/v1/ns/instance", nacosclient.InstanceParams(key, in, true)))
}

// Deregister removes an instance.
func (c *Client) Deregister(ctx context.Context, key naming.Key, in Instance) error {
	id := &naming.Instance{IP: in.IP, Port: in.Port, Cluster: in.Cluster, Ephemeral: in.Ephemeral}
	return c.written(c.Send(ctx, http.MethodDelete, "/v1/ns/instance", nacosclient.InstanceParams(key, id, false)))
}

// ServiceCluster returns the health check and metadata of a service's cluster that has instances.
func (c *Client) ServiceCluster(ctx context.Context, key naming.Key, name string) (naming.ClusterMeta, error) {
	service, err := c.Client.Settings(ctx, key)
	if service == nil {
		return wire.ClusterOf(naming.ServiceMeta{}, name), c.WithLoginHint(err)
	}
	return wire.ClusterOf(service.Meta, name), nil
}

// SetServiceCluster replaces the health check and metadata of a service's cluster.
func (c *Client) SetServiceCluster(ctx context.Context, key naming.Key, cluster naming.ClusterMeta) error {
	return c.written(c.Form(ctx, http.MethodPut, "/v1/ns/cluster", nacosclient.ClusterParams(key, cluster)))
}
