package access

import (
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"nactor/internal/logging"
	"nactor/internal/sys/ipaddr"
)

// ProtectedMode keeps the internet out of a server whose operator has not decided on authentication.
type ProtectedMode struct {
	Logger *slog.Logger
	// OwnNetworks returns the networks that are served although their addresses may be public.
	OwnNetworks func() []netip.Prefix

	mu       sync.Mutex
	networks []netip.Prefix
	loadedAt time.Time
	logLimit logging.Limiter
}

// networksTTL is how long the result of [ProtectedMode].OwnNetworks is cached.
const networksTTL = time.Second

// CheckPeer returns an error if the server is in protected mode, and does not serve an address.
func (c *Control) CheckPeer(peer netip.Addr) error {
	p := c.cfg.Protected
	if p == nil || !ipaddr.IsPublic(peer) || p.isOwn(peer) {
		return nil
	}
	err := fmt.Errorf("%s is a public address, and this server has no authentication. To serve it, turn authentication on "+
		"(docs/authentication.md#enable-authentication), or set nacos.core.auth.enabled=false explicitly to serve everyone without a login", peer)
	if skipped, ok := p.logLimit.AllowWithCount(time.Now(), time.Minute); ok {
		p.Logger.Warn("rejected a request in protected mode", "reason", err, "earlier", skipped)
	}
	return err
}

func (p *ProtectedMode) isOwn(peer netip.Addr) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.loadedAt) > networksTTL {
		p.networks = p.OwnNetworks()
		p.loadedAt = time.Now()
	}
	return slices.ContainsFunc(p.networks, func(n netip.Prefix) bool { return n.Contains(peer) })
}
