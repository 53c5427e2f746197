package logging

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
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

	// AuditFailures is for lines that anyone can cause. Each day they may fill a tenth of one
	// audit.log, so that they do not rotate the changes away. The rest goes to nacos.log.
	AuditFailures *slog.Logger

	files   []*file
	writers []*Writer
	levels  map[string]*slog.LevelVar // by file name

	stop      context.CancelFunc // stops refresher
	refresher sync.WaitGroup
}

const (
	mainLog  = "nacos.log"
	auditLog = "audit.log" // has a fixed level, so that auditing cannot be turned off
)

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
	ctx, stop := context.WithCancel(context.Background())
	l := &Logs{levels: map[string]*slog.LevelVar{}, stop: stop}
	for _, f := range []struct {
		name   string
		level  slog.Level
		logger **slog.Logger
	}{
		{mainLog, o.Level, &l.Main},
		{"naming-server.log", o.Naming, &l.Naming},
		{"naming-raft.log", o.Raft, &l.Raft},
		{"naming-push.log", o.Push, &l.Push},
		{auditLog, slog.LevelInfo, &l.Audit},
	} {
		w := &file{path: filepath.Join(dir, f.name), maxSize: int64(o.MaxSizeMB) << 20, maxFiles: o.MaxFiles, mode: 0o644}
		if err := w.refresh(); err != nil {
			return nil, errors.Join(fmt.Errorf("log file: %w", err), l.Close())
		}
		l.files = append(l.files, w)
		level := &slog.LevelVar{}
		level.Set(f.level)
		l.levels[f.name] = level
		h := NewHandler(w, level)
		h.out.yield = f.name == auditLog
		l.writers = append(l.writers, h.out)
		*f.logger = slog.New(h)
	}
	failures := &quota{log: l.file(auditLog), overflow: l.file(mainLog), perDay: int64(o.MaxSizeMB) << 20 / 10}
	h := NewHandler(failures, slog.LevelInfo)
	l.writers, l.AuditFailures = append(l.writers, h.out), slog.New(h)
	l.refresher.Go(func() { l.refresh(ctx) })
	return l, nil
}

func (l *Logs) file(name string) *file {
	return l.files[slices.IndexFunc(l.files, func(f *file) bool { return filepath.Base(f.path) == name })]
}

const refreshInterval = 5 * time.Second

// refresh reopens removed files even if nothing is logged, which frees their disk space.
func (l *Logs) refresh(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(refreshInterval):
		}
		for _, f := range l.files {
			_ = f.refresh() // the next write falls back to stderr
		}
	}
}

// Discard returns logs that discard everything.
func Discard() *Logs {
	l := slog.New(slog.DiscardHandler)
	return &Logs{Main: l, Naming: l, Raft: l, Push: l, Audit: l, AuditFailures: l, stop: func() {}}
}

// Dropped returns the number of lines that were lost because a file was too slow.
func (l *Logs) Dropped() (n uint64) {
	for _, w := range l.writers {
		n += w.dropped.Load()
	}
	return n
}

// Close writes the queued lines and closes the files, unless one hangs. Logging afterwards reopens
// the file.
func (l *Logs) Close() error {
	l.stop()
	var errs []error
	closed := make(chan struct{})
	go func() { // abandoned if a file hangs
		defer close(closed)
		l.refresher.Wait()
		for _, w := range l.writers {
			<-w.idle()
		}
		for _, f := range l.files {
			errs = append(errs, f.Close())
		}
	}()
	if !closesWithin(closed, flushTimeout) {
		return errors.New("close the logs: a file does not respond")
	}
	return errors.Join(errs...)
}
