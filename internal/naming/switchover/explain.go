package switchover

import (
	"time"

	"nactor/internal/naming"
)

// Explanation describes the status of the upgrade for operators.
type Explanation struct {
	State
	Lead     *Lead               `json:"lead,omitempty"` // nil if there have never been Java nodes
	Phase    Phase               `json:"phase"`
	WaitsFor []string            `json:"waitsFor"`
	Members  []MemberExplanation `json:"members"`
	Loss     Loss                `json:"loss,omitzero"` // set by the node that responds, from its replica

	Progress *Progress `json:"progress,omitempty"` // set by the node that responds; see [Explanation.Assess]
}

// Lead says which side is authoritative for naming data in a cluster that has, or had, Java nodes.
type Lead struct {
	By    string    `json:"by"` // java or nactor
	Since time.Time `json:"since"`
	Cause string    `json:"cause"`

	Failback *Failback `json:"handover,omitempty"` // nil unless the node that responds has run one
}

// Failback is the state of a failback, which gives the lead back to the Java nodes.
type Failback struct {
	Task  string `json:"task,omitempty"` // empty once it has ended
	Done  int    `json:"done,omitempty"`
	Total int    `json:"total,omitempty"` // 0 if unknown

	PauseMillis int64 `json:"pauseMillis,omitempty"` // once it has ended, the longest time for which writes waited

	Discarded []string `json:"discarded,omitempty"` // a sentence for each acknowledged write that has not survived
}

// MemberExplanation is one member's part of an [Explanation].
type MemberExplanation struct {
	ID        string      `json:"id"`
	Address   string      `json:"address"`
	Version   string      `json:"version"`
	Java      bool        `json:"java,omitempty"` // a Java node, as opposed to Nactor
	Status    string      `json:"status"`
	Ready     *bool       `json:"ready"` // null if it does not vote, or has not voted yet
	Mode      string      `json:"mode"`  // its applied mode; "" if unknown
	Epoch     uint64      `json:"epoch"` // of the last decision that it applied
	ReportAge string      `json:"reportAge"`
	Reasons   []string    `json:"reasons"`
	Services  int         `json:"services"` // number of services that it owns
	Pending   int         `json:"pending"`  // how many of them differ between the data models
	Oldest    string      `json:"oldestPending"`
	Differing []Differing `json:"differing"`
}

// Installation is what an operator's commands for a node depend on. It is not part of an
// [Explanation], which anyone may read.
type Installation struct {
	Home    string `json:"home"`
	Scripts bool   `json:"scripts"` // the home has a bin/startup.sh, which needs no options to restart the node
}

// Explain returns the status of the upgrade.
func (c *Coordinator) Explain(now naming.Instant) Explanation {
	e := Explanation{State: c.state, Phase: c.Phase(), WaitsFor: c.WaitsFor(now), Members: []MemberExplanation{}}
	if e.WaitsFor == nil {
		e.WaitsFor = []string{}
	}
	if e.Phase == Committing {
		e.WaitsFor = append(e.WaitsFor, "the store has not confirmed the last decision yet: "+c.cause)
	}
	if e.Phase == Switching && e.Mode == V2 { // in V1 mode, WaitsFor already lists lagging members
		for _, s := range c.lagging() {
			e.WaitsFor = append(e.WaitsFor, s.Address+" has not applied the last decision yet")
		}
	}
	for _, s := range c.sorted() {
		m := MemberExplanation{
			ID: s.ID, Address: s.Address, Version: s.Version, Status: s.Status,
			Reasons: []string{}, Differing: []Differing{},
		}
		if r := s.report; r != nil {
			ready := r.Ready
			m.Ready, m.Mode, m.Epoch = &ready, r.Applied.Mode.String(), r.Applied.Epoch
			m.ReportAge, m.Oldest = formatAge(now.Since(s.reportedAt)), formatAge(r.OldestPending)
			m.Reasons, m.Differing = append(m.Reasons, r.Reasons...), append(m.Differing, r.Differing...)
			m.Services, m.Pending = r.Services, r.Pending
		}
		e.Members = append(e.Members, m)
	}
	return e
}

func formatAge(d time.Duration) string { return d.Round(10 * time.Millisecond).String() }
