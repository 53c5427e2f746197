package rollout

import (
	"context"
	"errors"
	"reflect"
	"time"

	"nactor/internal/configs"
	"nactor/internal/document"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/timeouts"
)

// maxTurns limits the decisions in one call of [Service.Drive].
const maxTurns = 4

// rolloutAuthor is the author of the withdrawals that no person has asked for.
var rolloutAuthor = configs.Author{User: "rollout"}

// Drive observes a rollout, and moves it on as far as it can without waiting. Call it about once a
// second, with the Watch that it returned last. It blocks for a bounded time.
func (s *Service) Drive(ctx context.Context, id string, w Watch) (Watch, error) {
	for range maxTurns {
		r, found := s.table.get(id)
		if !found || !r.State.Active() {
			break
		}
		moved, err := s.turn(ctx, r, &w)
		outrun := errors.Is(err, document.ErrConflict) || errors.Is(err, configs.ErrStale)
		if !moved && !outrun {
			return w, err
		}
	}
	return w, nil
}

// turn makes and executes one decision. It reports whether another one may follow at once.
func (s *Service) turn(ctx context.Context, r Record, w *Watch) (moved bool, err error) {
	var o Observation
	if r.State.watched() {
		o = s.observe(ctx, r, w)
	}
	now, before := time.Now(), *w
	decide := func() (next Record, effect Effect) {
		o.Main, o.Beta = s.summaries(r.Key())
		next, *w, effect = Decide(r, before, o, now)
		return next, effect
	}
	next, effect := decide()
	if moves(r, next) {
		// This node's copy of the config may be older than the record, and look like a foreign change.
		if err := s.syncConfigs(ctx); err != nil {
			return false, err
		}
		next, effect = decide()
	}
	switch {
	case effect != None:
		err = s.execute(ctx, r, effect)
		return err == nil, err
	case !equal(r, next):
		err = s.save(ctx, r, next)
	}
	return err == nil && moves(r, next), err
}

func equal(a, b Record) bool { return reflect.DeepEqual(a, b) }

// moves reports whether more than the progress and the evidence differ.
func moves(old, next Record) bool {
	old.Progress, old.Evidence, old.Canaries = next.Progress, next.Evidence, next.Canaries
	return !equal(old, next)
}

func (s *Service) syncConfigs(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	return s.cfg.Configs.Sync(ctx)
}

// execute applies an effect. It fails with [configs.ErrStale] if that is no longer called for.
func (s *Service) execute(ctx context.Context, r Record, effect Effect) error {
	by := r.Owner.author()
	if effect == Withdraw && r.Outcome != Aborted {
		by = rolloutAuthor
	}
	ctx = events.WithOrigin(ctx, events.Origin{Cause: events.Rollout, User: by.User})
	name := configs.Name{Key: r.Key(), Variant: configs.Beta}
	if effect == Withdraw {
		return s.cfg.Configs.RemoveWhile(ctx, name, by, func(_, beta *configs.Summary) bool { return r.owns(beta) })
	}
	beta, err := s.cfg.Configs.Read(name)
	if err != nil {
		return err
	}
	if beta == nil || beta.MD5 != r.MD5 {
		return configs.ErrStale
	}
	p := &configs.Publish{Name: name, Content: beta.Content, EncryptedDataKey: beta.EncryptedDataKey, IPs: r.betaList(), By: by}
	if effect == Promote {
		p.Variant, p.IPs = configs.Main, nil
	}
	err = s.cfg.Configs.PublishWhile(ctx, p, configs.Beta, func(main, beta *configs.Summary) bool {
		return r.owns(beta) && (effect == Grow || r.replaces(main))
	})
	if !errdefs.IsRejection(err) || errors.Is(err, configs.ErrStale) {
		return err
	}
	next := r
	next.withdraw(Stopped, publishFailed(err))
	return s.save(ctx, r, next)
}

func publishFailed(err error) *Reason {
	return Reason{Code: PublishFailed, Detail: err.Error()}.say("the publication was rejected: %v", err)
}
