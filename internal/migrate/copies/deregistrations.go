package copies

import (
	"net"
	"regexp"
	"strconv"
	"strings"

	"nactor/internal/naming"
)

// A client may deregister an instance at a Java node that has no registration of it, or whose lists are
// frozen. Only that node's naming-server.log shows such a request.

// Deregistration is a request that Java has logged.
type Deregistration struct {
	// Client is Java's ID: "<unix ms>_<ip>_<port>" of a connection, or "<ip>:<port>#true".
	Client string

	// Service is zero for a 1.x client that Java does not know yet. Then Line tells its requests apart.
	Service naming.Key
	Line    int64 // its position in the log
}

// heartbeatSuffix ends the ID of the client that Java derives from a 1.x instance's address.
const heartbeatSuffix = "#true"

// ClientID returns the ID that an instance's client had in Nactor, in Java's form.
func ClientID(in *naming.Instance) string {
	if in.Client != nil {
		return in.Client.ID
	}
	return in.IP + ":" + strconv.Itoa(in.Port) + heartbeatSuffix
}

// sourceOf returns the part of a client's ID that survives a reconnect.
func sourceOf(client string) string {
	if strings.HasSuffix(client, heartbeatSuffix) {
		return client
	}
	return (&naming.Client{ID: client}).Addr().Unmap().WithZone("").String()
}

// canonicalIP shortens an IPv6 address, which Java does not.
func canonicalIP(ip string) string {
	if parsed := net.ParseIP(strings.Trim(ip, "[]")); parsed != nil {
		return parsed.String()
	}
	return ip
}

// These lines are the same in Nacos 2.0 to 3.0.
var (
	removalLine = regexp.MustCompile(
		`Client remove for service Service\{namespace='(.*)', group='(.*)', name='(.*)', ephemeral=true, revision=\d+\}, (\S+)`)
	unknownClientLine = regexp.MustCompile(`remove instance from non-exist client: (\S+` + heartbeatSuffix + `)`)
)

// ParseDeregistration finds the request in a line of the log. position tells equal lines apart.
func ParseDeregistration(line string, position int64) (d Deregistration, found bool) {
	if m := removalLine.FindStringSubmatch(line); m != nil {
		return Deregistration{Client: m[4], Service: naming.Key{Namespace: m[1], Group: m[2], Name: m[3]}}, true
	}
	if m := unknownClientLine.FindStringSubmatch(line); m != nil {
		return Deregistration{Client: m[1], Line: position}, true
	}
	return d, false
}
