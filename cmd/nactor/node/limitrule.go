package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"nactor/internal/grpc"
	"nactor/internal/settings"
	"nactor/internal/textfile"
)

// limitRule holds the connection limits for 2.x clients. They come from Nacos's file
// data/loader/limitRule, which overrides the properties and is reloaded when it changes.
type limitRule struct {
	path string
	base grpc.Limits
	log  *slog.Logger

	text    []byte
	lastErr string // the last error logged, to avoid repeats
	current atomic.Pointer[grpc.Limits]
}

// limitRuleInterval is how often the file is checked for changes.
const limitRuleInterval = 3 * time.Second

func newLimitRule(cfg *settings.Config, log *slog.Logger) *limitRule {
	r := &limitRule{
		path: filepath.Join(cfg.DataDir(), "loader", "limitRule"), log: log,
		base: grpc.Limits{Total: cfg.GRPCMaxClients, PerAddress: cfg.GRPCMaxPerIP},
	}
	r.current.Store(&r.base)
	r.reload()
	return r
}

func (r *limitRule) limits() *grpc.Limits { return r.current.Load() }

// reload applies the file's current content. If it is unreadable or invalid, the limits stay
// unchanged.
func (r *limitRule) reload() {
	text, err := os.ReadFile(r.path)
	if errors.Is(err, fs.ErrNotExist) {
		text, err = nil, nil
	}
	if err == nil && bytes.Equal(text, r.text) {
		return
	}
	next := r.base
	if err == nil && len(bytes.TrimSpace(text)) > 0 { // Nacos creates an empty file
		var rule string
		if rule, err = textfile.Decode(text); err == nil {
			err = json.Unmarshal([]byte(rule), &next)
		}
		if err != nil {
			err = fmt.Errorf("invalid JSON: %w", err)
		}
	}
	r.text = text
	if err != nil {
		if r.lastErr != err.Error() {
			r.lastErr = err.Error()
			r.log.Warn("cannot load the connection limits for 2.x clients; keeping the previous ones", "file", r.path, "error", err)
		}
		return
	}
	r.lastErr = ""
	r.current.Store(&next)
	r.log.Info("loaded the connection limits for 2.x clients", "file", r.path, "all", next.Total, "at one address", next.PerAddress, "addresses", len(next.Addresses), "applications", len(next.Apps))
}
