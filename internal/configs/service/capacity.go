package service

import (
	"context"
	"errors"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// Capacity returns what a scope may hold and how many configurations it has.
func (s *Service) Capacity(scope configs.Scope) (limits configs.Capacity, used int, err error) {
	all, err := s.cfg.Store.Capacity(scope)
	return all[scope], s.used(scope), err
}

// Limited returns the scopes that an operator has said something about.
func (s *Service) Limited() ([]configs.Scope, error) {
	return s.cfg.Store.Scopes()
}

// SetCapacity says what a scope may hold. What is there stays.
func (s *Service) SetCapacity(ctx context.Context, scope configs.Scope, limits configs.Capacity) error {
	return s.UpdateCapacity(ctx, scope, func(c *configs.Capacity) { *c = limits })
}

// UpdateCapacity edits the current limits of a scope. edit may run more than once.
func (s *Service) UpdateCapacity(ctx context.Context, scope configs.Scope, edit func(*configs.Capacity)) error {
	ctx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
	defer cancel()
	return s.cfg.Store.UpdateCapacity(ctx, scope, edit)
}

func (s *Service) used(scope configs.Scope) (n int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if scope.Group == "" && scope.Namespace == "" {
		return len(s.byID)
	}
	if scope.Namespace != "" {
		return s.counts[scope.Namespace]
	}
	for k, e := range s.entries {
		if e.Main != nil && scope.Has(k) {
			n++
		}
	}
	return n
}

// crowd is how much room a scope must have for additions to it that do not wait for each other.
const crowd = 1000

// admit calls publish if there is room for a list, with the limits that the store has to confirm.
//
// Near a limit the decision needs current limits and counts, so this node syncs first and adds
// nothing else meanwhile. Several nodes may each add one more at the same moment.
func (s *Service) admit(ctx context.Context, list []*configs.Publish, publish func(limits map[configs.Scope]configs.Capacity) error) error {
	limits, err := s.limits(list)
	if err != nil {
		return err
	}
	if s.fits(list, limits, crowd) == nil {
		if err := publish(limits); !errors.Is(err, configs.ErrLimitsChanged) {
			return err
		}
	}
	if err := s.Sync(ctx); err != nil {
		return err
	}
	s.adding.Lock()
	defer s.adding.Unlock()
	if limits, err = s.limits(list); err != nil {
		return err
	}
	if err := s.fits(list, limits, 0); err != nil {
		return err
	}
	return publish(nil) // they were current during this request
}

// limits returns the capacities that apply to a list; nil if the server ignores them.
func (s *Service) limits(list []*configs.Publish) (map[configs.Scope]configs.Capacity, error) {
	if s.cfg.Unlimited {
		return nil, nil
	}
	var scopes []configs.Scope
	for _, p := range list {
		if p.Variant == configs.Main {
			scopes = append(scopes, configs.Scope{}, configs.ScopeOf(p.Key))
		}
	}
	return s.cfg.Store.Capacity(scopes...)
}

// fits refuses what would leave less room in a scope than there has to be.
func (s *Service) fits(list []*configs.Publish, limits map[configs.Scope]configs.Capacity, room int) error {
	if s.cfg.Unlimited {
		limits = map[configs.Scope]configs.Capacity{{}: {}} // the default for the whole server
	}
	for scope, l := range limits {
		size, added, had := 0, 0, 0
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
			had = s.used(scope)
		}
		if err := l.Admit(scope, size, had+room, added); err != nil {
			return err
		}
	}
	return nil
}
