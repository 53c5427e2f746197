package firewall

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// Fence drops the packets to and from some local ports, over IPv4 and IPv6. Unlike a [Rule], it ends no
// connection, and it expires by itself.
type Fence struct {
	Name   string     // as for a Rule
	Host   netip.Addr // limits it to a local address, if valid
	Except netip.Addr // can still use the ports
	Ports  []int
}

// Raise makes a fence hold for at most a whole number of seconds from now, and returns when it can expire
// at the earliest. It extends a fence of that name without a gap. [Tool.Remove] removes the fence.
func (t Tool) Raise(f Fence, limit time.Duration) (until time.Time, err error) {
	now := time.Now()
	if t == NFT {
		_, err := run("nft", f.nftScript(limit))
		return now.Add(limit), err
	}
	until = now.Add(limit - time.Duration(now.Nanosecond())) // iptables counts whole seconds
	for _, family := range families() {
		if err := f.addToIPTables(family, until); err != nil {
			return until, err
		}
	}
	return until, nil
}

// directions names the fields of the packets that a fence drops.
var directions = []struct{ hook, local, remote string }{{"input", "d", "s"}, {"output", "s", "d"}}

func (f Fence) portList() string {
	var ports []string
	for _, port := range f.Ports {
		ports = append(ports, strconv.Itoa(port))
	}
	return strings.Join(ports, ",")
}

// nftScript returns one transaction.
func (f Fence) nftScript(limit time.Duration) string {
	table := "inet " + f.Name
	lines := append(nftNewTable(table),
		fmt.Sprintf("add set %s ports { type inet_service; timeout %ds; }", table, int(limit.Seconds())),
		fmt.Sprintf("add element %s ports { %s }", table, f.portList()))
	for _, d := range directions {
		chain := table + " fence_" + d.hook
		lines = append(lines,
			fmt.Sprintf("add chain %s { type filter hook %s priority 0; }", chain, d.hook),
			fmt.Sprintf("add rule %s %saccept", chain, nftAddress(d.remote+"addr", f.Except)),
			fmt.Sprintf("add rule %s %stcp %sport @ports drop", chain, nftAddress(d.local+"addr", f.Host), d.local))
	}
	return strings.Join(lines, "; ")
}

func (f Fence) addToIPTables(family family, until time.Time) error {
	_, _ = family.run("-N " + f.Name) // it may exist
	for _, d := range directions {
		// Both hooks jump to one chain, which therefore must not match the same ports of other machines.
		side := map[string]string{"d": "dst", "s": "src"}[d.local]
		match := fmt.Sprintf("-p tcp -m multiport --%sports %s -m addrtype --%s-type LOCAL", d.local, f.portList(), side)
		if family.has(f.Host) {
			match += fmt.Sprintf(" -%s %s", d.local, f.Host)
		}
		if family.has(f.Except) {
			match += fmt.Sprintf(" ! -%s %s", d.remote, f.Except)
		}
		if applies := !f.Host.IsValid() || family.has(f.Host); applies {
			lastSecond := until.Add(-time.Second).UTC().Format("2006-01-02T15:04:05")
			if _, err := family.run(fmt.Sprintf("-A %s %s -m time --datestop %s -j DROP", f.Name, match, lastSecond)); err != nil {
				return err
			}
		}
		jump := strings.ToUpper(d.hook) + " -j " + f.Name
		if _, err := family.run("-C " + jump); err == nil {
			continue
		}
		if _, err := family.run("-I " + jump); err != nil {
			return err
		}
	}
	return nil
}
