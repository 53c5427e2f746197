package bridge

import (
	"context"
	"sync/atomic"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/naming"
)

// In a takeover, a 1.x client has connections to both sides, and can change its instance over either. So the
// instance stays on the remote until that has frozen its lists.

const (
	// forwardTimeout is shorter than any SDK's wait for a heartbeat.
	forwardTimeout = time.Second
	// maxRejection is how long the remote may reject heartbeats, as it does before the freeze. Even without its
	// health check, it drops an instance after three minutes.
	maxRejection = 90 * time.Second
)

// beatForwarder sends the heartbeats of mirrored instances to the remote.
type beatForwarder struct {
	remote       atomic.Pointer[nacos.Server] // nil while it is unreachable
	failingSince atomic.Pointer[time.Time]
}

// ForwardBeat sends the heartbeat of a mirrored instance to the remote, and reports whether the instance stays there.
func (b *Bridge) ForwardBeat(ctx context.Context, key naming.Key, mirrored *naming.Instance) bool {
	t := b.takeover.Load()
	if t == nil || t.frozen.Load() {
		return false
	}
	remote := t.beats.remote.Load()
	if remote == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	return t.beats.stays(remote.API.Beat(ctx, key, mirrored))
}

// stays judges the outcome of a forwarded heartbeat.
func (f *beatForwarder) stays(known bool, err error) bool {
	if err == nil {
		f.failingSince.Store(nil)
		return known
	}
	now := time.Now()
	f.failingSince.CompareAndSwap(nil, &now)
	since := f.failingSince.Load()
	return since == nil || now.Sub(*since) < maxRejection
}
