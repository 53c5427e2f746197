package admin

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"nactor/internal/adminapi"
)

// Host is what is registered at an address.
type Host struct {
	Instances  []adminapi.HostInstance
	Absent     []adminapi.HostInstance // overrides whose instances have gone
	In1XMode   bool
	Filtered   bool     // there may be more, in services that the caller may not read
	StaleNodes []string // they serve discovery, but get no persistent changes
	DownNodes  []string // dead, or behind a partition
	CanKeep    bool     // a drain can have a deadline
	CannotKeep string   // why not
}

// Host returns the instances at an ip or ip:port, in one namespace or, for "", in all.
func (c *Client) Host(ctx context.Context, address, namespace string) (Host, error) {
	var resp struct{ Data Host }
	err := c.getJSON(ctx, "/v1/ns/catalog/host", withoutEmpty(url.Values{"address": {address}, "namespaceId": {namespace}}), &resp)
	return resp.Data, needsNactor(err, "list the instances of a host")
}

// KeepOffline takes an instance offline, and keeps its override for a while even if it goes. With
// wholeHost, that also applies to the service's other ports at its IP. See [Host.CanKeep].
func (c *Client) KeepOffline(ctx context.Context, in adminapi.HostInstance, keep time.Duration, wholeHost bool) error {
	query := instanceQuery(in)
	query.Set("enabled", "false")
	query.Set("keepSeconds", strconv.Itoa(int(keep/time.Second)))
	if wholeHost {
		query.Set("wholeHost", "true")
	}
	return c.written(c.Send(ctx, http.MethodPatch, "/v1/ns/instance", query))
}

func instanceQuery(in adminapi.HostInstance) url.Values {
	return url.Values{
		"namespaceId": {in.Namespace}, "serviceName": {in.Grouped()}, "ip": {in.IP}, "port": {strconv.Itoa(in.Port)}, "clusterName": {in.Cluster},
	}
}

// ResetOverride removes the override of an instance or, with offlineOnly, only its offline state.
func (c *Client) ResetOverride(ctx context.Context, in adminapi.HostInstance, offlineOnly bool) error {
	query := instanceQuery(in)
	query.Set("offlineOnly", strconv.FormatBool(offlineOnly))
	err := c.written(c.Send(ctx, http.MethodDelete, "/v1/ns/instance/override", query))
	return needsNactor(err, "remove an override")
}
