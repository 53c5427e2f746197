package healthcheck

import (
	"net/netip"
	"strings"

	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// SkipReason returns why a persistent instance of v is not checked, or "" if it is. output is that of
// its latest check from [Prober.Failures]: only the owner knows what an address resolves to.
func SkipReason(switches *naming.Switches, v *naming.View, in *naming.Instance, output string) string {
	switch {
	case specOf(v.Meta, in.Cluster).kind == kindNone:
		return "type-none"
	case !enabled(switches, v.Key):
		return "switched-off"
	case strings.Contains(output, notThisHost):
		return "server-host"
	case strings.Contains(output, errForbidden.Error()):
		return "forbidden-address"
	}
	return ""
}

// RefusalOf returns the output of a check that is refused because of the address, or "". It resolves no
// host name but localhost, so it stands in where asking the owners of many services would cost too much.
func RefusalOf(host string, allowThisHost bool) string {
	if host == "localhost" {
		host = "127.0.0.1"
	}
	ip, ok := ipaddr.Parse(host)
	if !ok {
		return ""
	}
	if err := checkAddress(netip.AddrPortFrom(ip, 0).String(), allowThisHost); err != nil {
		return err.Error()
	}
	return ""
}
