package settings

import (
	"errors"
	"math"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// DNS has the settings of the DNS server.
type DNS struct {
	Enabled         bool
	BindAddress     string
	Port            int    // 0 for any free port
	Suffix          string // without a dot at either end
	Namespace       string
	DefaultGroup    string
	TTL             time.Duration
	AllowedNetworks []netip.Prefix // beside the private ones

	Forward        bool     // if set, there are ForwardServers
	ForwardServers []string // host:port
	ForwardTimeout time.Duration
}

// The settings that the errors of a DNS port name.
const (
	KeyDNSPort    = "nacos.naming.dns.port"
	KeyDNSAddress = "nacos.naming.dns.bind-address"
)

const (
	keyDNS            = "nacos.naming.dns.enabled"
	keyDNSForward     = "nacos.naming.dns.forward-enabled"
	keyDNSForwardList = "nacos.naming.dns.forward-servers"
)

func dnsKeys(c *Config) []Key {
	d := &c.DNS
	return []Key{
		{Name: keyDNS, Default: "false", field: into(&d.Enabled, boolean), Description: "Answer [DNS queries](dns.md) for services. DNS has no login."},
		{
			Name: KeyDNSAddress, Default: "127.0.0.1",
			Description: "Listen address for DNS; `0.0.0.0` for all addresses. `server.address` does not apply.",
		},
		{Name: KeyDNSPort, Default: "5353", field: into(&d.Port, portNumber), Description: "DNS port, for UDP and TCP. 0: any free port."},
		{
			Name: "nacos.naming.dns.domain-suffix", Default: "nacos",
			field:       into(&d.Suffix, domainSuffix),
			Description: "The domain of the services, as in `orders.SHOP.nacos`.",
		},
		{
			Name: "nacos.naming.dns.namespace", Default: naming.DefaultNamespace,
			field:       into(&d.Namespace, verbatim),
			Description: "ID of the namespace whose services DNS serves.",
		},
		{
			Name: "nacos.naming.dns.default-group", Default: naming.DefaultGroup,
			field:       into(&d.DefaultGroup, verbatim),
			Description: "The group that applies to a DNS name without a group, such as `orders.nacos`.",
		},
		{
			Name: "nacos.naming.dns.ttl", Default: "5",
			field:       into(&d.TTL, seconds(0, math.MaxInt32)),
			Description: "How long an answer may be cached, also a negative answer, in seconds. Nacos's default is 60.",
		},
		{
			Name:        "nactor.dns.allowed-networks",
			field:       into(&d.AllowedNetworks, networks),
			Description: "Public networks, such as `203.0.113.0/24`, that may send DNS queries, beside those of `nactor.auth.allowed-networks`. They get no access to HTTP or gRPC.",
		},
		{
			Name: keyDNSForward, Default: "false",
			field:       into(&d.Forward, boolean),
			Description: "[Forward](dns.md#forwarding) the queries for other domains, instead of refusing them.",
		},
		{
			Name:        keyDNSForwardList,
			field:       into(&d.ForwardServers, dnsServers),
			Description: "Comma-separated upstream DNS servers, each as `host` or `host:port`. They are tried in order.",
		},
		{
			Name: "nacos.naming.dns.forward-timeout-ms", Default: "3000",
			field:       into(&d.ForwardTimeout, multiple(time.Millisecond, 0, math.MaxInt32)),
			Description: "How long to wait for one upstream server, in ms; at least 100. All servers together get twice as long.",
		},
	}
}

// dns applies the rules that depend on other settings. Call it after [reader.fields].
func (r *reader) dns(c *Config) {
	d := &c.DNS
	d.BindAddress = r.host(KeyDNSAddress)
	d.ForwardTimeout = max(d.ForwardTimeout, 100*time.Millisecond) // as in Nacos
	if d.Enabled && c.Functions == "config" {
		r.warn(keyDNS, "has no effect on a server that has only configs")
		d.Enabled = false
	}
	if d.Forward && len(d.ForwardServers) == 0 {
		r.warn(keyDNSForward, "has no effect without "+keyDNSForwardList)
		d.Forward = false
	}
}

var domainPattern = regexp.MustCompile(`^[\w-]{1,63}(\.[\w-]{1,63})*$`)

func domainSuffix(text string) (string, error) {
	const maxLength = 200 // leaves room for the label of an IPv6 address
	text = strings.Trim(text, ".")
	if len(text) > maxLength || !domainPattern.MatchString(text) {
		return "", errors.New("is not a domain such as nacos or services.example.org")
	}
	return text, nil
}

func dnsServers(text string) (list []string, err error) {
	for entry := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		host, port := ipaddr.Unbracket(entry), 53
		if !validHost(host) {
			host, port, err = ipaddr.SplitHostPort(entry)
		}
		if err != nil || port == 0 || !validHost(host) {
			return nil, errors.New("is not a list of servers such as 10.0.0.2,10.0.0.3:5353,[fd00::2]:53")
		}
		list = append(list, ipaddr.JoinHostPort(host, port))
	}
	return list, nil
}
