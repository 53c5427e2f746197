package cutover

import (
	"context"
	"net"
	"strconv"
	"time"

	"nactor/internal/naming"
)

// No server learns of a provider that stops during the pause. Its port shows that: it accepted a connection
// when the pause began, and no longer does.

func hostPort(in *naming.Instance) string { return net.JoinHostPort(in.IP, strconv.Itoa(in.Port)) }

func hostPorts(all map[naming.Key][]*naming.Instance) map[string]bool {
	addresses := map[string]bool{}
	for _, instances := range all {
		for _, in := range instances {
			addresses[hostPort(in)] = true
		}
	}
	return addresses
}

// endStopped ends the copies whose ports have closed, and returns the pause before the next call.
func (h *handover) endStopped(ctx context.Context) time.Duration {
	h.mu.Lock()
	addresses := hostPorts(h.copies.held)
	h.mu.Unlock()
	pause := h.ports.Probe(ctx, addresses, true)
	h.end(func(_ naming.Key, in *naming.Instance) bool { return h.ports.Closed(hostPort(in)) })
	return pause
}
