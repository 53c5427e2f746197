package cutover

import (
	"context"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"os"

	"nactor/internal/migrate/machine"
	"nactor/internal/sys/firewall"
)

// What the fence of a replacement and the rule of a return have in common.

// ownSource is the address from which this command connects to the local server. The firewall admits
// that address, but not the applications on this machine.
var ownSource = netip.MustParseAddr("127.78.65.67")

// dialAsOwn connects to a port of the local server from ownSource.
func dialAsOwn(ctx context.Context, address string) (net.Conn, error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: ownSource.AsSlice()}}
	conn, err := d.DialContext(ctx, "tcp4", address)
	if err == nil {
		return conn, nil
	}
	_, port, _ := net.SplitHostPort(address) // the member's address may be IPv6, or that of a NAT
	return d.DialContext(ctx, "tcp4", net.JoinHostPort("127.0.0.1", port))
}

// ruleName differs between the homes of a machine.
func (c *command) ruleName() string {
	return fmt.Sprintf("nactor_%d_%08x", c.Config.Port, crc32.ChecksumIEEE([]byte(c.Config.IP)))
}

// ruleHost is valid only for a trial cluster on one machine. Otherwise Java's gRPC port is on all addresses.
func (c *command) ruleHost() netip.Addr {
	if bound, err := netip.ParseAddr(c.Config.BindAddress); err == nil && bound.IsLoopback() {
		return bound.Unmap()
	}
	return netip.Addr{}
}

// What an operator accepts with --firewall=false.
const (
	lossOfReplace = "changes of the last seconds before the switch can be lost, and so can changes that the first Java node has missed"
	lossOfReturn  = "Java's first lists are incomplete, so calls between applications can fail"
)

// findFirewall sets the tool, or returns an error that says how to allow its use.
func (c *command) findFirewall(loss string) (err error) {
	if c.tool == "" {
		c.tool, err = firewall.Find(c.ruleName())
	}
	if err == nil {
		return nil
	}
	return machine.Usagef("this command keeps clients from Java with a firewall rule, and cannot add one:\n%w\n%s\nOr add --firewall=false on all machines: then %s",
		err, firewallAdvice(os.Geteuid(), firewall.Denied()), loss)
}

// firewallAdvice says how a user gets a tool, of which some programs may be installed but denied.
func firewallAdvice(uid int, programs []string) string {
	const install = "Install nftables."
	switch {
	case uid == 0 && programs == nil:
		return install
	case uid == 0:
		return "Root needs the capability CAP_NET_ADMIN for that."
	}
	advice := "Add this to the end of the sudoers file, with visudo:"
	if programs == nil {
		advice = install + " " + advice
		programs = []string{"/usr/sbin/nft"}
	}
	for _, program := range programs {
		advice += fmt.Sprintf("\n  %s ALL=(root) NOPASSWD: %s", machine.UserName(uid), program)
	}
	return advice
}
