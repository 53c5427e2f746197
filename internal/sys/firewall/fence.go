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
// at the earliest. [Tool.Remove] removes the fence.
func (t Tool) Raise(f Fence, limit time.Duration) (until time.Time, err error) {
	if t == NFT {
		until = time.Now().Add(limit)
		_, err := run("nft", f.nftScript(limit))
		return until, err
	}
	if isLeftOver, _ := t.Has(f.Name); isLeftOver {
		_ = t.Remove(f.Name) // the next command fails then
	}
	for _, family := range families() {
		for _, action := range []string{"-N", "-I INPUT -j", "-I OUTPUT -j"} {
			if _, err := family.run(action + " " + f.Name); err != nil {
				return until, err
			}
		}
	}
	return f.appendToChains(limit)
}

// Extend is [Tool.Raise] for a fence that holds. It leaves no gap, and does not repair a flushed fence.
func (t Tool) Extend(f Fence, limit time.Duration) (until time.Time, err error) {
	if t == IPTables {
		return f.appendToChains(limit)
	}
	if err := t.Intact(f.Name); err != nil {
		return until, err
	}
	return t.Raise(f, limit)
}

// directions names the fields of the packets that a fence drops.
var directions = []struct{ hook, localEnd, local, remote string }{{"input", "dst", "d", "s"}, {"output", "src", "s", "d"}}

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

func (f Fence) appendToChains(limit time.Duration) (until time.Time, err error) {
	now := time.Now()
	until = now.Add(limit - time.Duration(now.Nanosecond())) // iptables counts whole seconds
	lastSecond := until.Add(-time.Second).UTC().Format("2006-01-02T15:04:05")
	for _, family := range families() {
		if f.Host.IsValid() && !family.has(f.Host) {
			continue
		}
		for _, d := range directions {
			// Both hooks jump to one chain, which therefore must not match the same ports of other machines.
			match := fmt.Sprintf("-p tcp -m multiport --%sports %s -m addrtype --%s-type LOCAL", d.local, f.portList(), d.localEnd)
			if f.Host.IsValid() {
				match += fmt.Sprintf(" -%s %s", d.local, f.Host)
			}
			if family.has(f.Except) {
				match += fmt.Sprintf(" ! -%s %s", d.remote, f.Except)
			}
			if _, err := family.run(fmt.Sprintf("-A %s %s -m time --datestop %s -j DROP", f.Name, match, lastSecond)); err != nil {
				return until, err
			}
		}
	}
	return until, nil
}
