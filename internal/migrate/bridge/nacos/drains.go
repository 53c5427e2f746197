package nacos

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"nactor/internal/adminapi"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Drains has the instances that an operator has taken offline, each with its [naming.Override.KeptUntil].
type Drains map[*naming.Instance]int64

// Drains tells which offline instances would stay offline if their applications registered them as online.
func (s *Server) Drains(ctx context.Context, offline map[naming.Key][]*naming.Instance) (Drains, error) {
	if s.OverHTTP { // Nacos 1.x has no overrides
		return nil, nil
	}
	isNactor, err := s.IsNactor(ctx)
	if err != nil {
		return nil, err
	}
	if isNactor {
		return s.nactorDrains(ctx, offline)
	}
	return s.nacosDrains(ctx, offline)
}

func (s *Server) nactorDrains(ctx context.Context, offline map[naming.Key][]*naming.Instance) (Drains, error) {
	drains := Drains{}
	for key, instances := range offline {
		body, err := s.Get(ctx, "/v1/ns/catalog/instances", url.Values{
			"namespaceId": {key.Namespace}, "serviceName": {key.Grouped()}, "clusterName": {""},
			"pageNo": {"1"}, "pageSize": {"1000000"}, "withOverrides": {"true"},
		})
		if api.ServiceNotFound(err, key) {
			continue
		}
		var page struct{ List []adminapi.Instance }
		if err == nil {
			err = json.Unmarshal(body, &page)
		}
		if err != nil {
			return nil, fmt.Errorf("read the overrides of %s: %w", key, err)
		}
		for _, listed := range page.List {
			if listed.Enabled || listed.Override == nil || listed.Override.Enabled == nil {
				continue
			}
			addr := naming.Addr{IP: listed.IP, Port: listed.Port, Cluster: listed.Cluster}
			if i := slices.IndexFunc(instances, func(in *naming.Instance) bool { return in.Addr() == addr }); i >= 0 {
				drains[instances[i]] = listed.KeptUntil
			}
		}
	}
	return drains, nil
}

// nacosDrains finds the instances that are registered as online, because Nacos does not show its overrides.
func (s *Server) nacosDrains(ctx context.Context, offline map[naming.Key][]*naming.Instance) (Drains, error) {
	conn, err := s.DialMember(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ephemeral, err := conn.EphemeralRegistrations()
	if err != nil {
		return nil, err
	}
	var others []*naming.Instance
	for key, instances := range offline {
		for _, in := range instances {
			if len(registeredAt(in, ephemeral[key])) == 0 {
				others = append(others, in)
			}
		}
	}
	persistent, err := conn.PersistentRegistrations(ctx, others)
	if err != nil {
		return nil, err
	}
	drains := Drains{}
	for key, instances := range offline {
		for _, in := range instances {
			registered := registeredAt(in, slices.Concat(ephemeral[key], persistent[key]))
			if slices.ContainsFunc(registered, func(own *naming.Instance) bool { return own.Enabled }) {
				drains[in] = 0
			}
		}
	}
	return drains, nil
}

func registeredAt(in *naming.Instance, all []*naming.Instance) []*naming.Instance {
	return slices.DeleteFunc(slices.Clone(all), func(own *naming.Instance) bool { return own.IP != in.IP || own.Port != in.Port })
}
