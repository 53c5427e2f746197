package rollout

import (
	"fmt"
	"slices"
	"strings"
)

// Code identifies a [Reason] for programs and translations.
type Code string

// Why a rollout waits for a person, or a person has ended it.
const (
	Operator      Code = "operator"
	ManualStep    Code = "manual-step"
	AccessRevoked Code = "access-revoked"
	Doubt         Code = "doubt" // canaries have failed, perhaps by coincidence
)

// Missing data, which pauses a rollout.
const (
	NodeSilent       Code = "node-silent"
	OldJava          Code = "old-java"
	Untested         Code = "untested" // also a warning
	NoCanaries       Code = "no-canaries"
	NotDelivered     Code = "not-delivered"
	NoInstances      Code = "no-instances"
	HealthUnknown    Code = "health-unknown"
	QueryUnavailable Code = "query-unavailable"
	QueryEmpty       Code = "query-empty"
)

// What only holds a step back.
const (
	Reconnecting Code = "reconnecting"
	Recovering   Code = "recovering"
)

// Bad signals, which roll it back.
const (
	CanariesDisconnected Code = "canaries-disconnected"
	InstancesLost        Code = "instances-lost"
	HealthFailed         Code = "health-failed"
	QueryFailed          Code = "query-failed"
)

// What stops a rollout.
const (
	ConfigChanged Code = "config-changed"
	ConfigRemoved Code = "config-removed"
	BetaChanged   Code = "beta-changed"
	BetaRemoved   Code = "beta-removed"
	NotStarted    Code = "not-started"
	PublishFailed Code = "publish-failed"
)

// Why else a request is rejected.
const (
	NoConfig        Code = "no-config"
	Encrypted       Code = "encrypted"
	InvalidSyntax   Code = "invalid-syntax"   // also a warning
	SyntaxUnchecked Code = "syntax-unchecked" // only a warning
	Unchanged       Code = "unchanged"
	BetaExists      Code = "beta-exists"
	NoListeners     Code = "no-listeners"
	QueryNotAllowed Code = "query-not-allowed"
	NoPrometheus    Code = "no-prometheus"
	TooMany         Code = "too-many"
	TooLarge        Code = "too-large"
	WrongState      Code = "wrong-state"
	NewerVersion    Code = "newer-publication"
)

// Warnings. [NoInstances] is one too.
const (
	LivenessOnly Code = "liveness-only"
	AddsKeys     Code = "adds-keys"
	ListFull     Code = "list-full"
	StepAdded    Code = "step-added"
	OneStepAll   Code = "first-step-is-everyone"
	TagReleases  Code = "tag-releases"
	JavaNodes    Code = "java-nodes"
)

// acceptable reports whether a person who continues a rollout overrules this reason for its pause.
func (c Code) acceptable() bool { return c == Doubt || c == Untested || c == NoCanaries }

// Reason explains a state, a warning or a rejection. Its code determines which fields are set.
// As an error, it is a request that conflicts with the state of the config or the cluster.
type Reason struct {
	Code    Code   `json:"code"`
	Message string `json:"message"`

	User    string   `json:"user,omitempty"`
	Comment string   `json:"comment,omitempty"`
	State   State    `json:"state,omitempty"`
	Step    int      `json:"step,omitempty"`
	MD5     string   `json:"md5,omitempty"`
	Address string   `json:"address,omitempty"`
	Detail  string   `json:"detail,omitempty"`
	Nodes   []string `json:"nodes,omitempty"`
	IPs     []string `json:"ips,omitempty"`  // the first few of Count
	Keys    []string `json:"keys,omitempty"` // likewise

	Applications []string `json:"applications,omitempty"` // likewise

	Count       int `json:"count,omitempty"`
	Total       int `json:"total,omitempty"`
	OthersCount int `json:"othersCount,omitempty"`
	OthersTotal int `json:"othersTotal,omitempty"`
}

func (r *Reason) Error() string { return r.Message }

// say returns the reason with a message.
func (r Reason) say(format string, args ...any) *Reason {
	r.Message = fmt.Sprintf(format, args...)
	return &r
}

// because returns a reason without fields.
func because(code Code, message string) *Reason { return &Reason{Code: code, Message: message} }

// byOperator returns the reason for something that a person did.
func byOperator(verb string, by Account, comment string) *Reason {
	message := verb + " by an operator"
	if by.Name != "" {
		message = verb + " by " + by.Name
	}
	if comment != "" {
		message += ": " + comment
	}
	return &Reason{Code: Operator, Message: message, User: by.Name, Comment: comment}
}

// firstFew returns up to limit items, and those as text.
func firstFew(items []string, limit int) (few []string, text string) {
	few = slices.Clone(items[:min(limit, len(items))])
	text = strings.Join(few, ", ")
	if len(items) > limit {
		text += fmt.Sprintf(" and %d more", len(items)-limit)
	}
	return few, text
}

// verdict is what an observation says about the new content.
type verdict uint8

const (
	undecided verdict = iota
	good
	unknown
	bad
)

// verdictOf classifies a concern, which may be nil.
func verdictOf(concern *Reason) verdict {
	if concern == nil {
		return good
	}
	switch concern.Code {
	case CanariesDisconnected, InstancesLost, HealthFailed, QueryFailed:
		return bad
	case Reconnecting, Recovering:
		return undecided
	}
	return unknown
}
