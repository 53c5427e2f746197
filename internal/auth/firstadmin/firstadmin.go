// Package firstadmin creates the administrator that the settings or nactor user create ask for, and
// issues a setup code if none is requested.
package firstadmin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/errdefs"
	"nactor/internal/nodestate"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// Files in the data directory.
const (
	// RequestFile holds an administrator that nactor user create wrote while the server was stopped.
	RequestFile = "new-admin.json"
	// CodeFile holds the code that the command sends to a running server to create the first one.
	CodeFile = "first-admin.code"
)

// Setup creates the administrator on one node.
type Setup struct {
	Logger   *slog.Logger
	Settings *settings.Config
	Access   *access.Control
}

// Try creates the requested administrator, if the store allows it now. Call it before the node
// reports ready, so that the password works immediately.
func (s Setup) Try(ctx context.Context) {
	change, err := s.requested()
	if err != nil || change == nil {
		return // Run reports the error
	}
	if done := s.apply(ctx, change); done {
		s.removeFiles()
	}
}

// Run waits until the node is up, and then until an administrator exists or ctx is done.
func (s Setup) Run(ctx context.Context, state *nodestate.Tracker) {
	for !state.Up() {
		if wake.Sleep(ctx, nodestate.PollInterval) != nil {
			return
		}
	}
	change, err := s.requested()
	if err != nil {
		s.Logger.Error("cannot create the administrator", "err", err)
	}
	done := func() bool { return !s.Settings.Access.NeedsAccounts() || s.Access.Accounts().HasAdmin() }
	if change != nil {
		done = func() bool { return s.apply(context.WithoutCancel(ctx), change) }
	} else if !done() {
		s.writeCode()
	}
	for !done() {
		if wake.Sleep(ctx, time.Second) != nil {
			return
		}
	}
	s.removeFiles()
}

// requested returns the change that creates the requested administrator, or nil if none is.
func (s Setup) requested() (auth.Change, error) {
	path := s.path(RequestFile)
	text, err := os.ReadFile(path)
	if err == nil {
		u := auth.User{}
		if err := json.Unmarshal(text, &u); err != nil {
			return nil, fmt.Errorf("%s is corrupt: remove it and run nactor user create again: %w", path, err)
		}
		return auth.MakeAdmin{User: u}, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	password := s.Settings.Access.AdminPassword
	if password == "" || s.Access.Accounts().HasAdmin() {
		return nil, nil
	}
	u, err := s.Access.NewUser(settings.FirstAdmin, password, true)
	if err != nil {
		return nil, err
	}
	return auth.FirstAdmin{User: u}, nil
}

// apply returns false if the user store is unavailable and the caller should retry.
func (s Setup) apply(ctx context.Context, change auth.Change) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	err := s.Access.Change(ctx, change)
	switch {
	case errdefs.KindOf(err) == errdefs.KindUnavailable:
		return false
	case err != nil: // another node won the race
		s.Logger.Info("did not create the administrator requested by the settings or by nactor user create", "reason", err)
	default:
		s.Logger.Info("created the administrator requested by the settings or by nactor user create")
	}
	return true
}

func (s Setup) writeCode() {
	code := s.Access.NewSetupCode()
	if err := os.WriteFile(s.path(CodeFile), []byte(code+"\n"), 0o600); err != nil {
		s.Logger.Warn("cannot write the setup code for the first administrator", "err", err)
	}
	s.Logger.Warn("there is no administrator yet: run nactor user create nacos --admin in this home, "+
		"or enter the setup code from this file in the console", "file", s.path(CodeFile), "home", s.Settings.Home)
}

func (s Setup) removeFiles() {
	for _, name := range []string{RequestFile, CodeFile} {
		if err := os.Remove(s.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.Logger.Warn("cannot remove an obsolete administrator setup file", "err", err)
		}
	}
}

func (s Setup) path(name string) string { return filepath.Join(s.Settings.DataDir(), name) }
