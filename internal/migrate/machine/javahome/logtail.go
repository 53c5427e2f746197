package javahome

import (
	"bufio"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

// LogTail is one of Java's logs from some position on. It is empty if the operator has turned that log off.
type LogTail struct {
	path   string
	offset int64
}

// LogEnd returns the log at path from now on.
func LogEnd(path string) LogTail {
	info, err := os.Stat(path)
	if err != nil {
		return LogTail{path: path}
	}
	return LogTail{path, info.Size()}
}

// read yields the lines with their line breaks, and advances t past each complete line. After a rotation,
// it begins with the new file's first line.
func (t *LogTail) read(yield func(string) bool) {
	log, err := os.Open(t.path)
	if err != nil {
		return
	}
	defer log.Close()
	if info, err := log.Stat(); err == nil && info.Size() < t.offset {
		t.offset = 0
	}
	if _, err := log.Seek(t.offset, io.SeekStart); err != nil {
		return
	}
	for lines := bufio.NewReader(log); ; {
		line, err := lines.ReadString('\n')
		if err == nil {
			t.offset += int64(len(line))
		}
		if line == "" || !yield(line) || err != nil {
			return
		}
	}
}

// lines yields all lines of the tail, and leaves its position unchanged.
func (t LogTail) lines(yield func(string) bool) {
	t.read(func(line string) bool { return yield(strings.TrimRight(line, "\r\n")) })
}

// Next yields each line that was completed since the last call, with the position of its end.
func (t *LogTail) Next(yield func(end int64, line string) bool) {
	t.read(func(line string) bool { return strings.HasSuffix(line, "\n") && yield(t.offset, line) })
}

// DistroLog has a line for each ephemeral write, after Java has stored it and before it responds,
// but only at the debug level.
type DistroLog struct{ LogTail }

// DistroFile is the name of that log.
const DistroFile = "protocol-distro.log"

// DistroLogEnd returns the log at path from now on.
func DistroLogEnd(path string) DistroLog { return DistroLog{LogEnd(path)} }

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
