package http

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"nactor/internal/nodestate"
)

// Members reports the cluster's membership and whether this node may serve. Only the methods
// with a context block; Status is called for every request of the naming API.
type Members interface {
	Self() Member
	// Members returns all members, this node included, in any order.
	Members() []Member
	Status() nodestate.Status
	Store() StoreState
	// RemoveMembers permanently removes dead members, given by ip:port or ID: either all of them or
	// none. It returns once the cluster continues without them. The error kind is
	// errdefs.KindInvalid if one is alive or unknown, and errdefs.KindUnavailable if too few other
	// nodes respond or ctx ends.
	RemoveMembers(ctx context.Context, names []string) error
	// TransferLeader makes a member the raft leader. name is its HTTP or raft address, or its ID.
	TransferLeader(ctx context.Context, name string) error
}

// StoreState is this node's raft state in the replicated store.
type StoreState struct {
	Role   string // LEADER, FOLLOWER or CANDIDATE
	Leader string // HTTP address of the leader; "" if unknown
	Term   uint64
}

// Member is a node as the API reports it.
type Member struct {
	IP             string
	Port           int // HTTP
	State          nodestate.State
	Version        string // Nacos version
	Release        string // Nactor version; "" for a Java node or one never seen
	RaftPort       int
	LastRefresh    time.Time // zero if there has been no contact yet
	ReadyToUpgrade *bool     // nil if not reported (standalone, 1.x)
	FailedAccesses int
	GRPC           bool        // accepts connections of 2.x clients
	RaftGroups     []RaftGroup // sorted by name; may be empty
	Problem        string      // "" if there is none
	BrokenLinks    []string    // see [Config]; only on request
	Remote         bool
	RoundTrip      time.Duration // from this node; 0 if unknown
	Stale          bool          // it may serve discovery without the latest persistent changes
	Removed        bool          // it was removed permanently, but is still in the member list
}

// RaftGroup is a member's view of one raft group.
type RaftGroup struct {
	Name    string   `json:"-"`
	Leader  string   `json:"leader"`
	Members []string `json:"raftGroupMember"`
	Term    int64    `json:"term"`
}

// Address returns ip:port, the form in which Nacos names a member.
func (m Member) Address() string { return net.JoinHostPort(m.IP, strconv.Itoa(m.Port)) }

// response returns the member in Nacos's JSON form, with the same field order. The v1 API has the
// fields of Nacos 2.0, and later ones more.
func (m Member) response(a *api) any {
	type (
		raft struct {
			Groups map[string]RaftGroup `json:"metaDataMap"`
		}
		extend struct {
			LastRefresh int64    `json:"lastRefreshTime,omitempty"`
			Raft        *raft    `json:"raftMetaData,omitempty"`
			RaftPort    string   `json:"raftPort"`
			Ready       *bool    `json:"readyToUpgrade,omitempty"`
			Version     string   `json:"version,omitempty"`
			GrayModel   *bool    `json:"supportGrayModel,omitempty"`
			Release     string   `json:"nactorVersion,omitempty"`
			Problem     string   `json:"problem,omitempty"`
			BrokenLinks []string `json:"brokenLinks,omitempty"`
			Remote      bool     `json:"remote,omitempty"`
			Removed     bool     `json:"removed,omitempty"`
			RoundTrip   float64  `json:"roundTripMillis,omitempty"`
		}
	)
	out := struct {
		IP         string          `json:"ip"`
		Port       int             `json:"port"`
		State      string          `json:"state"`
		Extend     extend          `json:"extendInfo"`
		Address    string          `json:"address"`
		Failed     int             `json:"failAccessCnt"`
		Abilities  json.RawMessage `json:"abilities,omitempty"`
		GRPCReport *bool           `json:"grpcReportEnabled,omitempty"`
	}{IP: m.IP, Port: m.Port, State: string(m.State), Address: m.Address(), Failed: m.FailedAccesses}
	out.Extend = extend{
		RaftPort: itoa(m.RaftPort), Ready: m.ReadyToUpgrade, Version: m.Version,
		Release: m.Release, Problem: m.Problem, BrokenLinks: m.BrokenLinks,
		Remote: m.Remote, Removed: m.Removed, RoundTrip: float64(m.RoundTrip.Microseconds()) / 1000,
	}
	if !m.LastRefresh.IsZero() {
		out.Extend.LastRefresh = m.LastRefresh.UnixMilli()
	}
	if len(m.RaftGroups) > 0 {
		out.Extend.Raft = &raft{map[string]RaftGroup{}}
		for _, g := range m.RaftGroups {
			out.Extend.Raft.Groups[g.Name] = g
		}
	}
	laterAbilities := ""
	if a.version > 1 {
		out.Extend.GrayModel = new(m.Release != "")
		out.GRPCReport = new(false)
		laterAbilities = `,"grpcReportEnabled":false`
	}
	if !strings.HasPrefix(m.Version, "1.") { // 1.x has no abilities
		out.Abilities = fmt.Appendf(nil, `{"remoteAbility":{"supportRemoteConnection":%t%s},`+
			`"configAbility":{"supportRemoteMetrics":false},"namingAbility":{"supportJraft":true}}`, m.GRPC, laterAbilities)
	}
	return out
}

func (r *request) memberResponses(list []Member) []any {
	out := []any{}
	for _, m := range list {
		out = append(out, m.response(r.api))
	}
	return out
}
