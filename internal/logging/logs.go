package logging

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"gopkg.in/natefinch/lumberjack.v2"
)

// Options sets the log levels and rotation limits.
type Options struct {
	Level               slog.Level // nacos.log
	Naming, Raft, Push  slog.Level
	MaxSizeMB, MaxFiles int // default to 50 and 10 if less than 1
}

// Logs are the open log files of a node.
type Logs struct {
	Main   *slog.Logger // nacos.log: everything that has no file of its own
	Naming *slog.Logger // naming-server.log: services, instances, the upgrade
	Raft   *slog.Logger // naming-raft.log: the store
	Push   *slog.Logger // naming-push.log: pushes to subscribers
	Audit  *slog.Logger // audit.log: logins, denied requests and administrative changes

	files  []io.Closer
	levels map[string]*slog.LevelVar // by file name
}

// auditLog has a fixed level, so that auditing cannot be turned off.
const auditLog = "audit.log"

// SetLevel changes the level of a log. name is its file name without ".log"; unknown names are
// ignored.
func (l *Logs) SetLevel(name string, level slog.Level) {
	if v := l.levels[name+".log"]; v != nil && name+".log" != auditLog {
		v.Set(level)
	}
}

// Open opens the log files in dir for appending, and creates dir if necessary.
func Open(dir string, o Options) (*Logs, error) {
	if o.MaxSizeMB < 1 {
		o.MaxSizeMB = 50
	}
	if o.MaxFiles < 1 {
		o.MaxFiles = 10
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("log directory: %w", err)
	}
	l := &Logs{levels: map[string]*slog.LevelVar{}}
	for _, f := range []struct {
		name   string
		level  slog.Level
		logger **slog.Logger
	}{
		{"nacos.log", o.Level, &l.Main},
		{"naming-server.log", o.Naming, &l.Naming},
		{"naming-raft.log", o.Raft, &l.Raft},
		{"naming-push.log", o.Push, &l.Push},
		{auditLog, slog.LevelInfo, &l.Audit},
	} {
		w, err := openFile(filepath.Join(dir, f.name), o)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("log file: %w", err), l.Close())
		}
		l.files = append(l.files, w)
		level := &slog.LevelVar{}
		level.Set(f.level)
		l.levels[f.name] = level
		*f.logger = slog.New(NewHandler(w, level))
	}
	return l, nil
}

// openFile creates the file before lumberjack does. That checks that it is writable, and makes it
// world-readable, a mode that lumberjack keeps when it rotates.
func openFile(path string, o Options) (*lumberjack.Logger, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	if err := f.Close(); err != nil {
		return nil, err
	}
	return &lumberjack.Logger{Filename: path, MaxSize: o.MaxSizeMB, MaxBackups: o.MaxFiles, LocalTime: true}, nil
}

// Discard returns logs that discard everything.
func Discard() *Logs {
	l := slog.New(slog.DiscardHandler)
	return &Logs{Main: l, Naming: l, Raft: l, Push: l, Audit: l}
}

// Close closes the files. Logging afterwards reopens the file.
func (l *Logs) Close() error {
	var errs []error
	for _, f := range l.files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}
