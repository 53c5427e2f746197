package bridge

import (
	"context"
	"slices"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// A 1.x client subscribes here only with its next poll, and over an open connection it goes on polling the
// remote's frozen lists. So the leader pushes to the remote's subscribers as soon as the remote no longer does.

const (
	subscribersInterval = 5 * time.Second
	// repushInterval is shorter than a poll's. The Java SDK ignores the response to a poll that follows a push.
	repushInterval = 4 * time.Second
)

// subscribers are the UDP subscribers of each service.
type subscribers map[naming.Key][]naming.Subscriber

// readSubscribers keeps those of a takeover current, until ctx is done.
func (b *Bridge) readSubscribers(ctx context.Context, t *takeover) {
	byServer := map[string][]naming.Subscription{}
	for pause := pollInterval; wake.Sleep(ctx, pause) == nil; {
		pause = pollInterval
		if b.cfg.Role() != RoleLeader || t.frozen.Load() || t.beats.remote.Load() == nil {
			continue
		}
		start := time.Now()
		settings, _ := b.claims.settings.Load()
		all := subscribers{}
		for i, address := range settings.addresses() {
			if read, err := b.subscriptionsAt(ctx, *settings, i); err == nil {
				byServer[address] = read
			} else {
				b.cfg.Logger.Debug("cannot read the subscribers of a remote server", "server", address, "err", err)
			}
			for _, s := range byServer[address] {
				if settings.selects(s.Key) {
					all[s.Key] = append(all[s.Key], s.Subscriber)
				}
			}
		}
		t.subscribers.Store(&all)
		pause = max(subscribersInterval, listBackoffFactor*time.Since(start))
	}
}

func (b *Bridge) subscriptionsAt(ctx context.Context, settings Settings, serverIndex int) ([]naming.Subscription, error) {
	s, err := b.newSession(settings, serverIndex)
	if err != nil {
		return nil, err
	}
	defer s.server.Close()
	if _, err := s.server.State(ctx); err != nil { // it finds the context path
		return nil, err
	}
	keys := slices.DeleteFunc(slices.Collect(b.cfg.Views.Services("")), func(key naming.Key) bool { return !settings.selects(key) })
	return s.server.UDPSubscriptions(ctx, keys, len(settings.addresses()) == 1)
}

// pushToSubscribers does so while a frozen remote runs, until ctx is done.
func (b *Bridge) pushToSubscribers(ctx context.Context, t *takeover) {
	for pause := pollInterval; wake.Sleep(ctx, pause) == nil; {
		pause = pollInterval
		if all := t.subscribers.Load(); all != nil && t.frozen.Load() && t.beats.remote.Load() != nil {
			for key, list := range *all {
				b.cfg.Push(key, list)
			}
			pause = repushInterval
		}
	}
}
