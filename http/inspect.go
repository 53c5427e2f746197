package http

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
)

// Inspector looks into the actors of the cluster.
type Inspector interface {
	// Actors returns a page of the actors that match, sorted by identity, and how many match
	// in all.
	Actors(ctx context.Context, q ActorQuery) (page []Actor, total int, err error)
	// Actor describes one actor without activating it. Error kinds: naming.KindInvalid for an
	// identity that is of no kind, naming.KindNotFound when there is no such actor,
	// naming.KindUnavailable when it did not respond before ctx ended.
	Actor(ctx context.Context, identity string) (ActorDetail, error)
}

// The states of an actor.
const (
	ActorActive     = "active"
	ActorPassivated = "passivated"
)

// ActorQuery selects actors; empty strings match all.
type ActorQuery struct {
	Kind, Node, State string
	Name              string // part of the identity
	Page              int    // from 1
	Size              int    // 0 to 1000
}

// Actor is a row in the list of actors. What a node of an older release does not report is omitted.
type Actor struct {
	Identity   string  `json:"identity"`
	Kind       string  `json:"kind"`
	Node       string  `json:"node"`
	PID        *string `json:"pid,omitempty"` // empty while passivated
	State      string  `json:"state,omitempty"`
	Mailbox    *int64  `json:"mailbox,omitempty"`
	Handled    *uint64 `json:"handled,omitempty"`
	Restarts   *uint64 `json:"restarts,omitempty"`
	IdleMillis *int64  `json:"idleMillis,omitempty"` // since the last message; nil: none yet
}

// ActorDetail is a row, and at most one of the parts that belong to a kind.
type ActorDetail struct {
	Actor
	*ServiceDetail
	*ClientDetail
	*CoordinatorDetail
}

// ServiceDetail is the state of a service grain.
type ServiceDetail struct {
	Mode               string `json:"mode"`            // data model that serves: v1 or v2
	Revision           uint64 `json:"revision,string"` // of the view on the actor's node
	V1Instances        int    `json:"v1Instances"`
	V2Instances        int    `json:"v2Instances"`
	PendingDoubleWrite int    `json:"pendingDoubleWrite"`
	LastBeatMillisAgo  *int64 `json:"lastBeatMillisAgo"`
	*ServiceStates            // nil: not reported
}

// ServiceStates is a service in both data models. nil: that model does not have it.
type ServiceStates struct {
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
	Publications  []ClientPublication  `json:"publications"`
	Subscriptions []ClientSubscription `json:"subscriptions"`
}

// ClientPublication is an instance that a client has registered.
type ClientPublication struct {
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
	LastDecision *switchover.State `json:"lastDecision"` // nil: none yet
	Votes        []Vote            `json:"votes"`
}

// Vote is what the coordinator holds of one member.
type Vote struct {
	Node    string   `json:"node"`
	Version string   `json:"version"`
	Status  string   `json:"status"`
	Ready   *bool    `json:"ready"`   // nil: it has not voted; a 1.X node never does
	Epoch   *uint64  `json:"epoch"`   // of the last decision that it has applied
	Age     *string  `json:"age"`     // of the vote
	Reasons []string `json:"reasons"` // why it is not ready
}

// inspectTimeout bounds what an inspection may cost.
const inspectTimeout = 2 * time.Second

func (r *request) listActors() error {
	q := ActorQuery{
		Kind:  r.name("kind", ""),
		Node:  r.name("node", ""),
		Name:  r.name("name", ""),
		State: r.name("state", ""),
	}
	q.Page, q.Size = r.page(1, 50)
	if r.err != nil {
		return r.err
	}
	if q.State != "" && q.State != ActorActive && q.State != ActorPassivated {
		return naming.Invalid("state %.40q is neither %s nor %s", q.State, ActorActive, ActorPassivated)
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	list, total := []Actor{}, 0
	if r.s.cfg.Inspector != nil {
		page, n, err := r.s.cfg.Inspector.Actors(ctx, q)
		if err != nil {
			return err
		}
		list, total = append(list, page...), n
	}
	return r.result(struct {
		Count  int     `json:"count"`
		Actors []Actor `json:"actors"`
	}{total, list})
}

func (r *request) actorDetail() error {
	identity := r.requiredName("identity")
	if r.err != nil {
		return r.err
	}
	if r.s.cfg.Inspector == nil {
		return naming.NotFound("actor %s is not active", identity)
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	a, err := r.s.cfg.Inspector.Actor(ctx, identity)
	if err != nil {
		return err
	}
	return r.result(a)
}

// result answers with v in the envelope of the core API.
func (r *request) result(v any) error {
	if r.enveloped {
		return r.marshal(v)
	}
	return r.marshal(struct {
		Code    int     `json:"code"`
		Message *string `json:"message"`
		Data    any     `json:"data"`
	}{200, nil, v})
}

// marshal answers with v as JSON, where reflection does no harm.
func (r *request) marshal(v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("render an answer: %w", err)
	}
	r.json(append(r.begin(), b...))
	return nil
}
