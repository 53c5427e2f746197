package access

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"nactor/internal/auth"
)

// Change is a request that changed something, or tried to, as the audit log records it.
type Change struct {
	Time   time.Time
	User   string
	From   netip.Addr
	What   string        // the request, without content or secrets
	Target auth.Resource // the service or config, if the request names one
	Status int           // HTTP status
}

// MaxChanges is how many changes a node keeps in memory.
const MaxChanges = 1000

type changeLog struct {
	mu     sync.Mutex
	recent []Change // oldest first
}

// AuditChange writes a change to the audit log. It sets the time.
func (c *Control) AuditChange(x Change) {
	x.Time = c.cfg.Now()
	c.cfg.Audit.LogAttrs(context.Background(), slog.LevelInfo, "change",
		slog.String("user", x.User), slog.String("from", x.From.String()), slog.String("what", x.What), slog.Int("status", x.Status))
	c.changes.mu.Lock()
	defer c.changes.mu.Unlock()
	c.changes.recent = append(c.changes.recent[max(0, len(c.changes.recent)-MaxChanges+1):], x)
}

// Changes returns this node's latest changes since it started, oldest first.
func (c *Control) Changes() []Change {
	c.changes.mu.Lock()
	defer c.changes.mu.Unlock()
	return slices.Clone(c.changes.recent)
}
