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
	Processes    int           `json:"processes,omitempty"` // at the listeners' addresses
	Steps        []PreviewStep `json:"steps"`
	Warnings     []Reason      `json:"warnings"`
	Refusal      *Reason       `json:"refusal,omitempty"` // why it cannot start
	QueryAllowed bool          `json:"queryAllowed"`
}

// PreviewStep is a step with the numbers of addresses and processes that have the new content during it.
type PreviewStep struct {
	Step
	Clients   int `json:"clients"`
	Processes int `json:"processes"`
}

// Preview is a dry run of [Service.Start].
func (s *Service) Preview(ctx context.Context, req Request) (Preview, error) {
	r, p, err := s.prepare(ctx, &req)
	p.Listeners, p.QueryAllowed = r.Listeners, s.mayQuery(req.Admin) == nil
	p.Steps, p.Warnings = append([]PreviewStep{}, p.Steps...), append([]Reason{}, r.Warnings...)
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
func (s *Service) prepare(ctx context.Context, req *Request) (_ Record, p Preview, _ error) {
	r, main, err := s.draft(ctx, req)
	if err != nil {
		return r, p, err
	}
	r.State, r.Plan, r.Owner, r.User = Starting, req.Plan, req.By, req.By.Name
	if r.Plan == nil {
		return r, p, nil
	}
	if refusal := s.checkRolloutLimits(&r); refusal != nil {
		return r, p, refusal
	}
	if refusal := s.mayQuery(req.Admin); refusal != nil && r.Plan.Query != "" {
		return r, p, refusal
	}

	o := s.survey(ctx, &r)
	if o.Cluster != nil {
		return r, p, o.Cluster
	}
	s.findServices(&r, o.Samples, req.MayRead)
	s.addInstances(&r, o.Samples)
	p, signal := r.begin(&o)
	if signal == nil && len(r.IPs) == 0 {
		return r, Preview{}, because(NoListeners, "no client listens to the config, so nothing would test the change: publish it instead")
	}
	r.warn(blindSpot(&r), addedKeys(main, req.Content), s.tagReleases(&r), s.javaNodes())
	if signal == nil {
		signal = s.checkQuery(ctx, &r)
	}
	if signal != nil {
		return r, p, signal.say("before the change, %s", signal.Message)
	}
	return r, p, nil
}

func (r *Record) warn(warnings ...*Reason) {
	for _, w := range warnings {
		if w != nil {
			r.Warnings = append(slices.Clip(r.Warnings), *w)
		}
	}
}

// begin chooses the first canaries. It returns the sizes of the steps, and why the health URL cannot
// watch the canaries, if so. If the steps are too small for all applications, it adds one.
func (r *Record) begin(o *Observation) (p Preview, health *Reason) {
	e, planned := evidenceOf(r, o), r.Plan
	longer, last := *planned, len(planned.Steps)
	longer.Steps = append(slices.Clip(planned.Steps), planned.Steps[last-1])
	r.Plan = &longer
	steps, _ := forecast(*r, e)
	if clients := steps[last].Clients; clients > steps[last-1].Clients {
		longer.Steps[last].Count, longer.Steps[last].Percent = clients, 0
		r.warn(Reason{Code: StepAdded, Step: last + 1}.say("step %d was added, so that each application has a canary", last+1))
	} else {
		r.Plan = planned
	}
	var warnings []*Reason
	p.Steps, warnings = forecast(*r, e)
	n := takeCensus(r, &e, moment{now: e.Clock})
	if p.Processes = n.processes; p.Steps[0].Processes >= p.Processes && p.Processes > 0 {
		r.warn(Reason{Code: OneStepAll, Count: p.Processes}.say(
			"the first step reaches every process, %d in all: those at one address get a change together", p.Processes))
	}
	r.warn(warnings...)

	n.nextStep()
	r.Processes = o.Processes
	e.store(r)
	e.enlist(r.IPs)
	if health = n.healthGap(); health != nil && health.Code == NoInstances {
		for _, s := range o.Samples { // those that fail were not chosen
			health = cmp.Or(s.health(HealthFailed), health)
		}
	}
	if len(o.Samples) == 0 {
		health = nil
	}
	return p, health
}

// forecast returns the sizes of the steps if the listeners stay as they are, and warnings, some of
// them nil, about the clients that they cannot reach.
func forecast(r Record, e Evidence) (steps []PreviewStep, warnings []*Reason) {
	e.Clients = slices.Clone(e.Clients)
	var n *census
	var listFull *Reason
	for _, step := range r.Plan.Steps {
		n = takeCensus(&r, &e, moment{now: e.Clock})
		n.nextStep()
		e.enlist(r.IPs)
		preview := PreviewStep{Step: step, Clients: len(r.IPs)}
		for _, c := range e.Clients {
			if c.Canary {
				preview.Processes += c.Processes
			}
		}
		steps = append(steps, preview)
		if listFull == nil && n.full {
			listFull = Reason{Code: ListFull, Step: r.Step, Count: len(r.IPs)}.say(
				"a beta release's list holds only %d of these clients: step %d stops there, and the rest get the change at the end",
				len(r.IPs), r.Step)
		}
	}
	return steps, []*Reason{listFull, untestedReason(n.untested())}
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
	added := syntax.AddedKeys(syntax.KindOf(main.DataID, main.Type), main.Content, content)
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
