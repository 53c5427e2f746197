package guard

import (
	"log/slog"
	"maps"
	"sync"
	"time"
)

// logInterval is the minimum time between log lines about rejections, so that an attacker cannot
// fill the disk.
const logInterval = time.Minute

// rejections counts a port's rejections by reason.
type rejections struct {
	log  *slog.Logger
	port string

	mu         sync.Mutex
	counts     map[string]uint64
	lastLogged time.Time
	suppressed uint64 // rejections since the last log line
}

func newRejections(log *slog.Logger, port string) *rejections {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &rejections{log: log, port: port, counts: map[string]uint64{}}
}

// count counts a rejection without logging it.
func (t *rejections) count(reason string) {
	t.mu.Lock()
	t.counts[reason]++
	t.mu.Unlock()
}

// record counts a rejection and logs it, at most once per logInterval. detail is formatted only if
// it is logged.
func (t *rejections) record(reason, peer string, detail any) {
	t.mu.Lock()
	t.counts[reason]++
	now := time.Now()
	if !t.lastLogged.IsZero() && now.Sub(t.lastLogged) < logInterval {
		t.suppressed++
		t.mu.Unlock()
		return
	}
	suppressed := t.suppressed
	t.lastLogged, t.suppressed = now, 0
	t.mu.Unlock()
	t.log.Warn("rejected traffic on a cluster port", "port", t.port, "peer", peer, "reason", reason, "detail", detail,
		"refused_since_last_line", suppressed)
}

// Rejected returns a copy of the rejection counts, by reason.
func (t *rejections) Rejected() map[string]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.counts)
}
