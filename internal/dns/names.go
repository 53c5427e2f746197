package dns

import (
	"bytes"
	"net/netip"
	"strings"

	"github.com/miekg/dns"

	"nactor/internal/naming"
)

// The names in this file are relative to the zone, and have no escapes.

// resolve returns the service that a name stands for. A name may also exist without a service:
// resolvers ask label by label, and take NXDOMAIN to mean that nothing is below a name (RFC 8020).
func (z *zone) resolve(name string) (_ *service, exists bool) {
	z.index.update()
	z.index.RLock()
	defer z.index.RUnlock()
	found, exists := z.lookup(name)
	before, after, hasProtocol := cutProtocol(name)
	if found != nil || !hasProtocol {
		return found, exists
	}
	label, hasUnderscore := strings.CutPrefix(before, "_")
	found, isParent := z.lookup(strings.Trim(label+"."+after, "."))
	if !hasUnderscore {
		return nil, exists || isParent
	}
	if found != nil {
		spansProtocol := after != "" && len(found.key.Name) != len(label) // as _a._tcp.b does for the service a.b
		if !spansProtocol {
			return found, true // _SERVICE._tcp[.GROUP]
		}
	}
	if found, _ := z.lookup(after); found != nil && !strings.Contains(label, ".") {
		return found, true // _ANY._tcp.SERVICE[.GROUP]
	}
	return nil, exists
}

// cutProtocol cuts a name around its first label _tcp.
func cutProtocol(name string) (before, after string, found bool) {
	const label = "_tcp"
	i := strings.Index(lower("."+name+"."), "."+label+".")
	if i < 0 {
		return "", "", false
	}
	return strings.TrimSuffix(name[:i], "."), strings.TrimPrefix(name[i+len(label):], "."), true
}

// lookup is like resolve, for SERVICE[.GROUP] only. Of several services, it takes the closest in
// spelling, then one whose group the name includes, as Nacos would, and then the first.
func (z *zone) lookup(name string) (best *service, exists bool) {
	full := lower(name)
	inDefaultGroup := full + "." + z.index.defaultGroup
	consider := func(s *service) {
		if best == nil || z.closeness(name, s.key) > z.closeness(name, best.key) {
			best = s
		}
	}
	for _, s := range z.index.services[full] {
		consider(s)
	}
	for _, s := range z.index.services[inDefaultGroup] {
		if len(s.key.Name) == len(name) { // otherwise its group only ends like the default group
			consider(s)
		}
	}
	return best, best != nil || name == "" || z.index.parents[full] > 0
}

// closeness is 2 if a name has the case of a service's name, plus 1 if it has the case of its group.
func (z *zone) closeness(name string, key naming.Key) (score int) {
	if strings.HasPrefix(name, key.Name) {
		score += 2
	}
	group := z.defaultGroup
	if len(name) > len(key.Name) {
		group = name[len(key.Name)+1:]
	}
	if group == key.Group {
		score++
	}
	return score
}

// relative returns a query's name relative to the zone, or false if it is outside.
func (z *zone) relative(queried string) (name string, inZone bool) {
	name = unescape(queried)
	end := len(name) - len(z.origin)
	switch {
	case end < 0 || lower(name[end:]) != z.origin:
		return "", false
	case end == 0:
		return "", true
	}
	return strings.CutSuffix(name[:end], ".")
}

// unescape undoes the escapes of miekg/dns, as for spaces and UTF-8. A dot within a label becomes a
// control character, which no service has in its name.
func unescape(name string) string {
	if !strings.Contains(name, `\`) {
		return name
	}
	wire := make([]byte, 256)
	if _, err := dns.PackDomainName(name, wire, 0, nil, false); err != nil {
		return name
	}
	var out []byte
	for ; wire[0] != 0; wire = wire[1+wire[0]:] {
		out = append(append(out, bytes.ReplaceAll(wire[1:1+wire[0]], []byte("."), []byte{0})...), '.')
	}
	return string(out)
}

// addressPrefix begins the label that stands for an address, as in Nacos. An SRV record needs a name as its target.
const addressPrefix = "_nacos-ip-"

var toDashes = strings.NewReplacer(".", "-", ":", "-")

func addressLabel(addr netip.Addr) string {
	return addressPrefix + toDashes.Replace(addr.StringExpanded())
}

// parseAddressLabel is the reverse of addressLabel.
func parseAddressLabel(name string) (_ netip.Addr, ok bool) {
	name = lower(name)
	text, ok := strings.CutPrefix(name, addressPrefix)
	if !ok {
		return netip.Addr{}, false
	}
	separator := ":"
	if strings.Count(text, "-") == 3 {
		separator = "."
	}
	addr, err := netip.ParseAddr(strings.ReplaceAll(text, "-", separator))
	return addr, err == nil && addressLabel(addr.WithZone("").Unmap()) == name
}
