package switchover

import (
	"time"

	"nactor/internal/naming"
)

// Member is a node that takes part, as the one who decides sees it.
type Member struct {
	ID, Address string
	Process     string // tells lives of a node apart
	Version     string // of Nacos, as it presents itself
	Status      string // for people
	Up          bool
}

// Report is what a member says of itself; its vote.
type Report struct {
	Node, Process string
	Applied       State  // what it goes by
	Round         uint64 // the question that it answers; 0: its own regular check
	Ready         bool
	Reasons       []string // why it is not ready
	Without1X     bool     // its property from.1x is false: it expects a new cluster without 1.X

	Services      int           // that it owns
	Pending       int           // of them, that differ between the structures
	OldestPending time.Duration // its age
	Differing     []Differing   // services whose structures differ; not all of them
}

// Differing is a service whose structures differ.
type Differing struct {
	Service     string   `json:"service"` // namespace##group@@name
	Differences []string `json:"differences"`
}

// Rules are the times that decisions go by.
type Rules struct {
	Check   time.Duration // between two regular reports of a member
	Steady  time.Duration // how long a 1.X member must be here before the cluster goes back for it
	Confirm time.Duration // how long the answers to a question may take
}

// DefaultRules are those of Nacos for the check; the others have none there.
func DefaultRules() Rules {
	return Rules{Check: 5 * time.Second, Steady: 2 * time.Second, Confirm: time.Second}
}

// fresh is how old the last report of a member may be.
func (r Rules) fresh() time.Duration { return 2*r.Check + r.Check/2 }

// seat is what is known of a member.
type seat struct {
	Member
	old      bool           // a 1.X member that is up
	oldSince naming.Instant // since when
	report   *Report
	heard    naming.Instant // when the report came
	answered uint64         // last question it said ready to
}

func (s *seat) status() string {
	switch {
	case s.Status != "":
		return s.Status
	case s.Up:
		return "up"
	}
	return "down"
}
