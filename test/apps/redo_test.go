//go:build full && linux

package apps

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/javatest"
)

// The Java client 1.4 registers an instance again if a heartbeat crosses its deregistration. A registry
// has to list it then, so the test takes such writes from Java's access logs, and from Nactor's events.

// redoTime is how long after a deregistration its last heartbeat may be in flight.
const redoTime = 10 * time.Second

var registrationLine = regexp.MustCompile(`\[(.+)\] "POST /nacos/v1/ns/instance\?\S*\bip=([\d.]+)\S* HTTP/1.1" 200 .* Nacos-Java-Client:v1\.`)

var registrationEvent = regexp.MustCompile(`"time":"([^"]+)".*"kind":"instance.registered".*"ip":"([\d.]+)".*"cause":"request"`)

// redos holds the times at which clients have registered each IP address.
type redos map[string][]time.Time

func readRedos(t *testing.T, nodes []*javatest.Node) redos {
	all := redos{}
	read := func(pattern string, line *regexp.Regexp, layout string) {
		logs, err := filepath.Glob(pattern)
		must(t, err)
		for _, path := range logs {
			text, err := os.ReadFile(path)
			must(t, err)
			for _, m := range line.FindAllStringSubmatch(string(text), -1) {
				at, err := time.Parse(layout, m[1])
				must(t, err)
				all[m[2]] = append(all[m[2]], at)
			}
		}
	}
	for _, n := range nodes {
		read(filepath.Join(n.Home, "logs/access_log.*"), registrationLine, "02/Jan/2006:15:04:05 -0700")
		read(filepath.Join(n.Home, "data/events/instances/*.jsonl"), registrationEvent, time.RFC3339)
	}
	return all
}

// explains reports whether the client has undone the deregistration that m contradicts. Each changing
// instance of that client has an address of its own.
func (r redos) explains(m mismatch) bool {
	if m.entry.kind != oldRegistration || m.want.state != unlisted {
		return false
	}
	ip, _, _ := strings.Cut(m.entry.name, " ")
	for _, at := range r[ip] {
		if !at.Before(m.want.acked.Truncate(time.Second)) && at.Before(m.want.acked.Add(redoTime)) {
			return true
		}
	}
	return false
}
