package javahome

import (
	"bufio"
	"io"
	"os"
	"regexp"
	"slices"
)

// logTail is one of Java's logs from some position on. It is empty if the operator has turned that log off.
type logTail struct {
	path   string
	offset int64
}

func endOf(path string) logTail {
	info, err := os.Stat(path)
	if err != nil {
		return logTail{path: path}
	}
	return logTail{path, info.Size()}
}

func (t logTail) lines(yield func(string) bool) {
	log, err := os.Open(t.path)
	if err != nil {
		return
	}
	defer log.Close()
	if rotated := endOf(t.path).offset < t.offset; !rotated {
		_, _ = log.Seek(t.offset, io.SeekStart) // otherwise it reports too much
	}
	for lines := bufio.NewScanner(log); lines.Scan() && yield(lines.Text()); {
	}
}

// DistroLog has a line for each ephemeral write, after Java has stored it and before it responds,
// but only at the debug level.
type DistroLog struct{ logTail }

// DistroFile is the name of that log.
const DistroFile = "protocol-distro.log"

// DistroLogEnd returns the log at path from now on.
func DistroLogEnd(path string) DistroLog { return DistroLog{endOf(path)} }

var distroWrite = regexp.MustCompile(`\[DISTRO-SCHEDULE\] .*?resourceKey='(?:.*?\.ephemeral\.)?([^']*)`)

// Written returns the services that were written to, as namespace##group@@name.
func (l DistroLog) Written() (services []string) {
	for line := range l.lines {
		if m := distroWrite.FindStringSubmatch(line); m != nil {
			services = append(services, m[1])
		}
	}
	slices.Sort(services)
	return slices.Compact(services)
}
