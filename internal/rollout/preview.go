package rollout

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"nactor/internal/configs"
	"nactor/internal/configs/syntax"
)

// Preview is what a rollout would do if it started now.
type Preview struct {
	Listeners    int           `json:"listeners"`
	Steps        []PreviewStep `json:"steps"`
	Warnings     []Reason      `json:"warnings"`
	Refusal      *Reason       `json:"refusal,omitempty"` // why it cannot start
	QueryAllowed bool          `json:"queryAllowed"`
}

// PreviewStep is a step with the number of clients that have the new content during it.
type PreviewStep struct {
	Step
	Clients int `json:"clients"`
}

// Preview is a dry run of [Service.Start].
func (s *Service) Preview(ctx context.Context, req Request) (Preview, error) {
	r, steps, err := s.prepare(ctx, &req)
	p := Preview{
		Listeners: r.Listeners, Steps: append([]PreviewStep{}, steps...), Warnings: append([]Reason{}, r.Warnings...),
		QueryAllowed: s.mayQuery(req.Admin) == nil,
	}
	if errors.As(err, &p.Refusal) {
		return p, nil
	}
	return p, err
}

func (s *Service) mayQuery(admin bool) *Reason {
	switch p := s.cfg.Prometheus; {
	case p.URL == nil:
		return because(NoPrometheus, "a query needs the setting nactor.rollout.prometheus.url")
	case !admin && !p.AllowWriters:
		return because(QueryNotAllowed, "only administrators may use a query, unless nactor.rollout.prometheus.allow-writers is true")
	}
	return nil
}

// prepare returns the record with which a rollout starts, and the sizes of its steps. With a refusal,
// it returns as much as it has found out.
func (s *Service) prepare(ctx context.Context, req *Request) (Record, []PreviewStep, error) {
	r, main, err := s.draft(ctx, req)
	if err != nil {
		return r, nil, err
	}
	r.State, r.Plan, r.Owner, r.User = Starting, req.Plan, req.By, req.By.Name
	if r.Plan == nil {
		return r, nil, nil
	}
	if refusal := s.checkRolloutLimits(&r); refusal != nil {
		return r, nil, refusal
	}
	if refusal := s.mayQuery(req.Admin); refusal != nil && r.Plan.Query != "" {
		return r, nil, refusal
	}

	o := s.survey(ctx, &r)
	if o.Cluster != nil {
		return r, nil, o.Cluster
	}
	r.Services = s.findServices(&r, o.Listeners, req.MayRead)
	s.countInstances(&r, o.Listeners)
	r.nextStep(&o)
	if len(r.IPs) == 0 {
		return r, nil, because(NoListeners, "no client listens to the config, so nothing would test the change: publish it instead")
	}
	steps, listFull := forecast(r, &o)
	for _, warning := range []*Reason{listFull, blindSpot(&r), addedKeys(main, req.Content), s.tagReleases(&r), s.javaNodes()} {
		if warning != nil {
			r.Warnings = append(r.Warnings, *warning)
		}
	}

	s.checkSignals(ctx, &r, &o)
	if signal := worst(o.Health, o.Query); signal != nil {
		return r, steps, signal.say("before the change, %s", signal.Message)
	}
	return r, steps, nil
}

// forecast returns the sizes of the steps if the listeners stay as they are, and a warning if the list
// of the beta release cannot hold them. r is in its first step.
func forecast(r Record, o *Observation) (steps []PreviewStep, listFull *Reason) {
	for i, step := range r.Plan.Steps {
		if i > 0 {
			r.nextStep(o)
		}
		steps = append(steps, PreviewStep{Step: step, Clients: len(r.IPs)})
		if listFull == nil && len(r.IPs) < step.size(r.Listeners) {
			listFull = Reason{Code: ListFull, Step: r.Step, Count: len(r.IPs)}.say(
				"a beta release's list holds only %d of these clients: step %d stops there, and the rest get the change at the end",
				len(r.IPs), r.Step)
		}
	}
	return steps, listFull
}

func blindSpot(r *Record) *Reason {
	switch {
	case r.Plan.HealthPath != "" || r.Plan.Query != "":
		return nil
	case len(r.Services) == 0:
		return because(NoInstances, "no listener has an instance, and there is no query: only a disconnect rolls the change back")
	}
	return because(LivenessOnly, "only liveness is watched: a client that keeps running but fails needs a health URL or a query")
}

func addedKeys(main *configs.Config, content string) *Reason {
	kind := main.Type
	if kind == configs.DefaultType {
		kind = cmp.Or(syntax.TypeByName(main.DataID), kind)
	}
	added := syntax.AddedKeys(kind, main.Content, content)
	if len(added) == 0 {
		return nil
	}
	few, text := firstFew(added, 10)
	return Reason{Code: AddsKeys, Keys: few, Count: len(added)}.say(
		"the change adds %s: after a rollback, Spring beans without @RefreshScope keep added keys until they restart", text)
}

func (s *Service) tagReleases(r *Record) *Reason {
	if e := s.cfg.Configs.Entry(r.Key()); e == nil || len(e.ByTag) == 0 {
		return nil
	}
	return because(TagReleases, "clients of tag releases keep those, except while they share a canary's IP address")
}

func (s *Service) javaNodes() *Reason {
	nodes := slices.Sorted(maps.Keys(s.cfg.Cluster.JavaNodes()))
	if len(nodes) == 0 {
		return nil
	}
	return Reason{Code: JavaNodes, Nodes: nodes}.say(
		"the clients of Java node %s are not seen: they get the change at the end", strings.Join(nodes, ", "))
}
