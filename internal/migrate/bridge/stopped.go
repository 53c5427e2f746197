package bridge

import (
	"context"

	"nactor/internal/migrate/copies"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// removeStopped has the leader remove the mirrored instances whose ports have closed, until ctx is done.
// At the end of a takeover, the remote's lists are frozen, so nothing else shows that an application has stopped.
func (b *Bridge) removeStopped(ctx context.Context, t *takeover) {
	var ports copies.Ports
	isAwaited := func(in *naming.Instance) bool { return in.Client.IsMirror() && in.Enabled }
	for pause := pollInterval; wake.Sleep(ctx, pause) == nil; {
		var awaited []*naming.Instance
		if b.cfg.Role() == RoleLeader {
			for _, in := range b.takenOver() {
				if isAwaited(in) {
					awaited = append(awaited, in)
				}
			}
		}
		s := b.current()
		listsAreStale := t.frozen.Load() || s == nil || !s.connected()
		var hasStopped func(*naming.Instance) bool
		hasStopped, pause = ports.Check(ctx, awaited, listsAreStale)
		for key, in := range b.takenOver() {
			if !hasStopped(in) || !isAwaited(in) {
				continue
			}
			if execute(ctx, b.cfg.Registry, key, naming.Unmirror(in)) == nil { // or in the next round
				b.cfg.Logger.Info("removed an instance that has stopped before it could move here", "service", key.String(), "instance", instancePart(in))
			}
		}
	}
}
