package backend

import (
	"context"
	"slices"
	"strings"
	"sync"

	"nactor/actors/query"
	"nactor/internal/adminapi"
)

// summedActors is how many actors of a kind make up the rate of a node that reports no total.
const summedActors = 200

// summary sums up the actors of each node that responds.
func (in *Inspector) summary(ctx context.Context) (nodes []adminapi.ActorNode) {
	var grains, active, clients, coordinator query.Listing
	var wg sync.WaitGroup
	busiest := query.Filter{Sort: "rate", Limit: summedActors}
	wg.Go(func() { grains = in.Querier.Actors(ctx, busiest) })
	wg.Go(func() { active = in.Querier.Actors(ctx, query.Filter{Active: new(true)}) })
	wg.Go(func() { clients = in.Clients.Actors(ctx, busiest) })
	wg.Go(func() { coordinator = in.Upgrade.Actors(ctx, query.Filter{}) })
	wg.Wait()
	for id, g := range grains.Nodes {
		if slices.Contains(active.Silent, id) || slices.Contains(clients.Silent, id) {
			continue
		}
		c := clients.Nodes[id]
		nodes = append(nodes, adminapi.ActorNode{
			Node:        in.Directory.AddrOf(id),
			Grains:      g.Total,
			Active:      min(active.Nodes[id].Total, g.Total), // counted a second earlier
			Clients:     c.Total,
			Rate:        g.Rate + c.Rate,
			Coordinator: slices.ContainsFunc(coordinator.Actors, func(a query.Actor) bool { return a.Node == id }),
		})
	}
	slices.SortFunc(nodes, func(a, b adminapi.ActorNode) int { return strings.Compare(a.Node, b.Node) })
	return nodes
}
