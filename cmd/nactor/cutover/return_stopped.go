package cutover

import (
	"context"
	"maps"
	"net"
	"strconv"
	"syscall"

	"nactor/internal/naming"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
)

// No server learns of a provider that stops during the pause. Its port shows that: it refuses connections,
// and did not when the pause began. A refusal alone may come from a firewall, and a timeout from overload.

func hostPort(in *naming.Instance) string { return net.JoinHostPort(in.IP, strconv.Itoa(in.Port)) }

// findListening returns the addresses of the instances that accept a connection.
func findListening(ctx context.Context, saved map[naming.Key][]*naming.Instance) map[string]bool {
	addresses := map[string]bool{}
	for _, instances := range saved {
		for _, in := range instances {
			addresses[hostPort(in)] = true
		}
	}
	return dialAll(ctx, addresses, func(err error) bool { return err == nil })
}

func findRefusing(ctx context.Context, addresses map[string]bool) map[string]bool {
	return dialAll(ctx, addresses, func(err error) bool { return errno.Is(err, syscall.ECONNREFUSED) })
}

// dialAll connects to each address once, and returns those with a selected result.
func dialAll(ctx context.Context, addresses map[string]bool, selected func(error) bool) map[string]bool {
	found := map[string]bool{}
	for address, err := range network.Probe(ctx, maps.Keys(addresses), copyInterval) {
		if selected(err) {
			found[address] = true
		}
	}
	return found
}
