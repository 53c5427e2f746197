package node

import (
	"context"
	"log/slog"
	"net"

	"nactor/cluster/gossipport"
	"nactor/cluster/guard"
	"nactor/cluster/members"
	"nactor/internal/migrate/cutover"
	"nactor/internal/settings"
)

// cutoverLink implements [cutover.Link] with the guard of the ports between nodes.
type cutoverLink struct{ key guard.Key }

// NewCutoverLink returns the link for the cluster key of a home.
func NewCutoverLink(cfg *settings.Config) (cutover.Link, error) {
	key, err := members.Key(cfg)
	return cutoverLink{key}, err
}

func (l cutoverLink) Dial(ctx context.Context, address string) (net.Conn, error) {
	return guard.Dial(ctx, address, l.key)
}

func (l cutoverLink) Guard(inner net.Listener) net.Listener {
	return guard.NewListener(inner, l.key, guard.Filter{Logger: slog.New(slog.DiscardHandler)})
}

func (l cutoverLink) Release(ctx context.Context, address string) error {
	return gossipport.Release(ctx, address, l.key)
}
