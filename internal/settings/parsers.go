package settings

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"nactor/internal/sys/ipaddr"
)

// parser converts the text of a setting, which is never blank. Its error is an [Error.Problem], and
// so does not repeat the text, which may be secret.
type parser[T any] func(text string) (T, error)

// maxCount is the upper bound of integers that have no natural one.
const maxCount = 1 << 30

func verbatim(text string) (string, error) { return text, nil }

// boolean accepts the values that Spring accepts.
func boolean(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "true", "on", "yes", "1":
		return true, nil
	case "false", "off", "no", "0":
		return false, nil
	}
	return false, errors.New("is neither true nor false")
}

// multiple parses an integer in the range [lo, hi], and returns that many units.
func multiple[T ~int | ~int64 | ~uint64](unit T, lo, hi int) parser[T] {
	return func(text string) (T, error) {
		n, err := strconv.Atoi(text)
		if err != nil || n < lo || n > hi {
			return 0, fmt.Errorf("is not an integer from %d to %d", lo, hi)
		}
		return T(n) * unit, nil
	}
}

func integer(lo, hi int) parser[int]           { return multiple(1, lo, hi) }
func unsigned(lo, hi int) parser[uint64]       { return multiple(uint64(1), lo, hi) }
func seconds(lo, hi int) parser[time.Duration] { return multiple(time.Second, lo, hi) }
func days(lo, hi int) parser[time.Duration]    { return multiple(24*time.Hour, lo, hi) }

// millis parses a duration that is written as an integer number of milliseconds.
func millis(text string) (time.Duration, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 || n > math.MaxInt64/int64(time.Millisecond) {
		return 0, errors.New("is not a duration in milliseconds")
	}
	return time.Duration(n) * time.Millisecond, nil
}

// lifetime is like millis, but caps the duration at a century, so that deadlines cannot overflow.
// Operators write Java's largest long for "never".
func lifetime(text string) (time.Duration, error) {
	const century = 100 * 365 * 24 * time.Hour
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n > century.Milliseconds() {
		return century, nil
	}
	return millis(text)
}

func millisAtLeast(lo int64) parser[time.Duration] {
	return func(text string) (time.Duration, error) {
		d, err := millis(text)
		if err == nil && d.Milliseconds() < lo {
			return 0, fmt.Errorf("is too short: use at least %d", lo)
		}
		return d, err
	}
}

// portNumber accepts 0, for any free port.
func portNumber(text string) (int, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0, errors.New("is not a port number")
	}
	return int(n), nil
}

var sizeUnits = map[string]int64{"": 1, "B": 1, "KB": 1 << 10, "MB": 1 << 20, "GB": 1 << 30, "TB": 1 << 40}

// size parses a number of bytes: an integer with an optional unit.
func size(text string) (int64, error) {
	text = strings.ToUpper(text)
	number := strings.TrimRight(text, "BKMGT")
	unit, knownUnit := sizeUnits[text[len(number):]]
	n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64)
	if !knownUnit || err != nil || n < 0 || n > math.MaxInt64/unit {
		return 0, errors.New("is not a size such as 67108864 or 64MB")
	}
	return n * unit, nil
}

func networks(text string) (list []netip.Prefix, err error) {
	for entry := range strings.SplitSeq(text, ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		network, err := netip.ParsePrefix(entry)
		if addr, isAddr := ipaddr.Parse(entry); isAddr {
			network, err = netip.PrefixFrom(addr, addr.BitLen()), nil
		}
		if err != nil {
			return nil, errors.New("is not a list of addresses and networks such as 10.0.0.7,10.0.9.0/24,fd00::/8")
		}
		list = append(list, network.Masked())
	}
	return list, nil
}

func networksOrNone(text string) ([]netip.Prefix, error) {
	if text == "none" {
		return nil, nil
	}
	list, err := networks(text)
	if err != nil {
		return nil, fmt.Errorf("%w, or none", err)
	}
	return list, nil
}

func logLevel(text string) (slog.Level, error) {
	switch strings.ToLower(text) {
	case "trace", "debug":
		return slog.LevelDebug, nil
	case "info":
		return slog.LevelInfo, nil
	case "warn", "warning":
		return slog.LevelWarn, nil
	case "error":
		return slog.LevelError, nil
	}
	return 0, errors.New("is not a log level: debug, info, warn or error")
}

// functionMode returns "naming", "config", or "" for both.
func functionMode(text string) (string, error) {
	switch text {
	case "all", "microservice", "ai": // these differ only in the AI registry
		return "", nil
	case "naming", "config":
		return text, nil
	}
	return "", errors.New("is not one of all, naming, config, microservice and ai")
}

// encryption reports whether AES is selected, the only algorithm.
func encryption(text string) (bool, error) {
	if text != "" && !strings.EqualFold(text, "aes") {
		return false, errors.New("is not a supported algorithm: use aes, or leave it empty")
	}
	return text != "", nil
}

// httpURL returns nil for "".
func httpURL(text string) (*url.URL, error) {
	if text == "" {
		return nil, nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("is not a URL that starts with http:// or https://")
	}
	return u, nil
}
