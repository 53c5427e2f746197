package rollout

import (
	"slices"

	"nactor/internal/configs"
)

// State is where a rollout is in its life.
type State string

// The states.
const (
	Proposed    State = "proposed"
	Starting    State = "starting" // a request is publishing the first step
	Running     State = "running"
	Paused      State = "paused"    // the signals are still watched
	Finishing   State = "finishing" // publishing to everyone; it cannot be aborted
	Withdrawing State = "withdrawing"

	Finished   State = "finished"
	RolledBack State = "rolled-back"
	Aborted    State = "aborted"
	Stopped    State = "stopped" // somebody else has changed the config or the beta release
	Rejected   State = "rejected"
)

// FinalStates are those in which a rollout has ended.
var FinalStates = []State{Finished, RolledBack, Aborted, Stopped, Rejected}

// Ended reports whether the state is final.
func (s State) Ended() bool { return slices.Contains(FinalStates, s) }

// Active reports whether a rollout in this state needs a driver.
func (s State) Active() bool {
	return slices.Contains([]State{Starting, Running, Paused, Finishing, Withdrawing}, s)
}

func (s State) watched() bool { return s == Running || s == Paused }

// Status is what the readers of a config may know about its rollout. Times are in Unix ms.
type Status struct {
	ID        string  `json:"id"`
	Namespace string  `json:"tenant"`
	Group     string  `json:"group"`
	DataID    string  `json:"dataId"`
	State     State   `json:"state"`
	Reason    *Reason `json:"reason,omitempty"` // why it is paused, or did not finish

	MD5      string `json:"md5"`
	BaseMD5  string `json:"baseMd5"`            // of the content that it replaces
	Outdated bool   `json:"outdated,omitempty"` // a proposal whose config has changed since; not stored

	Proposer string `json:"proposer,omitempty"`
	Comment  string `json:"comment,omitempty"`
	User     string `json:"user,omitempty"` // who started it, or last continued or finished it
	Created  int64  `json:"created"`
	Updated  int64  `json:"updated"`

	Plan      *Plan    `json:"plan,omitempty"`      // nil for a proposal, and for one that is published at once
	Step      int      `json:"step,omitempty"`      // from 1
	IPs       []string `json:"ips,omitempty"`       // the canaries; the list only grows
	Suspended []string `json:"suspended,omitempty"` // those of IPs that have failed, and get the old content
	Listeners int      `json:"listeners,omitempty"`
	Progress  Progress `json:"progress,omitzero"`
	Warnings  []Reason `json:"warnings,omitempty"`
}

// Key returns the config.
func (s Status) Key() configs.Key {
	return configs.Key{Namespace: s.Namespace, Group: s.Group, DataID: s.DataID}
}

// Progress is how far the current step is.
type Progress struct {
	BakedMs   int64   `json:"bakedMs"`
	Canaries  int     `json:"canaries"`
	Delivered int     `json:"delivered"`         // canaries that have the new content
	Concern   *Reason `json:"concern,omitempty"` // what holds the step back
}

// Record is the stored form of a rollout. Its slices are shared, so replace them instead of
// changing them.
type Record struct {
	Status
	Format     int     `json:"format,omitempty"` // see [recordFormat]
	Owner      Account `json:"owner,omitzero"`   // in whose name it writes
	ProposerID string  `json:"proposerId,omitempty"`
	Content    []byte  `json:"content,omitempty"` // of a proposal; later the beta release has it
	DataKey    string  `json:"dataKey,omitempty"` // of the content, if that is encrypted

	// BetaID tells its beta release from a later one with the same content.
	BetaID int64 `json:"betaId,omitempty"`
	// Applied is how many of IPs the beta release is known to have, except for AppliedSuspended.
	Applied          int      `json:"applied,omitempty"`
	AppliedSuspended []string `json:"appliedSuspended,omitempty"`
	// BaseModified is the time of the content that finishing replaces. If someone restores that content
	// right afterwards, only the time shows that it must not be replaced again.
	BaseModified int64 `json:"baseModified,omitempty"`

	Services  []ServiceName `json:"services,omitempty"`  // whose instances are watched
	Unwatched []ServiceName `json:"unwatched,omitempty"` // these only tell applications apart
	Evidence  *Evidence     `json:"evidence,omitempty"`
	Canaries  []Canary      `json:"canaries,omitempty"`  // read only if it has no Evidence
	Processes string        `json:"processes,omitempty"` // see [Cluster.Processes]
	Confirmed bool          `json:"confirmed,omitempty"` // a person has ended the current manual step
	Accepted  Code          `json:"accepted,omitempty"`  // the reason that a person has overruled, until the driver has seen it
	Outcome   State         `json:"outcome,omitempty"`   // what follows [Withdrawing]

	slot    int
	version uint64 // of the slot's document
}

// Account is a user who acts on a rollout.
type Account struct {
	Name string `json:"name,omitempty"`
	ID   string `json:"id,omitempty"` // "" if the server has no account for the user
	IP   string `json:"ip,omitempty"`
}

func (a Account) author() configs.Author { return configs.Author{User: a.Name, IP: a.IP} }

// ServiceName names a service in the config's namespace.
type ServiceName struct {
	Group string `json:"group"`
	Name  string `json:"name"`
}

// Canary is a live canary in a record without [Evidence].
type Canary struct {
	IP string `json:"ip"`
}

// owns reports whether a beta release, which may be nil, is the rollout's own and unchanged.
func (r *Record) owns(beta *configs.Summary) bool {
	if beta == nil || beta.ID != r.BetaID || beta.MD5 != r.MD5 {
		return false
	}
	return slices.Equal(beta.IPs, r.betaList()) || slices.Equal(beta.IPs, listWithout(r.IPs[:r.Applied], r.AppliedSuspended))
}

// replaces reports whether main, which may be nil, is the version that finishing may replace.
func (r *Record) replaces(main *configs.Summary) bool {
	return main != nil && main.MD5 == r.BaseMD5 && main.Modified == r.BaseModified
}

// waitsForPerson reports whether the rollout is paused, and does not resume by itself.
func (r *Record) waitsForPerson() bool {
	return r.State == Paused && slices.Contains([]Code{Operator, ManualStep, AccessRevoked, Doubt}, r.Reason.Code)
}

func (r *Record) enter(state State, reason *Reason) { r.State, r.Reason = state, reason }

func (r *Record) withdraw(outcome State, reason *Reason) {
	r.enter(Withdrawing, reason)
	r.Outcome = outcome
}

// end makes the record final, and drops what only a driver needs.
func (r *Record) end(state State, reason *Reason) {
	if r.State != Withdrawing || state == Finished || r.Content == nil { // see [Service.keepContent]
		r.Content, r.DataKey = nil, ""
	}
	*r = Record{Status: r.Status, ProposerID: r.ProposerID, Content: r.Content, DataKey: r.DataKey, slot: r.slot, version: r.version}
	r.enter(state, reason)
	r.Progress = Progress{}
}

// abandon ends a start that has published nothing. A proposal is open again.
func (r *Record) abandon(reason *Reason) {
	content, dataKey := r.Content, r.DataKey
	r.end(Stopped, reason)
	if content != nil {
		r.enter(Proposed, nil)
		r.DataKey = dataKey
		r.Content, r.User, r.Plan, r.Step, r.IPs, r.Warnings = content, "", nil, 0, nil, nil
	}
}
