package query

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Diagnostics has what only this node knows, for operators on any node.
type Diagnostics struct {
	Checks  func(naming.Key) []naming.CheckResult // of the unhealthy instances of a service
	Silence func(naming.Key, naming.Addr) time.Duration
	Changes func() []*actorpb.AuditEntry
	Events  func(ctx context.Context, query []byte) ([]byte, error)
	Samples func() []byte // the metrics of the last hour
	Outages func(query []byte) []byte
}

// HandleDiagnostics sets what responds to the queries in this file.
func (a *Querier) HandleDiagnostics(d Diagnostics) { Handle(a, d.respond) }

func (d Diagnostics) respond(ctx context.Context, q *actorpb.DiagnosticsQuery) *actorpb.DiagnosticsAnswer {
	out := &actorpb.DiagnosticsAnswer{}
	if q.Changes {
		out.Changes = d.Changes()
	}
	if q.Samples {
		out.Samples = d.Samples()
	}
	if d.Events != nil && len(q.Events) > 0 {
		out.Events, _ = d.Events(ctx, q.Events) // the sender names this node as missing
	}
	if d.Outages != nil && len(q.Outages) > 0 {
		out.Outages = d.Outages(q.Outages)
	}
	if q.Silence != nil && q.Instance != nil {
		out.Silence = int64(d.Silence(q.Silence.Naming(), q.Instance.Naming()))
	}
	if q.Checks != nil {
		checks := d.Checks(q.Checks.Naming())
		for _, c := range checks[:min(len(checks), maxInstances)] {
			out.Checks = append(out.Checks, &actorpb.CheckResult{Addr: actorpb.FromAddr(c.Addr), Time: c.Time.UnixNano(), Output: c.Output})
		}
	}
	return out
}

// Checks returns the latest health checks of a service's unhealthy instances, or none if its owner
// does not respond.
func (a *Querier) Checks(ctx context.Context, key naming.Key) []naming.CheckResult {
	m, _ := One[*actorpb.DiagnosticsAnswer](ctx, a, cmp.Or(a.cfg.Owner(key), a.cfg.Self), func(id uint64) proto.Message {
		return &actorpb.DiagnosticsQuery{Id: id, Checks: actorpb.FromKey(key)}
	})
	var out []naming.CheckResult
	for _, c := range m.GetChecks() {
		out = append(out, naming.CheckResult{Addr: c.Addr.Naming(), Time: time.Unix(0, c.Time), Output: c.Output})
	}
	return out
}

// Silence returns the time since an instance's last heartbeat. It is 0 if the instance has sent none
// regularly, or its owner does not say.
func (a *Querier) Silence(ctx context.Context, key naming.Key, addr naming.Addr) time.Duration {
	m, _ := One[*actorpb.DiagnosticsAnswer](ctx, a, cmp.Or(a.cfg.Owner(key), a.cfg.Self), func(id uint64) proto.Message {
		return &actorpb.DiagnosticsQuery{Id: id, Silence: actorpb.FromKey(key), Instance: actorpb.FromAddr(addr)}
	})
	return time.Duration(m.GetSilence())
}

// Samples returns the samples of the other nodes that respond.
func (a *Querier) Samples(ctx context.Context) (all [][]byte) {
	All(ctx, a, "", func(id uint64) proto.Message { return &actorpb.DiagnosticsQuery{Id: id, Samples: true} },
		func(_ string, m *actorpb.DiagnosticsAnswer) { all = append(all, m.Samples) })
	return all
}

// Changes returns the recent audit entries of the other nodes by id, and the nodes that did not
// respond.
func (a *Querier) Changes(ctx context.Context) (byNode map[string][]*actorpb.AuditEntry, failed []string) {
	byNode = map[string][]*actorpb.AuditEntry{}
	failed = All(ctx, a, "", func(id uint64) proto.Message { return &actorpb.DiagnosticsQuery{Id: id, Changes: true} },
		func(node string, m *actorpb.DiagnosticsAnswer) { byNode[node] = m.Changes })
	return byNode, failed
}

// Events sends a search of the timeline to another node, and returns its response.
func (a *Querier) Events(ctx context.Context, node string, query []byte) ([]byte, error) {
	if !slices.Contains(a.cfg.Nodes(), node) {
		return nil, errdefs.Unavailable("node %s is not reachable", node)
	}
	m, err := One[*actorpb.DiagnosticsAnswer](ctx, a, node, func(id uint64) proto.Message {
		return &actorpb.DiagnosticsQuery{Id: id, Events: query}
	})
	if err == nil && len(m.Events) == 0 {
		err = errdefs.Unavailable("node %s has no timeline, or could not search it", node)
	}
	return m.GetEvents(), err
}

// Outages requests another node's report of outages.
func (a *Querier) Outages(ctx context.Context, node string, query []byte) ([]byte, error) {
	m, err := One[*actorpb.DiagnosticsAnswer](ctx, a, node, func(id uint64) proto.Message {
		return &actorpb.DiagnosticsQuery{Id: id, Outages: query}
	})
	return m.GetOutages(), err
}
