package javahome

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"strings"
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

// DistroLogEnd returns the log of a home from now on.
func DistroLogEnd(home string) DistroLog {
	return DistroLog{endOf(filepath.Join(home, "logs/protocol-distro.log"))}
}

// HasWrite reports whether the log has an ephemeral write.
func (l DistroLog) HasWrite() bool {
	for line := range l.lines {
		if strings.Contains(line, "[DISTRO-SCHEDULE]") {
			return true
		}
	}
	return false
}
