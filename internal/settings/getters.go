package settings

import (
	"fmt"
	"log/slog"
	"math"
	"strconv"
	"strings"
	"time"
)

// String returns a property, or def when it is not set.
func (p *Properties) String(key, def string) (string, error) {
	v, _, ok, err := p.get(key)
	if err != nil || !ok {
		return def, err
	}
	return v, nil
}

// Bool returns a boolean property.
func (p *Properties) Bool(key string, def bool) (bool, error) {
	v, problem, ok, err := p.get(key)
	if err != nil || !ok {
		return def, err
	}
	switch strings.ToLower(v) { // the values that Spring accepts
	case "true", "on", "yes", "1":
		return true, nil
	case "false", "off", "no", "0":
		return false, nil
	}
	return def, problem("is neither true nor false")
}

// Int returns an integer property in the range [lo, hi].
func (p *Properties) Int(key string, def, lo, hi int) (int, error) {
	v, problem, ok, err := p.get(key)
	if err != nil || !ok {
		return def, err
	}
	n, err := strconv.Atoi(v)
	if err != nil || n < lo || n > hi {
		return def, problem(fmt.Sprintf("is not an integer from %d to %d", lo, hi))
	}
	return n, nil
}

// Port returns a port number; 0 means any free port.
func (p *Properties) Port(key string, def int) (int, error) {
	v, problem, ok, err := p.get(key)
	if err != nil || !ok {
		return def, err
	}
	n, err := parsePort(v)
	if err != nil {
		return def, problem("is not a port number")
	}
	return n, nil
}

func parsePort(s string) (int, error) {
	n, err := strconv.ParseUint(s, 10, 16)
	return int(n), err
}

// Millis returns a duration that is written as an integer number of milliseconds.
func (p *Properties) Millis(key string, def time.Duration) (time.Duration, error) {
	v, problem, ok, err := p.get(key)
	if err != nil || !ok {
		return def, err
	}
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil || n < 0 || n > math.MaxInt64/int64(time.Millisecond) {
		return def, problem("is not a duration in milliseconds")
	}
	return time.Duration(n) * time.Millisecond, nil
}

// Bytes returns a size in bytes: an integer with an optional unit B, KB, MB, GB or TB, in powers of
// 1024.
func (p *Properties) Bytes(key string, def int64) (int64, error) {
	v, problem, ok, err := p.get(key)
	if err != nil || !ok {
		return def, err
	}
	n, ok := parseBytes(v)
	if !ok {
		return def, problem("is not a size such as 67108864 or 64MB")
	}
	return n, nil
}

func parseBytes(s string) (int64, bool) {
	number := strings.TrimRight(strings.ToUpper(s), "BKMGT")
	unit := strings.ToUpper(s)[len(number):]
	factor, ok := map[string]int64{"": 1, "B": 1, "KB": 1 << 10, "MB": 1 << 20, "GB": 1 << 30, "TB": 1 << 40}[unit]
	n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64)
	if !ok || err != nil || n < 0 || n > math.MaxInt64/factor {
		return 0, false
	}
	return n * factor, true
}

// Level returns a log level.
func (p *Properties) Level(key string, def slog.Level) (slog.Level, error) {
	v, problem, ok, err := p.get(key)
	if err != nil || !ok {
		return def, err
	}
	switch strings.ToLower(v) {
	case "trace", "debug":
		return slog.LevelDebug, nil
	case "info":
		return slog.LevelInfo, nil
	case "warn", "warning":
		return slog.LevelWarn, nil
	case "error":
		return slog.LevelError, nil
	}
	return def, problem("is not a log level: debug, info, warn or error")
}
