package naming

import (
	"slices"
	"sort"
	"strings"

	"nactor/internal/sys/ipaddr"
)

// An instance is keyed by the text that its client registered, as in Nacos.
// A request may spell that address differently, so the node that receives it
// looks up the registered text. A retry of the command then names the same instance.

// Respell returns cmd with its addresses spelled as the service's instances have them. A
// registration keeps its own spelling.
func Respell(r Reader, key Key, cmd Command) Command {
	switch c := cmd.(type) {
	case Deregister:
		c.Addr = r.View(key).RespellClient(c.Addr, c.Ephemeral)
		return c
	case Update:
		c.Addr = r.View(key).Respell(c.Addr)
		return c
	case Patch:
		c.Addr = r.View(key).Respell(c.Addr)
		return c
	case Reset:
		if v := r.View(key); v != nil && v.Overrides[c.Addr] == nil {
			c.Addr = v.Respell(c.Addr)
		}
		return c
	case SetHealth:
		c.Addr = r.View(key).RespellClient(c.Addr, false)
		return c
	case EditMetadata:
		v := r.View(key)
		c.Targets = slices.Clone(c.Targets)
		for i, target := range c.Targets {
			c.Targets[i] = v.Respell(target)
		}
		return c
	}
	return cmd
}

// Respell returns an operator's address as an instance in its cluster spells it, or unchanged if
// there is none. v may be nil.
func (v *View) Respell(a Addr) Addr {
	return v.respell(a, func(in *Instance) bool { return in.Cluster == a.Cluster })
}

// RespellClient is like [View.Respell] for a client's address, whose cluster counts only in V1.
func (v *View) RespellClient(a Addr, ephemeral bool) Addr {
	return v.respell(a, func(in *Instance) bool {
		return in.Ephemeral == ephemeral && (v.DataModel != V1 || in.Cluster == a.Cluster)
	})
}

func (v *View) respell(a Addr, eligible func(*Instance) bool) Addr {
	if v == nil || slices.ContainsFunc(AtHost(v.All(), a.IP, a.Port), eligible) {
		return a
	}
	canonical := ipaddr.Canonical(a.IP)
	for _, candidates := range spellingCandidates(v.All(), canonical, a.Port) {
		for _, in := range candidates {
			if in.Port == a.Port && eligible(in) && ipaddr.Canonical(in.IP) == canonical {
				a.IP = in.IP
				return a
			}
		}
	}
	return a
}

// spellingCandidates returns the parts of a sorted list that may have a spelling of an address.
// That spares IPv4 requests a scan of the service: the IPv4-mapped forms start with '0', ':' or
// '[', and so sort before or after the usual IPv4 addresses.
func spellingCandidates(all []*Instance, canonical string, port int) [3][]*Instance {
	if strings.Contains(canonical, ":") {
		return [3][]*Instance{all}
	}
	from := func(ip string) int { return sort.Search(len(all), func(i int) bool { return all[i].IP >= ip }) }
	return [3][]*Instance{AtHost(all, canonical, port), all[:from("1")], all[from(":"):]}
}
