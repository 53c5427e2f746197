package machine

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"syscall"

	"github.com/prometheus/procfs"

	"nactor/internal/settings"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
)

// CheckDNSPort returns an error if the new server could not serve DNS once Java has ended. Nacos 3.3 runs on
// without that port, but Nactor does not start.
func (m *Machine) CheckDNSPort(ctx context.Context) error {
	c := m.Config.DNS
	if !c.Enabled || m.JavaProc == nil {
		return nil
	}
	address := net.JoinHostPort(c.BindAddress, strconv.Itoa(c.Port))
	udp, err := network.Of(ctx).ListenUDP(address)
	if err == nil {
		udp.Close()
		var tcp net.Listener
		if tcp, err = network.Of(ctx).Listen(address); err == nil {
			tcp.Close()
		}
	}
	if err == nil || errno.Is(err, syscall.EADDRINUSE) && m.JavaProc.aloneHasUDP(net.ParseIP(c.BindAddress), c.Port) {
		return nil
	}
	return fmt.Errorf("cannot open the new server's DNS port: %w; set %s and %s to a free port that this user may open", err, settings.KeyDNSAddress, settings.KeyDNSPort)
}

// aloneHasUDP reports whether the process has a UDP socket at an address, and no other process shares it.
// A nil ip means all addresses.
func (p *Process) aloneHasUDP(ip net.IP, port int) bool {
	proc, err := procfs.NewProc(p.PID)
	if err != nil {
		return false
	}
	own, _ := proc.FileDescriptorTargets() // none if it has exited
	system, _ := procfs.NewDefaultFS()     // NewProc has just opened it
	v4, _ := system.NetUDP()
	v6, _ := system.NetUDP6() // a system may lack IPv6
	found := false
	for _, s := range slices.Concat(v4, v6) {
		overlaps := ip == nil || ip.IsUnspecified() || s.LocalAddr.IsUnspecified() || s.LocalAddr.Equal(ip)
		if int(s.LocalPort) != port || !overlaps {
			continue
		}
		if !slices.Contains(own, fmt.Sprintf("socket:[%d]", s.Inode)) {
			return false
		}
		found = true
	}
	return found
}
