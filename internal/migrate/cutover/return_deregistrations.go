package cutover

import (
	"bufio"
	"context"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// A client may deregister an instance before it has registered that in Java. Only the log of its node
// shows that, so each machine reports its log to those that hold copies.

// deregistration is a request that Java has logged.
type deregistration struct {
	// Client is Java's ID: "<unix ms>_<ip>_<port>" of a connection, or "<ip>:<port>#true".
	Client string

	// Service is zero for a 1.x client that Java does not know yet. Then Line tells its requests apart.
	Service naming.Key
	Line    int64 // its position in the log
}

// heartbeatSuffix ends the ID of the client that Java derives from a 1.x instance's address.
const heartbeatSuffix = "#true"

// clientID returns the ID that an instance's client had in Nactor, in Java's form.
func clientID(in *naming.Instance) string {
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

// namingLog is the rest of Java's naming-server.log.
type namingLog struct {
	path   string
	offset int64
}

func tailNamingLog(path string) *namingLog {
	l := &namingLog{path: path}
	if info, err := os.Stat(l.path); err == nil {
		l.offset = info.Size()
	}
	return l
}

// next returns the clients' deregistrations since the last call. Without a log, copies end by time.
func (l *namingLog) next() (all []deregistration) {
	file, err := os.Open(l.path)
	if err != nil {
		return nil
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Size() < l.offset { // rotated
		l.offset = 0
	}
	if _, err := file.Seek(l.offset, io.SeekStart); err != nil {
		return nil
	}
	for lines := bufio.NewReader(file); ; {
		line, err := lines.ReadString('\n')
		if err != nil { // a partial line is read again
			return all
		}
		l.offset += int64(len(line))
		if d, found := parseDeregistration(line, l.offset); found && !strings.Contains(line, ownSource.String()) {
			all = append(all, d)
		}
	}
}

func parseDeregistration(line string, position int64) (d deregistration, found bool) {
	if m := removalLine.FindStringSubmatch(line); m != nil {
		return deregistration{Client: m[4], Service: naming.Key{Namespace: m[1], Group: m[2], Name: m[3]}}, true
	}
	if m := unknownClientLine.FindStringSubmatch(line); m != nil {
		return deregistration{Client: m[1], Line: position}, true
	}
	return d, false
}

// maxDeregistrations bounds a vote. The copies of later ones end by time.
const maxDeregistrations = 2000

// reportDeregistrations adds the local ones to this machine's vote until stop is called.
func (r *rollback) reportDeregistrations(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for wake.Sleep(ctx, restoreRetry) == nil {
			if found := r.namingLog.next(); len(found) > 0 {
				r.peers.announce(ctx, func(own *vote, _ []vote) {
					all := slices.Concat(own.Deregistrations, found)
					own.Deregistrations = all[:min(len(all), maxDeregistrations)]
				})
			}
		}
	})
	return func() {
		cancel()
		reporter.Wait()
	}
}

// deregistrations returns those of all machines.
func (r *rollback) deregistrations() (all []deregistration) {
	for _, v := range r.peers.all() {
		all = append(all, v.Deregistrations...)
	}
	return all
}
