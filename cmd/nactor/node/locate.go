package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"nactor/internal/files"
	"nactor/internal/settings"
)

const (
	// locateTimeout limits each wait for the address server and for DNS. Kubernetes's DNS caches
	// an old address for up to 30 s.
	locateTimeout = 2 * time.Minute
	// addressServerInterval is how often the address server is polled, as in Nacos.
	addressServerInterval = 5 * time.Second
)

// locate gets the member list, and finds the IP address at which the other nodes reach this one.
func (mb *membership) locate(ctx context.Context) error {
	if !clustered(mb.cfg) {
		return nil
	}
	if mb.cfg.AddressServer != "" {
		if err := mb.firstMemberList(ctx); err != nil {
			return err
		}
	}
	return mb.await(ctx, "this node's name to resolve to it", func() (err error) {
		mb.ip, err = mb.cfg.ResolveSelf(ctx, mb.bindAddr(), mb.leadsHere)
		return err
	})
}

// await retries f until it succeeds, for at most locateTimeout.
func (mb *membership) await(ctx context.Context, what string, f func() error) error {
	err := f()
	if err != nil {
		mb.logs.Main.Warn("waiting for "+what, "err", err)
	}
	for end := time.Now().Add(locateTimeout); err != nil; err = f() {
		if time.Now().After(end) {
			return fmt.Errorf("waited %v for %s: %w", locateTimeout, what, err)
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// bindAddr returns the listen address, which server.address may give as a name. It is invalid if
// the node listens on all addresses.
func (mb *membership) bindAddr() netip.Addr {
	if a := mb.listeners.httpListener.Addr().(*net.TCPAddr).AddrPort().Addr().Unmap(); !a.IsUnspecified() {
		return a
	}
	return netip.Addr{}
}

// leadsHere reports whether a connection to a arrives at this node, directly or through NAT. It
// borrows the actor port, which is not open yet.
func (mb *membership) leadsHere(a netip.Addr) bool {
	port := mb.cfg.RemotePort()
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: mb.bindAddr().AsSlice(), Port: port})
	if err != nil {
		return true // the start fails on this port later, with a better message
	}
	defer ln.Close()
	out, err := net.DialTimeout("tcp", netip.AddrPortFrom(a, uint16(ln.Addr().(*net.TCPAddr).Port)).String(), reachTimeout)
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

// firstMemberList gets the member list from the address server. It waits only if there is no
// earlier list to start with.
func (mb *membership) firstMemberList(ctx context.Context) error {
	err := mb.await(ctx, "the address server", func() error {
		err := mb.refreshMemberList(ctx)
		if err != nil && len(mb.cfg.Peers)+len(mb.cfg.Join) > 0 {
			mb.logs.Main.Warn("cannot get the member list from the address server; starting with the last one", "err", err)
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, warning := range mb.cfg.SetPeers(mb.memberList()) {
		mb.logs.Main.Warn(warning)
	}
	return CheckKey(mb.cfg)
}

// pollAddressServer keeps the member list current until the node stops.
func (mb *membership) pollAddressServer() {
	failing := false
	mb.every(addressServerInterval, func() {
		err := mb.refreshMemberList(mb.stopping)
		if err != nil && !failing && mb.stopping.Err() == nil {
			mb.logs.Main.Warn("cannot get the member list from the address server; keeping the last one", "err", err)
		}
		failing = err != nil
	})
}

// refreshMemberList queries the address server. After an error the list stays as it was.
func (mb *membership) refreshMemberList(ctx context.Context) error {
	peers, err := mb.cfg.FetchMembers(ctx)
	if err != nil {
		return err
	}
	if mb.gossip() != nil { // at the start, a missing key is fatal
		if err := checkKeyFor(mb.key, peers); err != nil {
			return err
		}
	}
	slices.SortFunc(peers, func(a, b settings.Peer) int { return strings.Compare(a.String(), b.String()) })
	if old := mb.fetchedPeers.Swap(&peers); old != nil && slices.Equal(*old, peers) {
		return nil
	}
	var list []string
	for _, p := range peers {
		list = append(list, p.String())
	}
	mb.logs.Main.Info("member list from the address server", "members", strings.Join(list, ","))
	if err := files.WriteAtomic(mb.cfg.MembersCache(), []byte(strings.Join(list, "\n")+"\n"), 0o600); err != nil {
		mb.logs.Main.Warn("cannot save the member list; the next start needs the address server", "err", err)
	}
	return nil
}
