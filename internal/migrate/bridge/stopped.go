package bridge

import (
	"context"

	"nactor/internal/naming"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

// At the end of a takeover, no server learns of an application that stops before it has moved here. Its
// port shows that: it accepted a connection earlier, and no longer does.

// removeStopped has the leader remove the mirrored instances whose ports have closed, until ctx is done.
func (b *Bridge) removeStopped(ctx context.Context, t *takeover) {
	ps, sem := network.Ports{}, make(chan struct{}, maxInFlight)
	awaited := func(in *naming.Instance) bool { return in.Client.IsMirror() && in.Enabled }
	for pause := pollInterval; wake.Sleep(ctx, pause) == nil; {
		addresses := map[string]bool{}
		if b.cfg.Role() == RoleLeader {
			for _, in := range b.takenOver() {
				if awaited(in) {
					addresses[instancePart(in)] = true
				}
			}
		}
		s := b.current()
		stale := t.frozen.Load() || s == nil || !s.connected() // the remote's lists
		pause = ps.Probe(ctx, addresses, stale)
		for key, in := range b.takenOver() {
			if !addresses[instancePart(in)] || !ps.Closed(instancePart(in)) || !awaited(in) {
				continue
			}
			if executeAll(ctx, b.cfg.Registry, sem, key, []naming.Command{naming.Unmirror(in)}) == nil { // or in the next round
				b.cfg.Logger.Info("removed an instance that has stopped before it could move here", "service", key.String(), "instance", instancePart(in))
			}
		}
	}
}
