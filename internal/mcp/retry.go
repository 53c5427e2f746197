package mcp

import (
	"context"
	"errors"
	"slices"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// needsLocks is the error of a change that must run again, with these locks.
type needsLocks []string

func (needsLocks) Error() string { return "the MCP server is not locked" }

// requireLocks is called by a change before it writes, with the names and IDs that it depends on. So
// a request that is denied or has nothing to do takes no lock.
func (s Session) requireLocks(subjects ...string) error {
	if names := lockNames(subjects); s.Locks != nil && !slices.Equal(names, s.held) {
		return needsLocks(names)
	}
	return nil
}

// retry runs a change on a current copy of the configs, and again if it needs locks or another change
// came first.
func (s Session) retry(ctx context.Context, change func(context.Context, Session) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	attempt := func(notHeld error) error {
		if ctx.Err() != nil {
			return errdefs.Unavailable("timed out behind other changes of this MCP server; try again")
		}
		s := s
		if notHeld != nil { // a database accepts configs even while raft has no quorum
			s.Do = func(naming.Key, naming.Command) (naming.Result, error) { return naming.Result{}, notHeld }
		}
		if err := s.Configs.Sync(ctx); err != nil {
			return err
		}
		return change(ctx, s)
	}
	for {
		err := s.Locks.with(ctx, s.held, attempt)
		if names, ok := errors.AsType[needsLocks](err); ok {
			s.held = names
		} else if !errors.Is(err, configs.ErrStale) {
			return err
		}
	}
}
