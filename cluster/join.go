package cluster

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/serf/serf"

	"nactor/internal/logging"
)

// Seed is a node to join: the gossip addresses (host:port) that it may have, the likeliest first.
type Seed []string

// Tunnel is a second way for gossip streams, to nodes whose gossip port is open for UDP only.
// Package gossipport implements it.
type Tunnel interface {
	// Tunneled reports whether this node is such a node.
	Tunneled() bool
	// ViaTunnel returns the form of a gossip address that makes serf take that way.
	ViaTunnel(addr string) string
}

// joinLoop keeps retrying the missing seeds, also after a partition: serf reconnects only to
// members that it has seen before.
func (m *Membership) joinLoop() {
	t := time.NewTicker(joinInterval)
	defer t.Stop()
	var logLimit logging.Limiter
	for {
		m.rebroadcast()
		if m.cfg.Tunnel != nil && m.cfg.Tunnel.Tunneled() != m.Self().Tunneled {
			m.Announce(func(self *Member) { self.Tunneled = true }) // it never changes back
		}
		if missing, err := m.joinMissing(); err != nil && logLimit.Allow(time.Now(), joinLogInterval) {
			m.cfg.Logger.Warn("cannot reach these nodes yet, will try again", "serf", strings.Join(missing, ","), "err", err)
		}
		m.alone.Store(m.serf.NumNodes() == 1)
		select {
		case <-t.C:
		case <-m.ctx.Done():
			return
		}
	}
}

// joinMissing joins the seeds that are not live members. If none responds, it returns them and why.
func (m *Membership) joinMissing() (missing []string, err error) {
	joined := false
	for _, seed := range m.cfg.Seeds() {
		if m.Self().State == Leaving || m.isLive(seed) {
			continue
		}
		failure := m.join(seed)
		missing, err, joined = append(missing, seed[0]), errors.Join(err, failure), joined || failure == nil
	}
	if joined {
		return nil, nil
	}
	return missing, err
}

// join tries each way to a seed until one works, and returns the error of the first.
func (m *Membership) join(seed Seed) (first error) {
	var ways [][]string
	anyLive := false
	for _, addr := range seed {
		addrs, err := m.resolve(addr)
		if err != nil {
			first = cmp.Or(first, err)
			break // the other addresses have the same host
		}
		// A name may stand for all nodes, like a headless Service. The live ones need no join.
		resolved := len(addrs)
		addrs = slices.DeleteFunc(addrs, func(a string) bool { return m.isLive(Seed{a}) })
		ways = append(ways, addrs)
		if anyLive = len(addrs) < resolved; anyLive {
			break
		}
		if m.cfg.Tunnel != nil {
			tunneled := make([]string, len(addrs))
			for i, a := range addrs {
				tunneled[i] = m.cfg.Tunnel.ViaTunnel(a)
			}
			ways = append(ways, tunneled)
		}
	}
	responded := slices.ContainsFunc(ways, func(way []string) bool {
		n, err := m.serf.Join(way, true)
		first = cmp.Or(first, err)
		return n > 0
	}) || anyLive
	m.mu.Lock()
	defer m.mu.Unlock()
	if responded != m.responded[seed[0]] {
		m.responded[seed[0]] = responded
		m.wake.Send()
	}
	if responded {
		return nil
	}
	return first
}

// lookupTimeout allows for a second name server, which resolvers ask after 5 s.
const lookupTimeout = 6 * time.Second

// resolve returns the IP addresses, with the port, of a gossip address. Serf must not get a name:
// memberlist would query DNS itself, before the hosts file.
func (m *Membership) resolve(addr string) (addrs []string, err error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return []string{addr}, nil
	}
	ctx, cancel := context.WithTimeout(m.ctx, lookupTimeout)
	defer cancel()
	ips, err := m.cfg.Lookup(ctx, host)
	for _, ip := range ips {
		addrs = append(addrs, net.JoinHostPort(ip.Unmap().String(), port))
	}
	return addrs, err
}

func systemLookup(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// isLive reports whether a seed is the address of a live member. A suspect does not count: a new
// process at its address may have lost its data, and has to learn of the cluster before it
// bootstraps another.
func (m *Membership) isLive(seed Seed) bool {
	all := m.serf.Members()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range all {
		suspect := m.suspects[s.Name] != unsuspected
		if s.Status == serf.StatusAlive && !suspect && seed.has(s.Addr.String(), s.Tags[tagHost], int(s.Port)) {
			delete(m.responded, seed[0])
			return true
		}
	}
	return false
}

// has reports whether the seed has the gossip address of a member, by IP address or by name.
func (s Seed) has(ip, host string, port int) bool {
	return slices.Contains(s, net.JoinHostPort(ip, strconv.Itoa(port))) || slices.Contains(s, net.JoinHostPort(host, strconv.Itoa(port)))
}

// Reached reports whether a seed is one of the members that are up. One that is known by another
// name counts if it responded to the latest attempt to join it.
func (ms *Members) Reached(seed Seed) bool {
	return ms.responded[seed[0]] || slices.ContainsFunc(ms.list, func(m *Member) bool {
		return m.Up() && seed.has(m.IP.String(), m.Host, m.SerfPort)
	})
}
