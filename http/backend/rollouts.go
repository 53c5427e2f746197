package backend

import (
	"context"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/query"
	driver "nactor/actors/rollout"
	"nactor/cluster"
	"nactor/cluster/members"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/naming"
	"nactor/internal/rollout"
)

// RolloutCluster implements rollout.Cluster.
type RolloutCluster struct {
	Configs   *center.Service
	Querier   *query.Querier
	Directory *members.Directory
	AddrOf    func(node string) string
	Process   func() string // of this node
	Barrier   func(context.Context) error
}

// Listeners implements rollout.Cluster. A node whose response may be truncated counts as silent.
func (c RolloutCluster) Listeners(ctx context.Context, k configs.Key) (all rollout.Listeners) {
	all.Processes, all.Exits = c.Configs.Processes(k)
	filter := &actorpb.ConfigListener{Namespace: k.Namespace, Group: k.Group, DataId: k.DataID}
	failed := query.All(ctx, c.Querier, "", func(id uint64) proto.Message {
		return &actorpb.ConfigListenersQuery{Id: id, Like: filter, Processes: true}
	}, func(node string, m *actorpb.ConfigListenersAnswer) {
		for _, l := range m.Listeners {
			all.Processes = append(all.Processes, center.Process{IP: l.Ip, MD5: l.Md5, Kind: l.Kind})
		}
		for _, e := range m.Exits {
			all.Exits = append(all.Exits, center.Exit{IP: e.Ip, MD5: e.Md5, Log: e.Log, Seq: e.Seq})
		}
		if m.GetTruncated() {
			all.Silent = append(all.Silent, c.AddrOf(node))
		}
	})
	for _, node := range failed {
		all.Silent = append(all.Silent, c.AddrOf(node))
	}
	return all
}

// Processes implements rollout.Cluster.
func (c RolloutCluster) Processes() string {
	if c.Directory.Gossip() == nil {
		return c.Process()
	}
	var serving []string
	for _, m := range c.Directory.Members().All() {
		if m.Up() && m.State == cluster.Ready {
			serving = append(serving, m.Process)
		}
	}
	return strconv.FormatUint(naming.Hash(serving...), 36)
}

// JavaNodes implements rollout.Cluster.
func (c RolloutCluster) JavaNodes() map[string]string {
	if !c.Directory.Clustered() {
		return nil
	}
	versions := map[string]string{}
	for _, address := range c.Directory.List.Addresses() {
		if peer := c.Directory.Java.PeerAt(address); peer != nil {
			versions[address] = peer.Version
		}
	}
	return versions
}

// SyncDocuments implements rollout.Cluster.
func (c RolloutCluster) SyncDocuments(ctx context.Context) error {
	if !c.Directory.Clustered() {
		return nil
	}
	return c.Barrier(ctx)
}

// Driver returns the ID of the node that drives the rollouts, or "".
func (c RolloutCluster) Driver() string {
	if owners := c.Directory.Owners(); len(owners) > 0 {
		return owners[0]
	}
	return ""
}

// rolloutActors lists the driver of the rollouts, which exists only while one is active.
func (in *Inspector) rolloutActors(ctx context.Context, f query.Filter) query.Listing {
	owner := in.Driver.Owner()
	if len(in.Driver.Rollouts.Active()) == 0 || !strings.Contains(driver.Identity, f.Name) || owner == "" || f.Node != "" && f.Node != owner {
		return query.Listing{}
	}
	row, err := in.Querier.Singleton(ctx, owner, driver.Kind, driver.Identity)
	return query.Single(f, row, err)
}
