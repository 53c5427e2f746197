package handover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"nactor/internal/backup"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

// nactorCluster implements [source] with a client of one node.
type nactorCluster struct {
	client    *admin.Client
	connect   func(ctx context.Context, address string) *admin.Client
	balancers []string
}

func (n nactorCluster) WriteInstance(ctx context.Context, method string, key naming.Key, in *naming.Instance) error {
	return n.client.SyncAPI(api.V1API).WriteInstance(ctx, method, key, in)
}

func (n nactorCluster) Overrides(ctx context.Context) (Overrides, error) {
	all := Overrides{}
	for object, err := range n.client.Contents(ctx, backup.Services) {
		if err != nil {
			return nil, n.client.WithLoginHint(err)
		}
		add := func(o backup.Instance, ephemeral bool) {
			at := InstanceKey{Key: object.Service.Key(), Addr: o.Instance().Addr(), Ephemeral: ephemeral}
			all[at] = fmt.Sprint(o.Weight, o.Enabled, o.InheritsWeight, o.InheritsEnabled, o.Metadata)
		}
		for _, o := range object.Service.Overrides {
			add(o, true)
		}
		for _, in := range object.Service.Instances {
			if in.Override != nil {
				add(*in.Override, false)
			}
		}
	}
	return all, nil
}

func (n nactorCluster) Overridden(ctx context.Context, list []InstanceKey) (all []*naming.Instance, _ error) {
	key := list[0].Key
	listed, _, err := n.client.InstancesWithOverrides(ctx, key.Namespace, key.Grouped())
	if err != nil && !errors.Is(err, admin.ErrNoService) {
		return nil, err
	}
	due := map[InstanceKey]bool{}
	for _, o := range list {
		due[o] = true
	}
	for _, l := range listed {
		in := &naming.Instance{IP: l.IP, Port: l.Port, Cluster: l.Cluster, Ephemeral: l.Ephemeral, Healthy: l.Healthy, Weight: l.Weight, Enabled: l.Enabled}
		at := InstanceKey{Key: key, Addr: in.Addr(), Ephemeral: in.Ephemeral}
		if !due[at] {
			continue
		}
		delete(due, at)
		if l.Override != nil { // otherwise it was reset, which Nacos cannot do
			in.Metadata = naming.MetadataOf(l.Override.Metadata)
		}
		all = append(all, in)
	}
	return all, nil
}

// Route connects to each address of a load balancer, and tells the clusters apart by their members.
func (n nactorCluster) Route(ctx context.Context) (common Route) {
	own, err := n.client.Members(ctx)
	if err != nil {
		return RouteUnknown
	}
	isOwn := func(m admin.Member) bool {
		return slices.ContainsFunc(own, func(o admin.Member) bool { return o.Address == m.Address })
	}
	for i, address := range n.balancers {
		node := n.connect(ctx, address)
		members, err := node.Members(ctx)
		node.Close()
		route := RouteToJava
		if slices.ContainsFunc(members, isOwn) {
			route = RouteToNactor
		}
		if err != nil || (i > 0 && route != common) {
			return RouteUnknown
		}
		common = route
	}
	return common
}

func (n nactorCluster) Instances(ctx context.Context) (map[naming.Key][]*naming.Instance, error) {
	publishers, err := n.client.Publishers(ctx)
	if err != nil {
		return nil, n.client.WithLoginHint(err)
	}
	all := map[naming.Key][]*naming.Instance{}
	for key, addrs := range publishers {
		var listed []admin.Instance
		for addr, clients := range addrs {
			for _, id := range clients {
				in := &naming.Instance{IP: addr.IP, Port: addr.Port, Cluster: addr.Cluster, Ephemeral: true, Healthy: true}
				if !api.SendsHeartbeats(id) {
					in.Client = &naming.Client{ID: id}
					if !in.Client.IsMirror() {
						all[key] = append(all[key], in)
					}
					continue
				}
				if listed == nil {
					listed, _, err = n.client.InstancesWithOverrides(ctx, key.Namespace, key.Grouped())
					if err != nil && !errors.Is(err, admin.ErrNoService) {
						return nil, err
					}
				}
				if setRegisteredValues(in, listed) {
					all[key] = append(all[key], in)
				}
			}
		}
	}
	return all, nil
}

// setRegisteredValues reports whether the instance is listed.
func setRegisteredValues(in *naming.Instance, listed []admin.Instance) bool {
	at := slices.IndexFunc(listed, func(l admin.Instance) bool {
		return l.Ephemeral && in.Addr() == naming.Addr{IP: l.IP, Port: l.Port, Cluster: l.Cluster}
	})
	if at < 0 {
		return false
	}
	l := listed[at]
	if own := l.Registered; own != nil {
		l.Enabled, l.Weight, l.Metadata = *own.Enabled, *own.Weight, own.Metadata
	}
	in.Enabled, in.Weight, in.Metadata = l.Enabled, l.Weight, naming.MetadataOf(l.Metadata)
	return true
}

func (n nactorCluster) SendAway(ctx context.Context) error {
	members, err := n.client.Members(ctx)
	if err != nil {
		return fmt.Errorf("list the nodes: %w", err)
	}
	for _, m := range members {
		if m.State != nodestate.Up {
			continue
		}
		node := n.connect(ctx, m.Address)
		if failed := node.SendClientsAway(ctx); failed != nil {
			err = errors.Join(err, fmt.Errorf("send away the clients of %s: %w", m.Address, failed))
		}
		node.Close()
	}
	return err
}
