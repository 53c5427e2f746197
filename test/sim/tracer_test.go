package sim

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
)

// log returns a logger that writes to the trace. An error fails the test.
func (w *world) log(n *node) *slog.Logger { return slog.New(tracer{n}) }

type tracer struct{ *node }

// Enabled implements slog.Handler.
func (t tracer) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo && t.host.Alive()
}

// Handle implements slog.Handler.
func (t tracer) Handle(_ context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "health check changed") {
		return nil // nothing listens at the persistent instances
	}
	var b strings.Builder
	r.Attrs(func(a slog.Attr) bool {
		fmt.Fprintf(&b, " %s=%v", a.Key, a.Value)
		return true
	})
	t.w.trace("%s %v %s%s", t.name, r.Level, r.Message, b.String())
	if r.Level >= slog.LevelError && !t.flags.mayFail {
		t.w.t.Errorf("%s: %s%s", t.name, r.Message, b.String())
	}
	return nil
}

// WithAttrs implements slog.Handler.
func (t tracer) WithAttrs([]slog.Attr) slog.Handler { return t }

// WithGroup implements slog.Handler.
func (t tracer) WithGroup(string) slog.Handler { return t }
