package node

import (
	"context"
	"net/netip"
	"time"

	"nactor/actors/actorpb"
	"nactor/internal/audit"
	"nactor/internal/auth"
)

// localChanges returns this node's recent changes, for other nodes.
func (l *listeners) localChanges() (out []*actorpb.AuditEntry) {
	for _, c := range l.platform.access.Audit().Changes() {
		out = append(out, &actorpb.AuditEntry{
			Time: c.Time.UnixNano(), User: c.User, From: c.From.String(), What: c.What, Status: int32(c.Status),
			Target: &actorpb.Key{Namespace: c.Target.Namespace, Group: c.Target.Group, Name: c.Target.Name}, Config: c.Target.Kind == auth.Config,
		})
	}
	return out
}

// changes implements http.Config.Changes.
func (l *listeners) changes(ctx context.Context) (byNode map[string][]audit.Change, missing []string) {
	byNode = map[string][]audit.Change{l.membership.Self().Address(): l.platform.access.Audit().Changes()}
	others, failed := l.registry.services.Querier.Changes(ctx)
	for id, entries := range others {
		node := l.membership.addrOf(id)
		for _, e := range entries {
			from, _ := netip.ParseAddr(e.From)
			target := auth.Resource{Namespace: e.Target.GetNamespace(), Group: e.Target.GetGroup(), Name: e.Target.GetName()}
			if e.Config {
				target.Kind = auth.Config
			}
			byNode[node] = append(byNode[node], audit.Change{
				Time: time.Unix(0, e.Time), User: e.User, From: from, What: e.What, Target: target, Status: int(e.Status),
			})
		}
	}
	for _, id := range failed {
		missing = append(missing, l.membership.addrOf(id))
	}
	return byNode, missing
}
