package http

import (
	"context"
	"errors"

	"github.com/valyala/fasthttp"

	"nactor/internal/audit"
	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/rollout"
)

const rolloutsPath = "/v1/cs/rollouts"

const rolloutTraits = unknownToJava | nactorOnly

var opReject = op(configArea, configRead, (*request).rejectProposal).with(rolloutTraits) // also for its author

// rolloutRows returns the routes for rollouts, proposals and promotions. A request names the config
// even if it has an ID, so that it is authorized like any other.
func rolloutRows() []row {
	return []row{
		{get, rolloutsPath, op(configArea, authenticated, (*request).listRollouts).with(rolloutTraits)},
		{post, rolloutsPath, op(configArea, configWrite, (*request).startRollout).with(rolloutTraits | contentBody)},
		{get, rolloutsPath + "/detail", op(configArea, configRead, (*request).showRollout).with(rolloutTraits)},
		{post, rolloutsPath + "/propose", op(configArea, configRead, (*request).propose).with(rolloutTraits | contentBody)},
		{post, rolloutsPath + "/approve", op(configArea, configWrite, (*request).approveProposal).with(rolloutTraits)},
		{post, rolloutsPath + "/reject", opReject},
		{post, rolloutsPath + "/pause", rolloutCommand(rollout.Pause)},
		{post, rolloutsPath + "/continue", rolloutCommand(rollout.Continue)},
		{post, rolloutsPath + "/finish", rolloutCommand(rollout.Finish)},
		{post, rolloutsPath + "/abort", rolloutCommand(rollout.Abort)},
		{post, configsPath + "/releases/promote", op(configArea, configWrite, (*request).promoteGrayRelease).with(rolloutTraits)},
	}
}

// resultOrConflict responds with v, or with 409 and a reason that programs can translate.
func (r *request) resultOrConflict(v any, err error) error {
	if reason, ok := errors.AsType[*rollout.Reason](err); ok {
		r.SetStatusCode(fasthttp.StatusConflict)
		return r.respondCode(fasthttp.StatusConflict, reason.Message, reason)
	}
	if err != nil {
		return err
	}
	return r.result(v)
}

func (r *request) listRollouts() error {
	namespace, anyNamespace := configs.Namespace(r.stringOr("tenant", "")), !r.has("tenant")
	group, dataID, open := r.stringOr("group", ""), r.stringOr("dataId", ""), r.springBool("open", false)
	if r.err != nil {
		return r.err
	}
	list := []rollout.Status{}
	for _, s := range r.s.cfg.Rollouts.List() {
		named := (anyNamespace || s.Namespace == namespace) && (group == "" || s.Group == group) && (dataID == "" || s.DataID == dataID)
		if named && !(open && s.State.Ended()) && r.allowsConfig(auth.Read, s.Key()) {
			list = append(list, s)
		}
	}
	return r.result(list)
}

// requestedRollout returns the rollout with the request's ID, if it is of the request's config.
func (r *request) requestedRollout() (rollout.Status, error) {
	key, id := r.configKey(), r.requiredName("id")
	if r.err != nil {
		return rollout.Status{}, r.err
	}
	s, err := r.s.cfg.Rollouts.Get(context.Background(), id)
	if errdefs.KindOf(err) == errdefs.KindNotFound || err == nil && s.Key() != key {
		return rollout.Status{}, errdefs.NotFound("config %s has no rollout or proposal %.40q", key, id)
	}
	return s, err
}

func (r *request) showRollout() error {
	s, err := r.requestedRollout()
	if err != nil {
		return err
	}
	base, content, err := r.s.cfg.Rollouts.Change(s.ID)
	if err == nil {
		err = r.reserveText(base + content)
	}
	return r.resultOrConflict(struct {
		rollout.Status
		Content     string `json:"content,omitempty"`
		BaseContent string `json:"baseContent,omitempty"`
	}{s, content, base}, err)
}

// account returns the caller, as whom a rollout writes.
func (r *request) account() rollout.Account {
	author := r.author()
	a := rollout.Account{Name: author.User, IP: author.IP}
	if id := r.identify().Identity(); id.Bearer == nil {
		a.ID = id.AccountID
	}
	return a
}

// rolloutRequest reads the parameters that starting, proposing and approving share.
func (r *request) rolloutRequest() rollout.Request {
	return rollout.Request{
		Key: r.configKey(), BaseMD5: r.stringOr("baseMd5", ""), Comment: r.optionalText("comment"),
		Force: r.springBool("force", false),
		By:    r.account(), Admin: r.isAdmin(), MayRead: r.canRead,
	}
}

func (r *request) rolloutPlan() *rollout.Plan {
	plan, err := rollout.ParsePlan(r.optionalText)
	r.setErrIf(err)
	return plan
}

func (r *request) startRollout() error {
	req := r.rolloutRequest()
	req.Content, req.Plan = r.springString("content"), r.rolloutPlan()
	return r.launch(req, audit.Rollout("start", req.Key).With("contentMd5", configs.MD5(req.Content)))
}

func (r *request) approveProposal() error {
	s, err := r.requestedRollout()
	if err != nil {
		return err
	}
	req := r.rolloutRequest()
	req.Proposal = s.ID
	req.Content, _ = r.s.cfg.Rollouts.Content(s.ID) // only for the reservation: the service reads it again
	// Any part of a plan asks for a rollout: ignoring it would publish to everyone.
	for _, param := range rollout.PlanParams {
		if len(r.optional(param)) > 0 {
			req.Plan = r.rolloutPlan()
		}
	}
	return r.launch(req, audit.Rollout("approve", req.Key).With("id", s.ID).With("contentMd5", s.MD5))
}

// launch starts a rollout, or previews it.
func (r *request) launch(req rollout.Request, action audit.Action) error {
	dryRun := r.springBool("dryRun", false)
	if r.err != nil {
		return r.err
	}
	if err := r.reserveMemory(req.Memory()); err != nil {
		return err
	}
	if dryRun {
		return r.resultOrConflict(r.s.cfg.Rollouts.Preview(context.Background(), req))
	}
	for _, param := range rollout.PlanParams {
		action = action.WithOptional(param, r.optionalText(param))
	}
	r.note(action.WithFlag("force", req.Force))
	return r.resultOrConflict(r.s.cfg.Rollouts.Start(context.Background(), req))
}

func (r *request) propose() error {
	req := r.rolloutRequest()
	req.Content = r.springString("content")
	if r.err != nil {
		return r.err
	}
	if err := r.reserveMemory(req.Memory()); err != nil {
		return err
	}
	r.note(audit.Rollout("propose", req.Key).With("contentMd5", configs.MD5(req.Content)))
	return r.resultOrConflict(r.s.cfg.Rollouts.Propose(context.Background(), req))
}

// rolloutCommand returns the operation for a command that needs write permission.
func rolloutCommand(c rollout.Command) operation {
	return op(configArea, configWrite, func(r *request) error { return r.commandRollout(c) }).with(rolloutTraits)
}

func (r *request) commandRollout(c rollout.Command) error {
	comment, by := r.optionalText("comment"), r.account()
	s, err := r.requestedRollout()
	if err != nil {
		return err
	}
	withdrawsOwn := c == rollout.Reject && r.s.cfg.Rollouts.ProposedBy(s.ID, by)
	if !withdrawsOwn && !r.allowsConfig(auth.Write, s.Key()) {
		r.deny(&auth.MissingPermission{Action: auth.Write, Resource: auth.ConfigResource(s.Key())})
		return nil
	}
	r.note(audit.Rollout(string(c), s.Key()).With("id", s.ID))
	return r.resultOrConflict(r.s.cfg.Rollouts.Do(context.Background(), s.ID, c, by, comment))
}

func (r *request) rejectProposal() error { return r.commandRollout(rollout.Reject) }

func (r *request) promoteGrayRelease() error {
	req := rollout.Promotion{MD5: r.stringOr("md5", ""), BaseMD5: r.stringOr("baseMd5", ""), By: r.author()}
	req.Key, req.Variant = r.configKey(), configs.Beta
	if tag := r.stringOr("tag", ""); tag != "" {
		r.setErrIf(configs.CheckTag(tag))
		req.Variant = configs.TagVariant(tag)
	}
	if r.err != nil {
		return r.err
	}
	r.note(audit.PromoteConfig(req.Name))
	md5, err := r.s.cfg.Rollouts.Promote(r.context(events.Request), req)
	return r.resultOrConflict(struct {
		MD5 string `json:"md5"`
	}{md5}, err)
}
