package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/adminapi"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/outage"
)

const servicePageSize = 1000

// ServiceSummary is a service in a list, as the API returns it and --json prints it.
type ServiceSummary struct {
	Name      string `json:"name"`
	Group     string `json:"groupName"`
	Instances int    `json:"ipCount"`
	Healthy   int    `json:"healthyInstanceCount"`

	Outage *outage.Outage `json:"outage,omitempty"`
}

// ServiceFilter selects the services of a namespace whose names contain NamePart, in one group or,
// for "", in all.
type ServiceFilter struct{ Namespace, Group, NamePart string }

func (f ServiceFilter) query(pageNo int) url.Values {
	return url.Values{
		"namespaceId": {f.Namespace}, "serviceNameParam": {f.NamePart}, "groupNameParam": {f.Group},
		"pageNo": {strconv.Itoa(pageNo)}, "pageSize": {strconv.Itoa(servicePageSize)},
	}
}

// inGroup drops the services of other groups: servers also match a part of a group's name.
func (f ServiceFilter) inGroup(list []ServiceSummary) []ServiceSummary {
	return slices.DeleteFunc(list, func(s ServiceSummary) bool { return f.Group != "" && s.Group != f.Group })
}

// SearchServices returns the services that match, without their outages.
func (c *Client) SearchServices(ctx context.Context, f ServiceFilter) ([]ServiceSummary, error) {
	all := []ServiceSummary{}
	for no := 1; ; no++ {
		var page struct{ ServiceList []ServiceSummary }
		if err := c.getJSON(ctx, "/v1/ns/catalog/services", f.query(no), &page); err != nil {
			return nil, err
		}
		all = append(all, page.ServiceList...)
		if len(page.ServiceList) < servicePageSize {
			return f.inGroup(all), nil
		}
	}
}

// SearchOutages returns the services that match and have an outage, even if they were removed for
// being empty. Nacos reports none.
func (c *Client) SearchOutages(ctx context.Context, f ServiceFilter) ([]ServiceSummary, error) {
	all := []ServiceSummary{}
	for no := 1; ; no++ {
		var page struct {
			Data struct{ Services []ServiceSummary }
		}
		query := f.query(no)
		query.Set("outage", "true")
		err := c.getJSON(ctx, "/v1/ns/catalog/health/services", query, &page)
		status, ok := errors.AsType[*nacosclient.StatusError](err)
		if ok && (status.Status == http.StatusNotFound || status.Status == http.StatusNotImplemented) {
			return []ServiceSummary{}, nil
		}
		if err != nil {
			return nil, err
		}
		all = append(all, page.Data.Services...)
		if len(page.Data.Services) != servicePageSize {
			return f.inGroup(all), nil
		}
	}
}

// Instance is an instance as the API returns it and --json prints it.
type Instance = adminapi.Instance

// ErrNoService means that a service does not exist.
var ErrNoService = errors.New("there is no such service")

// Instances returns all instances of the service group@@name, including offline ones, or
// [ErrNoService].
func (c *Client) Instances(ctx context.Context, namespace, service string) ([]Instance, error) {
	list, _, err := c.instances(ctx, namespace, service, false)
	return list, err
}

// InstancesWithOverrides is like [Client.Instances], and adds their overrides if the server reports them.
// kept are the drains whose instances have gone.
func (c *Client) InstancesWithOverrides(ctx context.Context, namespace, service string) (_ []Instance, kept []adminapi.HostInstance, _ error) {
	return c.instances(ctx, namespace, service, true)
}

func (c *Client) instances(ctx context.Context, namespace, service string, withOverrides bool) ([]Instance, []adminapi.HostInstance, error) {
	all := []Instance{}
	query := url.Values{
		"namespaceId": {namespace}, "serviceName": {service}, "clusterName": {""}, "pageSize": {strconv.Itoa(servicePageSize)},
	}
	if withOverrides {
		query.Set("withOverrides", "true")
	}
	for no := 1; ; no++ {
		var page struct {
			List []Instance
			Kept []adminapi.HostInstance
		}
		query.Set("pageNo", strconv.Itoa(no))
		err := c.getJSON(ctx, "/v1/ns/catalog/instances", query, &page)
		statusErr, rejected := errors.AsType[*nacosclient.StatusError](err)
		if rejected && strings.Contains(statusErr.Reason, "service") && strings.Contains(statusErr.Reason, "not found") {
			err = ErrNoService
		}
		all = append(all, page.List...)
		if err != nil || len(page.List) < servicePageSize {
			return all, page.Kept, err
		}
	}
}

// MarkUnchecked sets [adminapi.Instance.NotChecked] in the instances of a service. Nacos reports nothing.
func (c *Client) MarkUnchecked(ctx context.Context, namespace, service string, list []Instance) error {
	if !slices.ContainsFunc(list, func(in Instance) bool { return !in.Ephemeral }) {
		return nil
	}
	var resp struct {
		Data struct {
			Unchecked []struct {
				IP, ClusterName, Reason string
				Port                    int
			} `json:"uncheckedInstances"`
		}
	}
	err := c.getJSON(ctx, "/v1/ns/catalog/health/service", url.Values{"namespaceId": {namespace}, "serviceName": {service}}, &resp)
	if nacosclient.NoSuchAPI(err) {
		return nil
	}
	reasons := map[naming.Addr]string{}
	for _, x := range resp.Data.Unchecked {
		reasons[naming.Addr{IP: x.IP, Port: x.Port, Cluster: x.ClusterName}] = x.Reason
	}
	for i, in := range list {
		if !in.Ephemeral {
			list[i].NotChecked = reasons[naming.Addr{IP: in.IP, Port: in.Port, Cluster: in.Cluster}]
		}
	}
	return err
}

// SetEnabled brings an instance of the service group@@name online, or takes it offline.
func (c *Client) SetEnabled(ctx context.Context, namespace, service string, in Instance, enabled bool) error {
	return c.written(c.Send(ctx, http.MethodPatch, "/v1/ns/instance", url.Values{
		"namespaceId": {namespace}, "serviceName": {service}, "ip": {in.IP}, "port": {strconv.Itoa(in.Port)},
		"clusterName": {in.Cluster}, "ephemeral": {strconv.FormatBool(in.Ephemeral)}, "enabled": {strconv.FormatBool(enabled)},
	}))
}
