package members

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// locateTimeout limits each wait for the address server and for DNS. Kubernetes's DNS caches an old
// address for up to 30 s.
const locateTimeout = 2 * time.Minute

// Locate returns the IP address at which the other nodes reach this one, which the settings may give
// as a name. bind is the listen address, and is invalid if the node listens on all.
func Locate(ctx context.Context, cfg *settings.Config, bind netip.Addr, log *slog.Logger) (ip netip.Addr, err error) {
	err = await(ctx, log, "this node's name to resolve to it", func() (err error) {
		ip, err = cfg.ResolveSelf(ctx, bind, func(a netip.Addr) bool { return leadsHere(a, bind, cfg.ActorPort()) })
		return err
	})
	return ip, err
}

// await retries f until it succeeds, for at most locateTimeout.
func await(ctx context.Context, log *slog.Logger, what string, f func() error) error {
	err := f()
	if err != nil {
		log.Warn("waiting for "+what, "err", err)
	}
	for end := time.Now().Add(locateTimeout); err != nil; err = f() {
		if time.Now().After(end) {
			return fmt.Errorf("waited %v for %s: %w", locateTimeout, what, err)
		}
		if wake.Sleep(ctx, time.Second) != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// leadsHere reports whether a connection to a arrives at this node, directly or through NAT. It
// borrows a port that is not open yet.
func leadsHere(a, bind netip.Addr, port int) bool {
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: bind.AsSlice(), Port: port})
	if err != nil {
		return true // the start fails on this port later, with a better message
	}
	defer ln.Close()
	target := netip.AddrPortFrom(a, uint16(ln.Addr().(*net.TCPAddr).Port))
	out, err := net.DialTimeout("tcp", target.String(), reachTimeout)
	if err != nil {
		return false
	}
	defer out.Close()
	_ = ln.SetDeadline(time.Now().Add(reachTimeout)) // fails only if ln is closed
	in, err := ln.Accept()
	if err != nil {
		return false
	}
	in.Close()
	return true
}
