package http

import (
	"nactor/internal/auth"
	"nactor/internal/naming"
	"nactor/internal/outage"
	"nactor/internal/rollout"
)

func problemRows() []row {
	return []row{
		{get, "/v1/console/troubles", op(coreArea, authenticated, (*request).showProblems)},
	}
}

// problems is what needs an operator's attention, as far as the caller may read it. Its lists have at
// most [maxUnhealthyListed] items.
type problems struct {
	Services  int                     `json:"serviceCount"`
	Without   int                     `json:"withoutHealthyCount"`
	Instances int                     `json:"unhealthyInstanceCount"`
	Worst     []serviceHealthResponse `json:"services"`
	Saves     bool                    `json:"savesChanges"`

	Unasked     int                     `json:"withoutConsumersCount"` // those of Without that are no outage
	OutageCount int                     `json:"outageCount"`
	Outages     []serviceHealthResponse `json:"outages"`
	ByNamespace map[string]int          `json:"outagesByNamespace"`

	Paused    waitingRollouts    `json:"pausedRollouts"`
	Proposals waitingRollouts    `json:"proposals"`
	Nodes     []outage.Condition `json:"nodeConditions"`
	Missing   []string           `json:"missingNodes"`
	Offline   offlineHosts       `json:"offlineHosts"`
	Unchecked int                `json:"uncheckedInstanceCount,omitempty"`
}

type waitingRollouts struct {
	Count   int         `json:"count"`
	Configs []configRef `json:"configs"`
}

type configRef struct {
	Namespace string `json:"tenant"`
	Group     string `json:"group"`
	DataID    string `json:"dataId"`
}

func (r *request) showProblems() error {
	status := r.s.cfg.Outages.Status()
	out := problems{
		Saves: r.s.cfg.Database() == nil, // the reason is only logged, not exposed
		Worst: []serviceHealthResponse{}, Outages: []serviceHealthResponse{}, ByNamespace: map[string]int{},
		Paused: r.waitingRollouts(rollout.Paused), Proposals: r.waitingRollouts(rollout.Proposed),
		Nodes: append([]outage.Condition{}, status.Conditions...), Missing: append([]string{}, status.Missing...),
		Offline: r.offlineHosts(),
	}
	lost := outages(status.Outages)
	for _, key := range status.Services {
		if r.canRead(key) {
			r.addOutage(&out, key, lost)
		}
	}
	for _, c := range r.s.unhealthy.get(unhealthyTTL, r.s.unhealthyServices) {
		if !r.canRead(c.key) {
			continue
		}
		out.Services++
		out.Instances += c.instances - c.healthy
		if c.available == 0 {
			out.Without++
			if lost[c.key] == nil {
				out.Unasked++
			}
		}
		if len(out.Worst) < maxUnhealthyListed {
			out.Worst = append(out.Worst, r.serviceHealthResponseOf(c, lost))
		}
	}
	for key, n := range r.s.unchecked.get(uncheckedTTL, r.s.uncheckedByService) {
		if r.canRead(key) {
			out.Unchecked += n
		}
	}
	return r.result(out)
}

func (r *request) addOutage(out *problems, key naming.Key, lost outages) {
	c := healthOf(r.s.viewOrLost(key, lost), lost)
	if !c.outage { // it has just recovered
		return
	}
	out.OutageCount++
	out.ByNamespace[key.Namespace]++
	if len(out.Outages) < maxUnhealthyListed {
		out.Outages = append(out.Outages, r.serviceHealthResponseOf(c, lost))
	}
}

func (r *request) waitingRollouts(state rollout.State) waitingRollouts {
	out := waitingRollouts{Configs: []configRef{}}
	for _, s := range r.s.cfg.Rollouts.List() {
		if s.State != state || !r.allowsConfig(auth.Read, s.Key()) {
			continue
		}
		if out.Count++; out.Count <= maxUnhealthyListed {
			out.Configs = append(out.Configs, configRef{s.Namespace, s.Group, s.DataID})
		}
	}
	return out
}
