package cluster

import (
	"context"
	"log/slog"
	"strings"
)

// warnHandler passes only Proto.Actor's warnings and errors to the node's log, because it logs
// every gossip round and lost message at info level. It also drops the errors logged for each
// failed attempt to reach a peer: the membership reports unreachable peers.
type warnHandler struct{ slog.Handler }

// Enabled implements slog.Handler.
func (w warnHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && w.Handler.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (w warnHandler) Handle(ctx context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "Endpoint") {
		return nil
	}
	return w.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (w warnHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return warnHandler{w.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (w warnHandler) WithGroup(name string) slog.Handler {
	return warnHandler{w.Handler.WithGroup(name)}
}
