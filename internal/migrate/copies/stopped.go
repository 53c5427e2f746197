package copies

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/network"
)

// Ports finds the providers that stop while their clients move, of which no server learns. The port of
// such a provider has accepted a connection, and no longer does. The zero value is ready to use, by one
// goroutine at a time.
type Ports struct{ ports network.Ports }

// Record notes which ports are open, before the clients leave.
func (p *Ports) Record(ctx context.Context, all map[naming.Key][]*naming.Instance) {
	p.Check(ctx, flatten(all), false)
}

// Check probes the ports of some instances. It returns a test for the instances that have stopped, and the
// pause before the next call. Unless their clients are moving, it only notes which ports have opened.
func (p *Ports) Check(ctx context.Context, instances []*naming.Instance, moving bool) (hasStopped func(*naming.Instance) bool, pause time.Duration) {
	addresses := map[string]bool{}
	for _, in := range instances {
		addresses[hostPort(in)] = true
	}
	pause = p.ports.Probe(ctx, addresses, moving)
	return func(in *naming.Instance) bool { return addresses[hostPort(in)] && p.ports.Closed(hostPort(in)) }, pause
}

func hostPort(in *naming.Instance) string { return net.JoinHostPort(in.IP, strconv.Itoa(in.Port)) }

func flatten(all map[naming.Key][]*naming.Instance) []*naming.Instance {
	return slices.Concat(slices.Collect(maps.Values(all))...)
}
