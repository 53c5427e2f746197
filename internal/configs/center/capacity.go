package center

import (
	"context"
	"errors"
	"maps"
	"slices"

	"nactor/internal/configs"
	"nactor/internal/timeouts"
)

// Capacity returns the limits of a scope and its number of configs.
func (s *Service) Capacity(scope configs.Scope) (limits configs.Capacity, used int, err error) {
	all, err := s.cfg.Store.Capacity(scope)
	return all[scope], s.used(scope), err
}

// LimitedScopes returns the scopes that have limits set.
func (s *Service) LimitedScopes() ([]configs.Scope, error) {
	return s.cfg.Store.Scopes()
}

// SetCapacity sets the limits of a scope. Existing configs are not affected.
func (s *Service) SetCapacity(ctx context.Context, scope configs.Scope, limits configs.Capacity) error {
	return s.UpdateCapacity(ctx, scope, func(c *configs.Capacity) { *c = limits })
}

// UpdateCapacity edits the current limits of a scope. edit may run more than once.
func (s *Service) UpdateCapacity(ctx context.Context, scope configs.Scope, edit func(*configs.Capacity)) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	return s.cfg.Store.UpdateCapacity(ctx, scope, edit)
}

func (s *Service) used(scope configs.Scope) int {
	if scope == (configs.Scope{}) {
		s.mu.RLock()
		defer s.mu.RUnlock()
		return len(s.byID)
	}
	if scope.Namespace != "" {
		return s.Count(scope.Namespace)
	}
	_, n := s.SearchPage(configs.Search{Group: scope.Group}, Order{}, 1, 0)
	return n
}

// headroom is how much free quota a scope needs for configs to be added to it concurrently.
const headroom = 1000

// admit calls publish if list fits within the limits, passing the limits that the store must
// verify.
//
// Near a limit the decision needs current limits and counts, so this node syncs first and
// serializes its additions. Concurrent additions on different nodes may still each exceed the
// limit.
func (s *Service) admit(ctx context.Context, list []*configs.Publish, publish func(limits map[configs.Scope]configs.Capacity) error) error {
	limits := s.assumedLimits(list)
	if s.checkLimits(list, limits, headroom) == nil {
		if err := publish(limits); !errors.Is(err, configs.ErrLimitsChanged) {
			return err
		}
	}
	if err := s.Sync(ctx); err != nil {
		return err
	}
	s.addMu.Lock()
	defer s.addMu.Unlock()
	limits, err := s.cfg.Store.Capacity(slices.Collect(maps.Keys(limits))...)
	if err != nil {
		return err
	}
	for scope, l := range limits {
		if l == (configs.Capacity{}) {
			s.knownLimits.Delete(scope)
		} else {
			s.knownLimits.Store(scope, l)
		}
	}
	if err := s.checkLimits(list, limits, 0); err != nil {
		return err
	}
	return publish(nil) // the limits were current during this request
}

// assumedLimits returns the capacities that apply to a list, as last read from the store; nil if
// the server ignores them.
func (s *Service) assumedLimits(list []*configs.Publish) map[configs.Scope]configs.Capacity {
	if s.cfg.Unlimited {
		return nil
	}
	limits := map[configs.Scope]configs.Capacity{}
	for _, p := range list {
		if p.Variant != configs.Main {
			continue
		}
		for _, scope := range [...]configs.Scope{{}, configs.ScopeOf(p.Key)} {
			known, _ := s.knownLimits.Load(scope)
			limits[scope], _ = known.(configs.Capacity)
		}
	}
	return limits
}

// checkLimits returns an error if list is over a size limit, or would leave a scope with less free
// quota than margin.
func (s *Service) checkLimits(list []*configs.Publish, limits map[configs.Scope]configs.Capacity, margin int) error {
	if s.cfg.Unlimited {
		limits = map[configs.Scope]configs.Capacity{{}: {}} // the default for the whole server
	}
	for scope, l := range limits {
		size, added, existing := 0, 0, 0
		for _, p := range list {
			if p.Variant != configs.Main || !scope.Has(p.Key) {
				continue
			}
			size = max(size, len(p.Content))
			if e := s.Entry(p.Key); e == nil || e.Main == nil {
				added++
			}
		}
		if added > 0 && (l.Quota > 0 || scope == (configs.Scope{})) {
			existing = s.used(scope)
		}
		if err := l.Admit(scope, size, existing+margin, added); err != nil {
			return err
		}
	}
	return nil
}
