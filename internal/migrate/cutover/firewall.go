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

// findFirewall sets the tool, or returns an error that says why the command cannot use a rule.
func (c *command) findFirewall(loss string) error {
	if c.tool != "" {
		return nil
	}
	without := "Or add --firewall=false on all machines: then " + loss
	tool, err := firewall.Find(c.ruleName())
	if err != nil {
		return machine.Usagef("this command keeps clients from Java with a firewall rule, and cannot add one:\n%w\n%s\n%s",
			err, firewallAdvice(os.Geteuid(), firewall.Denied()), without)
	}
	seen, err := sourceSeenAt(c.Config.IP)
	if err == nil && seen != ownSource { // after an error, the next request to Java says more
		return machine.Usagef("this command keeps clients from Java with a firewall rule that admits only %s, but NAT on this machine turns that address into %s, "+
			"so the rule would block the command too.\nLimit the masquerade or SNAT rule to the outgoing interface, as with -o eth0.\n%s", ownSource, seen, without)
	}
	c.tool = tool
	return nil
}

// sourceSeenAt returns the source address that a local server at an IP address sees of [dialAsOwn].
func sourceSeenAt(ip string) (netip.Addr, error) {
	ln, err := net.Listen("tcp4", net.JoinHostPort(ip, "0"))
	if err != nil { // dialAsOwn has the same fallback
		ln, err = net.Listen("tcp4", "127.0.0.1:0")
	}
	if err != nil {
		return netip.Addr{}, err
	}
	defer ln.Close()
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { ln.Close() })()
	client, err := dialAsOwn(ctx, ln.Addr().String())
	if err != nil {
		return netip.Addr{}, err
	}
	defer client.Close()
	server, err := ln.Accept()
	if err != nil {
		return netip.Addr{}, err
	}
	defer server.Close()
	return server.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap(), nil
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
	return advice + "\nThat gives the user nearly all rights of root, because it permits any arguments: they can remove the firewall, and have root open any file. " +
		"Remove it as soon as this command has ended."
}
