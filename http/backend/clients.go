package backend

import (
	"context"
	"time"

	"nactor/actors/connections"
	"nactor/actors/push"
	"nactor/cluster/members"
	"nactor/http"
	"nactor/internal/errdefs"
	"nactor/internal/grpc"
	"nactor/internal/healthcheck"
	"nactor/internal/sys/files"
)

// Loader implements [http.Loader], with which operators inspect and rebalance client connections.
type Loader struct {
	Server      *grpc.Server // nil when running as 1.x
	Port        int          // of Server
	Connections *connections.Clients
	Directory   *members.Directory
}

// Clients implements [http.Loader].
func (l Loader) Clients() (out []http.Client) {
	if l.Server == nil {
		return nil
	}
	for _, c := range l.Server.Clients() {
		out = append(out, l.clientOf(c))
	}
	return out
}

// Count implements [http.Loader].
func (l Loader) Count() (n int) {
	if l.Server != nil {
		n, _ = l.Server.Count()
	}
	return n
}

// Client implements [http.Loader].
func (l Loader) Client(id string) (_ http.Client, found bool) {
	if l.Server == nil {
		return http.Client{}, false
	}
	c, found := l.Server.Client(id)
	return l.clientOf(c), found
}

func (l Loader) clientOf(c grpc.ClientInfo) http.Client {
	return http.Client{
		ID: c.ID, Addr: c.Addr, ClientIP: c.ClientIP, Port: l.Port, Version: c.Version, App: c.App, Tenant: c.Tenant,
		Labels: c.Labels, Since: c.Since, LastActive: c.LastActive,
	}
}

// Loads implements [http.Loader].
func (l Loader) Loads(ctx context.Context) (out []http.ClientLoad) {
	for _, x := range l.Connections.Loads(ctx) {
		if x.Serving {
			out = append(out, http.ClientLoad{
				Address: l.Directory.AddrOf(x.Node), All: x.All, SDK: x.SDK, Limits: x.Limits,
				Load: x.Load, Release: x.Release, DiskFree: x.DiskFree,
			})
		}
	}
	return out
}

// Reset implements [http.Loader].
func (l Loader) Reset(id, redirect string) {
	if l.Server != nil {
		l.Server.Reset(id, grpc.Redirect(redirect))
	}
}

// Shrink implements [http.Loader].
func (l Loader) Shrink(ctx context.Context, address string, keep int, redirect string) error {
	id := l.Directory.ID
	if address != l.Directory.Addr {
		id = l.Directory.IDOf(address)
	}
	if id == "" {
		return errdefs.NotFound("%s is not a member of this cluster", address)
	}
	return l.Connections.Shrink(ctx, id, keep, redirect)
}

// LocalClients has the handlers of a [connections.Server], through which the Loader of any node queries
// and sheds this node's client connections.
type LocalClients struct {
	Server  *grpc.Server
	Limits  *grpc.LimitFile
	Release string
	DataDir string
}

// Load returns the connection counts.
func (c LocalClients) Load() connections.Load {
	out := connections.Load{Load: http.HostLoad(), Limits: c.Limits.Limits().String(), Release: c.Release}
	out.DiskFree, _ = files.Free(c.DataDir) // zero if unknown
	out.All, out.SDK = c.Server.Count()
	return out
}

// Shrink redirects clients until keep are left.
func (c LocalClients) Shrink(keep int, redirect string) {
	c.Server.Shrink(keep, grpc.Redirect(redirect))
}

// PushStats combines the statistics of UDP and gRPC pushes.
func PushStats(udp push.Stats, rpc grpc.PushStats) http.PushStats {
	out := http.PushStats{
		Sent:    udp.Sent + rpc.Sent,
		Failed:  udp.Failed + rpc.Failed,
		Acked:   udp.Acked + rpc.Acked,
		MaxCost: max(udp.MaxCost, rpc.MaxLatency),
		AvgCost: udp.AvgCost,
	}
	if out.Acked > 0 {
		out.AvgCost = (udp.AvgCost*time.Duration(udp.Acked) + rpc.TotalLatency) / time.Duration(out.Acked)
	}
	return out
}

// CheckStats converts the number of health checks by type.
func CheckStats(s healthcheck.Stats) http.CheckStats {
	return http.CheckStats{TCP: s.TCP, HTTP: s.HTTP, MySQL: s.MySQL}
}
