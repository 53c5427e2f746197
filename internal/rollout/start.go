package rollout

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"time"
	"unicode/utf8"

	"nactor/internal/configs"
	"nactor/internal/document"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
)

// Limits on what is open at a time in one namespace.
const (
	maxActive          = 32
	maxProposals       = 64
	maxProposalsOfUser = 10

	maxProposalSize = 256 << 10
	maxComment      = 500 // characters
)

// launchTimeout limits the time from storing a start to its first write.
const launchTimeout = 10 * time.Second

// Request is a change to a config.
type Request struct {
	// Either Proposal is an ID, or Key, Content and Comment describe a new change.
	Proposal string
	Key      configs.Key
	Content  string
	Comment  string

	BaseMD5 string // if set, the MD5 that the config must have
	Plan    *Plan  // nil publishes to everyone at once
	Force   bool   // accept broken text

	By      Account
	Admin   bool
	MayRead func(naming.Key) bool // only these services are watched
}

// Propose stores a change for somebody else to approve.
func (s *Service) Propose(ctx context.Context, req Request) (Status, error) {
	if req.Comment == "" {
		return Status{}, errdefs.Invalid("a proposal needs a comment that says why")
	}
	if len(req.Content) > maxProposalSize {
		return Status{}, Reason{Code: TooLarge, Count: maxProposalSize}.say(
			"a proposal is limited to %d KiB: ask somebody who may write the config to publish it", maxProposalSize>>10)
	}
	r, _, err := s.draft(ctx, &req)
	if err != nil {
		return Status{}, err
	}
	r.State, r.Content = Proposed, []byte(r.stored(req.Content))
	r.Proposer, r.ProposerID = req.By.Name, req.By.ID
	for _, old := range s.proposalsLike(&r) {
		if old.Key() == r.Key() && old.MD5 == r.MD5 && old.BaseMD5 == r.BaseMD5 { // a repeated request
			return old.Status, nil
		}
	}
	if err := s.create(ctx, r, s.checkProposalLimits); err != nil {
		return Status{}, err
	}
	return s.Get(ctx, r.ID)
}

// proposalsLike returns the open proposals of a record's proposer in its namespace.
func (s *Service) proposalsLike(r *Record) []Record {
	return s.table.list(func(o *Record) bool {
		return o.State == Proposed && o.Proposer == r.Proposer && o.Namespace == r.Namespace
	})
}

// checkProposalLimits returns why no other proposal may be opened, or nil.
func (s *Service) checkProposalLimits(r *Record) *Reason {
	switch {
	case r.Proposer != "" && len(s.proposalsLike(r)) >= maxProposalsOfUser:
		return tooMany("proposals by you", maxProposalsOfUser)
	case len(s.table.list(func(o *Record) bool { return o.State == Proposed && o.Namespace == r.Namespace })) >= maxProposals:
		return tooMany("proposals", maxProposals)
	}
	return nil
}

// checkRolloutLimits returns why no other rollout may start, or nil.
func (s *Service) checkRolloutLimits(r *Record) *Reason {
	_, beta := s.summaries(r.Key())
	rivals := s.table.list(func(o *Record) bool { return o.State.Active() && o.Key() == r.Key() })
	switch {
	case beta != nil || len(rivals) > 0:
		return because(BetaExists, "the config has a beta release or a rollout already: finish or stop that first")
	case len(s.table.list(func(o *Record) bool { return o.State.Active() && o.Namespace == r.Namespace })) >= maxActive:
		return tooMany("rollouts", maxActive)
	}
	return nil
}

func tooMany(what string, limit int) *Reason {
	return Reason{Code: TooMany, Count: limit}.say("%d %s are open already: end one of them first", limit, what)
}

func checkComment(comment string) error {
	if utf8.RuneCountInString(comment) > maxComment {
		return errdefs.Invalid("the comment is limited to %d characters", maxComment)
	}
	return nil
}

// draft returns the record for a request, and the config that it changes. It completes req from the
// proposal, if it names one.
func (s *Service) draft(ctx context.Context, req *Request) (r Record, main *configs.Config, err error) {
	if req.Proposal == "" {
		id := make([]byte, 4)
		rand.Read(id)
		r.Status = Status{
			ID: hex.EncodeToString(id), Namespace: req.Key.Namespace, Group: req.Key.Group, DataID: req.Key.DataID,
			MD5: configs.MD5(req.Content), Comment: req.Comment, Created: time.Now().UnixMilli(),
		}
		err = s.sync(ctx)
	} else {
		r, err = s.current(ctx, req.Proposal)
		if err == nil && r.State != Proposed {
			err = wrongState(&r, "approved")
		}
		req.Key, req.Content, req.BaseMD5 = r.Key(), r.plaintext(string(r.Content)), cmp.Or(req.BaseMD5, r.BaseMD5)
	}
	if err != nil {
		return r, nil, err
	}
	name := configs.Name{Key: req.Key}
	err = cmp.Or(checkComment(req.Comment), s.cfg.Configs.Check(&configs.Publish{Name: name, Content: req.Content}))
	if err == nil {
		err = s.syncConfigs(ctx)
	}
	if err != nil {
		return r, nil, err
	}
	main, err = s.cfg.Configs.ReadDecrypted(name)
	switch {
	case err != nil:
	case main == nil:
		err = because(NoConfig, "the config does not exist: its first version must be published to everyone")
	case main.Content == req.Content:
		err = because(Unchanged, "the config has this content already")
	case req.BaseMD5 != "" && !main.HasMD5(req.BaseMD5):
		err = configChanged(main.MD5)
	default:
		r.BaseMD5 = main.MD5
		if err = s.encrypt(&r, req.Content, main); err == nil {
			err = checkContent(&r, req, main)
		}
	}
	return r, main, err
}

func configChanged(md5 string) *Reason {
	return Reason{Code: ConfigChanged, MD5: md5}.say("the config has changed since: compare with its current content first")
}

// create stores a new record, unless room objects. Concurrent requests choose the same slot, so
// checking after that choice makes the limits hold: only one of them can be stored, and the others
// check again.
func (s *Service) create(ctx context.Context, r Record, room func(*Record) *Reason) error {
	ctx, cancel := context.WithTimeout(ctx, launchTimeout)
	defer cancel()
	for ctx.Err() == nil {
		if !s.table.place(&r) {
			return tooMany("rollouts and proposals", slots)
		}
		if refusal := room(&r); refusal != nil {
			return refusal
		}
		err := s.save(ctx, Record{}, r)
		if !errors.Is(err, document.ErrConflict) {
			return err
		}
		if err := s.sync(ctx); err != nil {
			return err
		}
	}
	return errdefs.Unavailable("the rollout could not be stored in time: %w; try again", ctx.Err())
}

// Start publishes a change to the clients of its first step. The error is a [*Reason] if that is not
// possible or not safe.
func (s *Service) Start(ctx context.Context, req Request) (Status, error) {
	r, _, err := s.prepare(ctx, &req)
	if err != nil {
		return Status{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, launchTimeout)
	defer cancel()
	if req.Proposal == "" {
		err = s.create(ctx, r, s.checkRolloutLimits)
	} else {
		err = s.save(ctx, r, r)
	}
	if errors.Is(err, document.ErrConflict) {
		return Status{}, because(WrongState, "somebody else has just approved or rejected the proposal")
	}
	if err != nil {
		return Status{}, err
	}
	var refusal *Reason
	switch err := s.launch(ctx, r, req.Content); {
	case errors.Is(err, configs.ErrStale):
		refusal = because(ConfigChanged, "the config or its beta release has just changed, so nothing was published")
	case errdefs.IsRejection(err):
		refusal = publishFailed(err)
	case err != nil:
		return Status{}, errdefs.Unavailable("rollout %s may or may not have started: %w; look at it before you try again", r.ID, err)
	}
	status, err := s.update(ctx, r.ID, func(r *Record) error {
		switch {
		case r.State != Starting: // the driver was faster
		case refusal != nil:
			r.abandon(refusal)
		default:
			main, beta := s.summaries(r.Key())
			*r, _, _ = Decide(*r, Watch{}, Observation{Main: main, Beta: beta}, time.Now())
		}
		return nil
	})
	switch {
	case refusal != nil:
		return Status{}, refusal
	case err != nil: // it has started, and the driver will record that
		return r.Status, nil
	}
	return status, nil
}

// launch publishes the first step.
func (s *Service) launch(ctx context.Context, r Record, content string) error {
	p := &configs.Publish{Name: configs.Name{Key: r.Key()}, Content: r.stored(content), EncryptedDataKey: r.DataKey, By: r.Owner.author()}
	if r.Plan != nil {
		p.Variant, p.IPs = configs.Beta, r.IPs
	}
	return s.cfg.Configs.PublishWhile(events.WithCause(ctx, events.Rollout), p, configs.Beta, func(main, beta *configs.Summary) bool {
		return main != nil && main.MD5 == r.BaseMD5 && (beta == nil || r.Plan == nil)
	})
}
