package admin

import (
	"context"
	"net/url"

	"nactor/internal/adminapi"
)

// Host is what is registered at an address.
type Host struct {
	Instances []adminapi.HostInstance
	In1XMode  bool
	Filtered  bool // there may be more, in services that the caller may not read
}

// Host returns the instances at an ip or ip:port, in one namespace or, for "", in all.
func (c *Client) Host(ctx context.Context, address, namespace string) (Host, error) {
	var resp struct{ Data Host }
	err := c.getJSON(ctx, "/v1/ns/catalog/host", withoutEmpty(url.Values{"address": {address}, "namespaceId": {namespace}}), &resp)
	return resp.Data, needsRelease(err, "list the instances of a host")
}
