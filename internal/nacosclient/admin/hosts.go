package admin

import (
	"context"
	"net/url"

	"nactor/internal/sys/ipaddr"
)

// Host is what is registered at an address.
type Host struct {
	Instances []HostInstance
	In1XMode  bool
	Filtered  bool // there may be more, in services that the caller may not read
}

// HostInstance is an instance of a [Host], as the API returns it and --json prints it.
type HostInstance struct {
	Namespace string `json:"namespace"`
	Group     string `json:"group"`
	Service   string `json:"serviceName"`
	IP        string `json:"ip"`
	Port      int    `json:"port"`
	Cluster   string `json:"clusterName"`
	Ephemeral bool   `json:"ephemeral"`
	Enabled   bool   `json:"enabled"`
	Writable  bool   `json:"writable"`
	Last      bool   `json:"last"` // without the host, its service has no available instance
}

// Address returns the instance's ip:port.
func (in HostInstance) Address() string { return ipaddr.JoinHostPort(in.IP, in.Port) }

// Host returns the instances at an ip or ip:port, in one namespace or, for "", in all.
func (c *Client) Host(ctx context.Context, address, namespace string) (Host, error) {
	var resp struct{ Data Host }
	err := c.getJSON(ctx, "/v1/ns/catalog/host", withoutEmpty(url.Values{"address": {address}, "namespaceId": {namespace}}), &resp)
	return resp.Data, needsRelease(err, "list the instances of a host")
}
