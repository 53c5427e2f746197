package admin

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"nactor/internal/adminapi"
)

// Host is what is registered at an address.
type Host struct {
	Instances  []adminapi.HostInstance
	Absent     []adminapi.HostInstance // overrides whose instances have gone; nil from 0.6.0
	In1XMode   bool
	Filtered   bool     // there may be more, in services that the caller may not read
	StaleNodes []string // they serve discovery, but get no persistent changes
	DownNodes  []string // dead, or behind a partition
}

// Host returns the instances at an ip or ip:port, in one namespace or, for "", in all.
func (c *Client) Host(ctx context.Context, address, namespace string) (Host, error) {
	var resp struct{ Data Host }
	err := c.getJSON(ctx, "/v1/ns/catalog/host", withoutEmpty(url.Values{"address": {address}, "namespaceId": {namespace}}), &resp)
	return resp.Data, needsRelease(err, "list the instances of a host")
}

// ResetOverride removes the override of an instance or, with offlineOnly, only its offline state.
func (c *Client) ResetOverride(ctx context.Context, in adminapi.HostInstance, offlineOnly bool) error {
	_, err := c.Send(ctx, http.MethodDelete, "/v1/ns/instance/override", url.Values{
		"namespaceId": {in.Namespace}, "serviceName": {in.Grouped()}, "ip": {in.IP}, "port": {strconv.Itoa(in.Port)},
		"clusterName": {in.Cluster}, "offlineOnly": {strconv.FormatBool(offlineOnly)},
	})
	return needsRelease(c.WithLoginHint(err), "remove an override")
}
