package nacosclient

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"nactor/internal/naming"
)

// Kinds finds the persistent instances that Nacos 2 and 3 list as ephemeral. They list the kind of
// the service, which turns ephemeral if its metadata is loaded first after a restart, and before
// 2.1.1 with each edit of an instance.
type Kinds struct {
	api     *SyncAPI
	clients map[string]bool // IDs
}

// Kinds prepares for the services that are read next.
func (s *SyncAPI) Kinds(ctx context.Context) (*Kinds, error) {
	k := &Kinds{api: s, clients: map[string]bool{}}
	var ids []string
	var err error
	if s.version.Before(2, 2) { // it lists no clients, but this request rebuilds its lists
		_, err = s.c.Get(ctx, "/v1/ns/upgrade/ops/metrics", nil)
	} else {
		err = nacos3{s.c}.getJSON(ctx, s.clientPath()+"/list", nil, &ids)
	}
	if err != nil && !NoSuchAPI(err) {
		return nil, fmt.Errorf("find the persistent instances: %w", err)
	}
	for _, id := range ids {
		k.clients[id] = true
	}
	return k, nil
}

func (s *SyncAPI) clientPath() string {
	if s.v3 {
		return "/v3/admin/ns/client"
	}
	return "/v2/ns/client"
}

// Correct marks the instances of a service that a persistent client has registered.
func (k *Kinds) Correct(ctx context.Context, key naming.Key, instances []*naming.Instance) error {
	type published struct{ Namespace, NamespaceID, Group, GroupName, ServiceName string }
	for _, in := range instances {
		query := clientIDParams(in.Addr())
		if !in.Ephemeral || !k.clients[query.Get("clientId")] {
			continue
		}
		var services []published
		err := nacos3{k.api.c}.getJSON(ctx, k.api.clientPath()+"/publish/list", query, &services)
		if ignoreNotFound(err) != nil {
			return fmt.Errorf("find the persistent instances of service %s: %w", key, err)
		}
		in.Ephemeral = !slices.ContainsFunc(services, func(p published) bool {
			return key == naming.Key{Namespace: cmp.Or(p.Namespace, p.NamespaceID), Group: cmp.Or(p.Group, p.GroupName), Name: p.ServiceName}
		})
	}
	return nil
}
