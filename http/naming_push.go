package http

import (
	"bytes"
	"net/netip"
	"slices"
	"sync"
	"time"

	"nactor/internal/admission"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
	"nactor/internal/sys/network"
)

// subscribe treats a list query with a UDP port as a subscription, if the client supports pushes.
// It reports whether the client may receive them at the address that it gives. Other clients poll.
func (r *request) subscribe(key naming.Key, udpPort int, clusters string, sw *naming.Switches) bool {
	if udpPort < 1024 || udpPort > 65535 || !pushable(r.agent(), sw) {
		return false
	}
	ip, ok := ipaddr.Parse(string(r.optional("clientIP")))
	if !ok {
		return false
	}
	ip = ip.WithZone("")
	if ip.IsUnspecified() || ip.IsMulticast() || ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}) {
		return false
	}
	pushed := r.s.cfg.PushAllowed(ip, r.remoteIP())
	if usage := r.s.cfg.Admission.Usage(); usage >= admission.Full || usage >= admission.RejectFrom && r.s.cfg.Reader.View(key) == nil {
		return false // the client still polls
	}
	r.s.cfg.Subscriptions.Subscribe(key, naming.Subscriber{
		Addr:     netip.AddrPortFrom(ip, uint16(udpPort)),
		Agent:    echo(r.agent()),
		App:      echo(r.optional("app")),
		Clusters: clusters,
		Polling:  !pushed,
	})
	return pushed
}

// DefaultPushAllowed returns the default policy for push addresses. Nacos pushes to any address in
// a query, so anyone can direct its packets at a victim. With this policy a client may give
//
//   - the address that it connects from;
//   - any address of this host, if it connects from this host, since clients report the address of
//     their first interface whichever one the connection uses;
//   - any address in the trusted networks, if it connects from one of them.
func DefaultPushAllowed(trusted []netip.Prefix) func(clientIP, peer netip.Addr) bool {
	trusted = slices.Clone(trusted)
	in := func(a netip.Addr) bool {
		return slices.ContainsFunc(trusted, func(p netip.Prefix) bool { return p.Contains(a) })
	}
	var local hostAddrs
	return func(clientIP, peer netip.Addr) bool {
		return clientIP == peer || in(clientIP) && in(peer) || local.contains(clientIP) && local.contains(peer)
	}
}

// hostAddrs caches the addresses of this host.
type hostAddrs struct {
	mu    sync.Mutex
	at    time.Time
	addrs []netip.Addr
}

func (h *hostAddrs) contains(a netip.Addr) bool {
	if a.IsLoopback() {
		return true
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := time.Now(); h.at.IsZero() || now.Sub(h.at) > 30*time.Second {
		h.at, h.addrs = now, nil
		for _, p := range network.Interfaces() {
			h.addrs = append(h.addrs, p.Addr().Unmap())
		}
	}
	return slices.Contains(h.addrs, a)
}

// pushable reports whether a client supports pushes, by the type and version in its user agent
// ("Nacos-Go-Client:v1.1.6"). The checks are in Nacos's order.
func pushable(agent []byte, sw *naming.Switches) bool {
	minVersion := ""
	switch {
	case bytes.HasPrefix(agent, []byte("Nacos-Go-Client")):
		minVersion = sw.PushGoVersion
	case bytes.HasPrefix(agent, []byte("Nacos-Java-Client")):
		minVersion = sw.PushJavaVersion
	case bytes.HasPrefix(agent, []byte("Nacos-C-Client")), bytes.HasPrefix(agent, []byte("vip-client4cpp")):
		minVersion = sw.PushCVersion
	case bytes.HasPrefix(agent, []byte("Nacos-CSharp-Client")):
		minVersion = sw.PushCSharpVersion
	case bytes.HasPrefix(agent, []byte("Nacos-DNS")):
		minVersion = sw.PushPythonVersion
	default:
		return false
	}
	_, version, _ := bytes.Cut(agent, []byte(":v"))
	return !naming.ParseNacosVersion(string(version)).Less(naming.ParseNacosVersion(minVersion))
}
