package http

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"nactor/internal/adminapi"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

// settings adapts the registry to naming.Settings. It is a separate type because both have a
// Namespaces method.
type settings struct{ f *registry }

func (s settings) Switches() *naming.Switches {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	return s.f.switches
}

func (s settings) SetSwitch(_ context.Context, entry, value string, debug bool) error {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	if s.f.fail != nil {
		return s.f.fail
	}
	next, err := s.f.switches.Set(entry, value)
	if err != nil {
		return err
	}
	s.f.switches = next
	s.f.switchesSet = append(s.f.switchesSet, fmt.Sprintf("%s=%s %t", entry, value, debug))
	return nil
}

func (s settings) Namespaces() []naming.Namespace {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	return slices.Clone(s.f.namespaces)
}

func (s settings) CreateNamespace(_ context.Context, ns naming.Namespace) (bool, error) {
	if ns.ID == "" {
		ns.ID = "generated"
	}
	if _, taken := findNamespace(s.Namespaces(), ns.ID); taken || ns.Check() != nil || ns.ID == naming.DefaultNamespace {
		return false, nil
	}
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	if s.f.fail != nil {
		return false, s.f.fail
	}
	s.f.namespaces = append(s.f.namespaces, ns)
	return true, nil
}

func (s settings) UpdateNamespace(_ context.Context, ns naming.Namespace) error {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	if s.f.fail != nil {
		return s.f.fail
	}
	for i := range s.f.namespaces {
		if s.f.namespaces[i].ID == ns.ID {
			s.f.namespaces[i] = ns
		}
	}
	return nil
}

func (s settings) RemoveNamespace(_ context.Context, id string) error {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	if s.f.fail != nil {
		return s.f.fail
	}
	s.f.namespaces = slices.DeleteFunc(s.f.namespaces, func(ns naming.Namespace) bool { return ns.ID == id })
	return nil
}

// node adapts the registry to Members and Inspector.
type node struct{ f *registry }

func (n node) Self() Member {
	ready := true
	return Member{IP: "10.0.0.1", Port: 8848, State: "UP", Version: "2.0.3", RaftPort: 7848, GRPC: true, LastRefresh: time.UnixMilli(1617892880057), ReadyToUpgrade: &ready,
		RaftGroups: []RaftGroup{{Name: "naming_persistent_service", Leader: "10.0.0.1:7848", Members: []string{"10.0.0.1:7848"}, Term: 1}}}
}

func (n node) Members() []Member {
	return []Member{n.Self(), {IP: "10.0.0.2", Port: 8848, State: "DOWN", RaftPort: 7848, FailedAccesses: 4, Version: "1.4.2"}}
}

func (n node) Store() StoreState {
	return StoreState{Role: "FOLLOWER", Leader: "10.0.0.2:8848", Term: 7}
}

func (n node) RemoveMembers(ctx context.Context, names []string) error {
	for _, name := range names {
		switch name {
		case "10.0.0.2:8848":
		case "10.0.0.1:8848":
			return errdefs.Invalid("10.0.0.1:8848 is the node that handles this request; to remove it, stop it and send the request to another node")
		case "hung":
			<-ctx.Done()
			return errdefs.Unavailable("the removal is decided, and is carried out as soon as a majority of the other members answers: %w", ctx.Err())
		default:
			return errdefs.Invalid("no member is called %q; the members are 10.0.0.1:8848, 10.0.0.2:8848", name)
		}
	}
	return nil
}

func (n node) TransferLeader(_ context.Context, name string) error {
	if name == "10.0.0.2:7848" {
		return errdefs.Invalid("cannot transfer leadership to 10.0.0.2:8848: it is not up; choose another node")
	}
	return nil
}

func (n node) Status() nodestate.Status {
	n.f.mu.Lock()
	defer n.f.mu.Unlock()
	return n.f.status
}

// someActors returns a passivated service, and an active one.
func someActors() []adminapi.ActorDetail {
	state := &adminapi.ServiceState{Serves: true, Instances: []adminapi.ActorInstance{{IP: "10.0.0.5", Port: 80, Cluster: "DEFAULT", Weight: 1, Healthy: true, Client: "c"}}}
	return []adminapi.ActorDetail{{
		Actor: adminapi.Actor{
			Identity: "public@@g@@s", Kind: "service", Node: "10.0.0.1:8848", State: adminapi.ActorPassivated,
			Handled: 7, Restarts: 1, IdleMillis: new(int64(9000)),
		},
		ServiceDetail: &adminapi.ServiceDetail{Mode: "v2", Revision: 4, V2Instances: 1, PendingDoubleWrite: 1, V2: state},
	}, {
		Actor:         adminapi.Actor{Identity: "public@@g@@t", Kind: "service", Node: "10.0.0.2:8848", PID: "pid2", State: adminapi.ActorActive},
		ServiceDetail: &adminapi.ServiceDetail{Mode: "v2", V2Instances: 2, LastBeatMillisAgo: new(int64(1))},
	}}
}

func (n node) Actors(_ context.Context, q adminapi.ActorQuery) adminapi.ActorList {
	var out []adminapi.Actor
	for _, a := range n.f.actors {
		if (q.Kind == "" || q.Kind == a.Kind) && (q.State == "" || q.State == a.State) && (q.Node == "" || q.Node == a.Node) && strings.Contains(a.Identity, q.Name) {
			out = append(out, a.Actor)
		}
	}
	return adminapi.ActorList{Count: len(out), Actors: pageOf(out, q.Page, q.Size)}
}

func (n node) Actor(ctx context.Context, identity string) (adminapi.ActorDetail, error) {
	for _, a := range n.f.actors {
		if a.Identity != identity {
			continue
		}
		if a.ServiceDetail != nil && a.Mode == "hung" {
			<-ctx.Done()
			return adminapi.ActorDetail{}, errdefs.Unavailable("service %s did not respond in time", identity)
		}
		return a, nil
	}
	return adminapi.ActorDetail{}, errdefs.NotFound("service %s is not active", identity)
}

// fakeBridge is a bridge with canned responses.
type fakeBridge struct{ f *registry }

func (b fakeBridge) BridgeID() string { return "" }

func (b fakeBridge) BridgeStatus() (any, error) {
	return map[string]any{"on": true, "to": "http://old-nacos:8848", "here": 3, "there": 1, "configurations": 2, "remain": []string{"public@@g@@s"}}, nil
}

func (b fakeBridge) SetBridge(_ context.Context, settings []byte) error {
	if !strings.HasPrefix(string(settings), "{") {
		return errdefs.Invalid("the settings of a bridge cannot be read")
	}
	return b.failure()
}

func (b fakeBridge) PreviewBridge(ctx context.Context, _ []byte) (any, error) {
	if end, _ := ctx.Deadline(); time.Until(end) < time.Minute {
		return nil, errdefs.Unavailable("the timeout is too short to list everything on a large server")
	}
	none := map[string]int{"count": 0}
	return map[string]any{"version": "2.0.3", "servicesHere": none, "servicesThere": none, "configurationsHere": none, "configurationsThere": none, "configurationsReplaced": none}, b.failure()
}

func (b fakeBridge) VerifyBridge(_ context.Context, request []byte) (any, error) {
	if len(request) > 0 && request[0] != '{' {
		return nil, errdefs.Invalid("invalid request")
	}
	return map[string]any{"compared": map[string]int{"config": 1}, "differences": []any{map[string]any{"kind": "config", "name": "public/g/a", "state": "remote-only", "synced": true}}}, b.failure()
}

func (b fakeBridge) StopBridge(context.Context, bool, []string) (result any, refusal, err error) {
	return map[string]any{"stopped": true}, nil, b.failure()
}

func (b fakeBridge) failure() error {
	b.f.mu.Lock()
	defer b.f.mu.Unlock()
	return b.f.fail
}
