package adminapi

import "nactor/internal/naming/switchover"

// The states of an actor.
const (
	ActorActive     = "active"
	ActorPassivated = "passivated"
)

// ActorQuery selects actors; empty strings match all.
type ActorQuery struct {
	Kind, Node, State string
	Name              string // part of the identity
	Sort              string // one of [ActorSorts], the greatest first; by identity if it is empty
	Page              int    // from 1
	Size              int    // 0 to 1000
	Summary           bool   // also fill in [ActorList].Nodes
}

// ActorKinds returns the kinds of actors, sorted.
func ActorKinds() []string { return []string{"client", "rollout", "service", "upgrade"} }

// ActorSorts returns what actors can be sorted by.
func ActorSorts() []string { return []string{"rate", "mailbox", "restarts", "instances"} }

// ActorList is a page of actors.
type ActorList struct {
	Count      int              `json:"count"`          // of all matches
	Sort       string           `json:"sort,omitempty"` // as requested
	Actors     []Actor          `json:"actors"`
	Incomplete []IncompleteNode `json:"incomplete,omitempty"`
	Nodes      []ActorNode      `json:"nodes,omitempty"`
}

// ActorNode sums up all actors of a node, whatever a query selects.
type ActorNode struct {
	Node        string `json:"node"`
	Grains      int    `json:"grains"`
	Active      int    `json:"activeGrains"`
	Clients     int    `json:"clients"`
	Rate        uint64 `json:"rate"`
	Coordinator bool   `json:"coordinator"`
}

// IncompleteNode is a node whose actors are missing from a list.
type IncompleteNode struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

// MaxActors is how far the pages of an [ActorList] reach.
const MaxActors = 100_000

// NodeSilent is the reason of an [IncompleteNode]. The console translates it.
const NodeSilent = "did not respond: its actors may be missing"

// Actor is a row in the list of actors.
type Actor struct {
	Identity   string `json:"identity"`
	Kind       string `json:"kind"`
	Node       string `json:"node"`
	PID        string `json:"pid"` // empty while passivated
	State      string `json:"state"`
	Mailbox    int64  `json:"mailbox"`
	Handled    uint64 `json:"handled"`
	Restarts   uint64 `json:"restarts"`
	IdleMillis *int64 `json:"idleMillis,omitempty"` // since the last message; nil if there was none

	// Only in a sorted list.
	Instances *uint64 `json:"instances,omitempty"`
	Rate      *uint64 `json:"rate,omitempty"` // per second, with the heartbeats that bypass a grain
}

// ActorDetail is an [Actor] with the details of its kind. At most one of the pointers is set.
type ActorDetail struct {
	Actor
	*ServiceDetail
	*ClientDetail
	*CoordinatorDetail
}

// ServiceDetail is the state of a service grain.
type ServiceDetail struct {
	Mode               string `json:"mode"`            // serving data model: v1 or v2
	Revision           uint64 `json:"revision,string"` // of the view on the actor's node
	V1Instances        int    `json:"v1Instances"`
	V2Instances        int    `json:"v2Instances"`
	PendingDoubleWrite int    `json:"pendingDoubleWrite"`
	LastBeatMillisAgo  *int64 `json:"lastBeatMillisAgo"`
	// The service in both data models; nil if that model lacks it.
	V1 *ServiceState `json:"v1"`
	V2 *ServiceState `json:"v2"`
}

// ServiceState is a service in one data model.
type ServiceState struct {
	Serves    bool            `json:"serves"`
	Instances []ActorInstance `json:"instances"`
}

// ActorInstance is an instance in a [ServiceState].
type ActorInstance struct {
	IP        string  `json:"ip"`
	Port      int     `json:"port"`
	Cluster   string  `json:"cluster"`
	Weight    float64 `json:"weight"`
	Healthy   bool    `json:"healthy"`
	Enabled   bool    `json:"enabled"`
	Ephemeral bool    `json:"ephemeral"`
	Client    string  `json:"client,omitempty"` // identity of the client actor that published it
}

// ClientDetail is the state of the actor of a 2.x connection.
type ClientDetail struct {
	Address       string               `json:"address"`
	Agent         string               `json:"agent"`
	App           string               `json:"app"`
	Publications  []ClientInstance     `json:"publications"`
	Subscriptions []ClientSubscription `json:"subscriptions"`
}

// ClientInstance is an instance that a client has registered.
type ClientInstance struct {
	Service string `json:"service"` // identity
	IP      string `json:"ip"`
	Port    int    `json:"port"`
	Cluster string `json:"cluster"`
}

// ClientSubscription is a service that a client has subscribed to.
type ClientSubscription struct {
	Service string `json:"service"` // identity
}

// CoordinatorDetail is the state of the upgrade coordinator.
type CoordinatorDetail struct {
	Phase        switchover.Phase  `json:"phase"`
	WaitsFor     []string          `json:"waitsFor"`
	LastDecision *switchover.State `json:"lastDecision"` // nil before the first decision
	Votes        []Vote            `json:"votes"`
}

// Vote is the coordinator's record of one member.
type Vote struct {
	Node    string   `json:"node"`
	Version string   `json:"version"`
	Status  string   `json:"status"`
	Ready   *bool    `json:"ready"`   // nil if it has not voted; a 1.X node never does
	Epoch   *uint64  `json:"epoch"`   // of the last decision that it has applied
	Age     *string  `json:"age"`     // of the vote
	Reasons []string `json:"reasons"` // why it is not ready
}
