package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/width"

	"nactor/internal/sys/textfile"
)

// Peer is a node as it appears in the member list. Its spelling is its identity: host names are not
// resolved, so a name and its address are two peers.
type Peer struct {
	Host string
	Port int
}

// String returns host:port, with brackets around an IPv6 address.
func (p Peer) String() string { return net.JoinHostPort(p.Host, strconv.Itoa(p.Port)) }

// parseMembers parses the format of conf/cluster.conf: addresses separated by newlines or commas,
// with # starting a comment. name identifies the source in errors.
func parseMembers(text, name string, defaultPort int) ([]Peer, error) {
	var peers []Peer
	var errs []error
	text = width.Fold.String(text) // Chinese input methods produce full-width ：and ，
	for i, line := range strings.Split(textfile.NormalizeNewlines(text), "\n") {
		line, _, _ = strings.Cut(line, "#")
		for field := range strings.SplitSeq(line, ",") {
			field = strings.TrimSpace(field)
			if field == "" {
				continue
			}
			peer, problem := parsePeer(field, defaultPort)
			if problem != "" {
				errs = append(errs, fmt.Errorf("%s: %w", name, &Error{Key: "line " + strconv.Itoa(i+1), Value: field, Problem: problem}))
			} else if !slices.Contains(peers, peer) {
				peers = append(peers, peer)
			}
		}
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	return peers, nil
}

// noPort as the default port means that each address must have a port.
const noPort = -1

// parsePeer parses ip, ip:port, host, host:port, [ip6], [ip6]:port or a bare ip6. On failure it
// returns the problem.
func parsePeer(s string, defaultPort int) (Peer, string) {
	if before, _, found := strings.Cut(s, "?"); found {
		return Peer{}, "has query parameters: write " + before + ", the other ports are derived from this one"
	}
	if _, rest, found := strings.Cut(s, "://"); found {
		rest, _, _ = strings.Cut(rest[strings.LastIndexByte(rest, '@')+1:], "/")
		return Peer{}, "is a URL: write only " + rest
	}
	host, port := s, ""
	bracketed := strings.HasPrefix(s, "[")
	switch {
	case bracketed && strings.HasSuffix(s, "]"):
		host = s[1 : len(s)-1]
	case bracketed || strings.Count(s, ":") == 1:
		var err error
		host, port, err = net.SplitHostPort(s)
		if err != nil {
			return Peer{}, "is not an address of the form ip:port"
		}
	}
	strayBrackets := bracketed && !strings.Contains(host, ":")
	if !validHost(host) || strayBrackets {
		return Peer{}, "is not an address of the form ip:port"
	}
	if port == "" {
		if strings.HasSuffix(s, ":") {
			return Peer{}, "ends in a colon without a port"
		}
		if defaultPort == noPort {
			return Peer{}, "has no port: write " + Peer{host, 8848}.String() + ", or whatever its server.port is"
		}
		return Peer{host, defaultPort}, ""
	}
	n, err := portNumber(port)
	if err != nil || n == 0 {
		return Peer{}, "has no port number from 1 to 65535 after the colon"
	}
	return Peer{host, n}, ""
}

// validHost reports whether s is an IP address or could be a host name.
func validHost(s string) bool {
	if _, err := netip.ParseAddr(s); err == nil {
		return !strings.ContainsAny(s, "[]") // netip takes any text as a zone
	}
	if s == "" || len(s) > 253 || strings.Trim(s, "0123456789.") == "" {
		return false // 10.0.0 and 10.0.0.256 are mistyped addresses, not names
	}
	for label := range strings.SplitSeq(strings.TrimSuffix(s, "."), ".") {
		if label == "" || len(label) > 63 || label[0] == '-' || label[len(label)-1] == '-' {
			return false
		}
		for i := range len(label) {
			c := label[i]
			isDigit := c >= '0' && c <= '9'
			isLetter := c|0x20 >= 'a' && c|0x20 <= 'z'
			if !isDigit && !isLetter && c != '-' && c != '_' {
				return false
			}
		}
	}
	return true
}

// warnIfUnlisted warns if this node is missing from the member list, because it may be listed under
// an address that it does not recognize.
func warnIfUnlisted(c *Config) []string {
	self := Peer{c.IP, c.Port}
	if len(c.Peers) == 0 || len(c.Join) > 0 || c.BootstrapExpect > 0 || c.Port == 0 || slices.Contains(c.Peers, self) {
		return nil
	}
	return []string{fmt.Sprintf("this node, %s, is not in the member list, and adds itself as in Nacos. "+
		"If it is listed under another address, set %s to that", self, keyIP)}
}

// warnIfLoopback warns if this node advertises a loopback address to nodes on other machines.
func warnIfLoopback(c *Config) []string {
	self := Peer{c.IP, c.Port}
	remote := slices.ContainsFunc(c.Peers, func(p Peer) bool {
		a, _ := netip.ParseAddr(p.Host)
		return a.IsGlobalUnicast()
	})
	if !remote || !slices.Contains(c.Peers, self) || !allLoopback([]Peer{self}) {
		return nil
	}
	return []string{
		fmt.Sprintf("this node is listed as %s, which nodes on other machines cannot reach: list it by an address that they can use", self),
	}
}

// loadMembers returns the member list from the first source that has one: -c, the variables of
// Nacos's images, conf/cluster.conf, nacos.member.list.
func loadMembers(flag, home string, p *Properties, port int) ([]Peer, error) {
	if flag != "" {
		return parseMembers(flag, "-c", port)
	}
	if list, source := p.env.imageMembers(port); list != "" {
		return parseMembers(list, source, port)
	}
	const name = "conf/cluster.conf"
	data, err := os.ReadFile(filepath.Join(home, "conf", "cluster.conf"))
	if err == nil {
		text, err := textfile.DecodeJava(data) // only comments can contain non-ASCII characters
		if err != nil {
			return nil, fmt.Errorf("%s %w", name, err)
		}
		return parseMembers(text, name, port)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s cannot be read: %w", name, err)
	}
	list, err := p.value(keyMembers)
	if err != nil {
		return nil, err
	}
	return parseMembers(list, keyMembers, port)
}
