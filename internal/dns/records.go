package dns

import (
	"iter"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"regexp"

	"github.com/miekg/dns"

	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// records are the instances that clients would call, in random order. They are built once per revision
// of a service, so a query costs only what fits into its response. Immutable.
type records struct {
	revision uint64
	v4, v6   []net.IP
	targets  []target
}

// target is an SRV record.
type target struct {
	host         string
	port, weight uint16
	ip           net.IP // nil for a host name, and if another target has the address
}

// recordsOf returns the records of a service's current view.
func (s *service) recordsOf(v *naming.View, origin string) *records {
	r := s.records.Load()
	if r == nil || r.revision != v.Revision {
		r = newRecords(v, origin)
		s.records.Store(r)
	}
	return r
}

func newRecords(v *naming.View, origin string) *records {
	var callable []*naming.Instance
	heaviest := 0.0
	for _, in := range v.Select(nil, true).Instances {
		if in.Weight > 0 {
			callable, heaviest = append(callable, in), max(heaviest, in.Weight)
		}
	}
	rand.Shuffle(len(callable), func(i, j int) { callable[i], callable[j] = callable[j], callable[i] })

	r, scale := &records{revision: v.Revision}, weightScale(heaviest)
	type hostPort struct {
		host string
		port int
	}
	hosts, ports := map[string]bool{}, map[hostPort]bool{}
	for _, in := range callable {
		host, addr := hostOf(in.IP, origin)
		if host == "" || ports[hostPort{host, in.Port}] {
			continue
		}
		t := target{host: host, port: uint16(in.Port), weight: uint16(max(1, math.Round(in.Weight*scale)))}
		if addr.IsValid() && !hosts[host] {
			t.ip = r.addAddress(addr)
		}
		hosts[host], ports[hostPort{host, in.Port}] = true, true
		r.targets = append(r.targets, t)
	}
	return r
}

func (r *records) addAddress(addr netip.Addr) net.IP {
	ip := addr.AsSlice()
	if addr.Is4() {
		r.v4 = append(r.v4, ip)
	} else {
		r.v6 = append(r.v6, ip)
	}
	return ip
}

var hostName = regexp.MustCompile(`^[\w-]+(\.[\w-]+)*\.?$`)

// hostOf returns the SRV target for what an instance has registered as its IP, and the address unless
// that is a host name. It returns "" for other text.
func hostOf(registered, origin string) (host string, _ netip.Addr) {
	if addr, ok := ipaddr.Parse(registered); ok {
		addr = addr.WithZone("")
		return addressLabel(addr) + "." + origin, addr
	}
	const maxName = 254 // with the final dot
	host = dns.Fqdn(lower(registered))
	if _, ok := dns.IsDomainName(host); !ok || len(host) > maxName || !hostName.MatchString(registered) {
		return "", netip.Addr{}
	}
	return host, netip.Addr{}
}

// weightScale returns the factor that makes weights fill the range of an SRV record: fractions need
// that, and so does HAProxy, which divides by 256. The factor has one significant digit, so that the
// usual weights keep their exact ratios.
func weightScale(heaviest float64) float64 {
	limit := math.MaxUint16 / max(heaviest, 1e-300)
	unit := math.Pow10(int(math.Floor(math.Log10(limit))))
	return math.Floor(limit/unit) * unit
}

// sample yields at most n elements of a shuffled list. Each element is as likely to be first as any other.
func sample[T any](list []T, n int) iter.Seq[T] {
	return func(yield func(T) bool) {
		start := rand.IntN(max(1, len(list)))
		for i := range min(n, len(list)) {
			if !yield(list[(start+i)%len(list)]) {
				return
			}
		}
	}
}
