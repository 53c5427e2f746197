package switchover

import (
	"time"

	"nactor/internal/naming"
)

// Member is a cluster member as the coordinator sees it.
type Member struct {
	ID, Address string
	Process     string // changes when the node restarts
	Version     string // the Nacos version that it advertises
	Status      string // for display
	Up          bool
	Java        bool // a Java node, as opposed to Nactor
}

// Absent is the status of an address in the member list at which no node is known.
const Absent = "absent"

// Report is a member's status and vote.
type Report struct {
	Node, Process string
	Applied       State  // the decision that it has applied
	Round         uint64 // the poll that it responds to; 0 for a periodic report
	Ready         bool
	Reasons       []string // why it is not ready
	Without1X     bool     // its from.1x property is false: it expects a new cluster without 1.X

	Services      int           // number of services that it owns
	Pending       int           // how many of them differ between the data models
	OldestPending time.Duration // age of the oldest difference
	Differing     []Differing   // a sample of the services that differ
}

// Differing is a service that differs between the two data models.
type Differing struct {
	Service     string   `json:"service"` // namespace##group@@name
	Differences []string `json:"differences"`
}

// Rules are the coordinator's timings.
type Rules struct {
	Check   time.Duration // interval between a member's periodic reports
	Steady  time.Duration // how long a 1.X member must be up before the cluster downgrades
	Confirm time.Duration // timeout of a poll
}

// DefaultRules returns the default timings. Check is as in Nacos; Steady and Confirm have no Nacos
// equivalent.
func DefaultRules() Rules {
	return Rules{Check: 5 * time.Second, Steady: 2 * time.Second, Confirm: time.Second}
}

// maxReportAge is how long a member's report stays valid.
func (r Rules) maxReportAge() time.Duration { return 2*r.Check + r.Check/2 }

// memberState is the coordinator's record of a member.
type memberState struct {
	Member
	up1X           bool // a 1.X member that is up
	up1XSince      naming.Instant
	report         *Report
	reportedAt     naming.Instant
	confirmedRound uint64 // the last poll to which it responded as ready
}

func (s *memberState) status() string {
	switch {
	case s.Status != "":
		return s.Status
	case s.Up:
		return "up"
	}
	return "down"
}
