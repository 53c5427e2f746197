package http

import (
	"log/slog"
	"strings"

	"nactor/internal/audit"
	"nactor/internal/errdefs"
)

var (
	opSetLogLevel     = op(namingArea, admin, (*request).setLogLevel)
	opSetCoreLogLevel = op(coreArea, admin, (*request).setCoreLogLevel)
)

func logRows() []row {
	list := belowOperator([]row{
		{put, "/log", opSetLogLevel},
	})
	return append(list,
		row{put, "/v1/core/ops/log", opSetCoreLogLevel},
		row{put, "/v1/cs/ops/log", opSetCoreLogLevel.with(absentIn142)},
	)
}

// setLogLevel sets the level of one log until the node restarts. Logs that exist only in Nacos are
// ignored, just as Nacos ignores unknown names.
func (r *request) setLogLevel() error {
	if err := r.logLevel(r.springString("logName"), r.springString("logLevel")); err != nil {
		return err
	}
	r.text("ok")
	return nil
}

// setCoreLogLevel sets the level of the main log.
func (r *request) setCoreLogLevel() error {
	if err := r.logLevel(coreLog(r.springString("logName")), r.springString("logLevel")); err != nil {
		return err
	}
	r.text("200")
	return nil
}

// coreLog maps the name of Nacos's core log to Nactor's.
func coreLog(name string) string {
	if name == "core" {
		return "nacos"
	}
	return name
}

func (r *request) logLevel(name, level string) error {
	if r.err != nil {
		return r.err
	}
	levels := map[string]slog.Level{
		"ALL": slog.LevelDebug - 4, "TRACE": slog.LevelDebug - 4, "DEBUG": slog.LevelDebug, "INFO": slog.LevelInfo,
		"WARN": slog.LevelWarn, "ERROR": slog.LevelError, "OFF": slog.LevelError + 4,
	}
	l, ok := levels[strings.ToUpper(errdefs.Excerpt(level))]
	if !ok {
		return errdefs.Invalid("logLevel is %q, want one of ALL, TRACE, DEBUG, INFO, WARN, ERROR, OFF", echo([]byte(level)))
	}
	r.note(audit.New("log-level.set").With("logName", name).With("logLevel", level))
	r.s.cfg.SetLogLevel(name, l)
	return nil
}
