package backend

import (
	"context"

	"nactor/actors/query"
	"nactor/cluster/members"
	"nactor/internal/outage"
)

// OutagePeers returns the other live nodes.
func OutagePeers(querier *query.Querier, d *members.Directory) (peers []outage.Peer) {
	for _, id := range d.LivePeers() {
		peers = append(peers, outage.Peer{
			Address: d.AddrOf(id),
			Ask:     func(ctx context.Context, q []byte) ([]byte, error) { return querier.Outages(ctx, id, q) },
		})
	}
	return peers
}
