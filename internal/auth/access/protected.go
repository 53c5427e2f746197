package access

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"nactor/internal/logging"
	"nactor/internal/sys/ipaddr"
	"nactor/internal/sys/network"
)

// ProtectedMode keeps the internet out of a server whose operator has not decided on authentication.
type ProtectedMode struct {
	Logger    *slog.Logger
	Perimeter network.Perimeter

	logLimit logging.Limiter
}

// clientHeaders are those in which proxies name their clients.
var clientHeaders = []string{
	"X-Forwarded-For", "X-Real-IP", "Forwarded", "X-Original-Forwarded-For", "X-Envoy-External-Address", "X-Client-IP", "True-Client-IP", "CF-Connecting-IP",
}

// NamesClient reports whether a proxy names its client in a header.
func NamesClient(header []byte) bool {
	return slices.ContainsFunc(clientHeaders, func(name string) bool { return len(header) == len(name) && strings.EqualFold(string(header), name) })
}

// Protected reports whether the server is in protected mode.
func (c *Control) Protected() bool { return c.cfg.Protected != nil }

// CheckPeer returns an error if the server is in protected mode, and does not serve an address.
func (c *Control) CheckPeer(peer netip.Addr) error {
	p := c.cfg.Protected
	if p == nil || p.Perimeter.Contains(peer) {
		return nil
	}
	err := fmt.Errorf("%s is a public address, and this server has no authentication. To serve it, turn authentication on "+
		"(docs/authentication.md#enable-authentication), add its network to nactor.auth.allowed-networks, "+
		"or set nacos.core.auth.enabled=false explicitly to serve everyone without a login", peer)
	if skipped, ok := p.logLimit.AllowWithCount(time.Now(), time.Minute); ok {
		p.Logger.Warn("rejected a request in protected mode", "reason", err, "earlier", skipped)
	}
	return err
}

// CheckForwarded is [Control.CheckPeer] for each client in the value of a header that [NamesClient]. It
// need not know which proxies to trust, because a forged header can only lock out its sender.
func (c *Control) CheckForwarded(value string) error {
	for item := range strings.FieldsFuncSeq(value, func(r rune) bool { return r == ',' || r == ';' || r == ' ' || r == '\t' }) {
		if client, ok := forwardedClient(item); ok {
			if err := c.CheckPeer(client); err != nil {
				return err
			}
		}
	}
	return nil
}

// forwardedClient parses an address with or without a port, or the parameter "for" of RFC 7239.
func forwardedClient(item string) (netip.Addr, bool) {
	if name, value, isParameter := strings.Cut(item, "="); isParameter && strings.EqualFold(name, "for") {
		item = strings.Trim(value, `"`)
	}
	if host, _, err := net.SplitHostPort(item); err == nil {
		item = host
	}
	return ipaddr.Parse(item)
}
