package cluster

import (
	"context"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"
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

// logWriter forwards serf's and memberlist's log lines to the node's log. Each line starts with a
// level in brackets.
type logWriter struct {
	log *slog.Logger

	mu     sync.Mutex
	warned map[string]time.Time // by the first words of a message
}

// serfWarnInterval limits the warnings: an error such as a full disk repeats with every event.
const serfWarnInterval = 30 * time.Second

// Write logs as warnings serf's errors, its lost messages, and memberlist's errors on its own sockets. The rest
// is at debug level: memberlist logs every attempt to reach a dead node, and the membership reports the outcome.
func (w *logWriter) Write(line []byte) (int, error) {
	text, level := strings.TrimSpace(string(line)), slog.LevelDebug
	isError := strings.HasPrefix(text, "[ERR] serf:") || strings.HasPrefix(text, "[ERR] memberlist: Error ")
	if (isError || strings.HasSuffix(text, "dropping messages!")) && w.due(text) {
		level = slog.LevelWarn
	}
	if _, rest, ok := strings.Cut(text, "] "); ok {
		text = rest
	}
	w.log.Log(context.Background(), level, text)
	return len(line), nil
}

// due reports whether no message of this kind was logged recently.
func (w *logWriter) due(text string) bool {
	words := strings.SplitN(text, " ", 7)
	kind := strings.Join(words[:min(len(words), 6)], " ")
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.warned, func(_ string, at time.Time) bool { return time.Since(at) >= serfWarnInterval })
	if _, recent := w.warned[kind]; recent {
		return false
	}
	if w.warned == nil {
		w.warned = map[string]time.Time{}
	}
	w.warned[kind] = time.Now()
	return true
}
