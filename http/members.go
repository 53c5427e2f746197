package http

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

// Members tells who is in the cluster of nodes and whether this node may serve. All
// methods return at once; Status is asked on every request of the naming API.
type Members interface {
	Self() Member
	// Members returns all members, this node included, in any order.
	Members() []Member
	Status() Status
	Store() StoreState
	// RemoveMembers removes dead members for good, by their ip:port or id: all, or none when
	// one of them cannot be removed. It returns when the cluster goes on without them. Kinds
	// naming.KindInvalid: one is alive, or unknown; naming.KindUnavailable: too few of the
	// others answer, or ctx ended.
	RemoveMembers(ctx context.Context, names []string) error
}

// StoreState is this node's part in the store that the cluster keeps together.
type StoreState struct {
	Role   string // LEADER, FOLLOWER or CANDIDATE
	Leader string // HTTP address of the leader; empty: not known
	Term   uint64
}

// Status is the state of this node as the status gate sees it.
type Status struct {
	State  string // UP, DOWN, STARTING, …; only UP lets everything pass
	Reason string // why not; may be empty
	// Isolated: it is unready because it has no contact with the raft leader, which other nodes have.
	Isolated bool
}

// Member is a node as the API shows it.
type Member struct {
	IP             string
	Port           int    // HTTP
	State          string // STARTING, UP, SUSPICIOUS, DOWN, ISOLATION
	Version        string // of Nacos
	Release        string // of Nactor; "": a Java node, or one that was never seen
	RaftPort       int
	LastRefresh    time.Time // zero: nothing was heard of it yet
	ReadyToUpgrade *bool     // nil: does not say (standalone, 1.x)
	FailedAccesses int
	GRPC           bool        // takes connections of 2.x clients
	RaftGroups     []RaftGroup // sorted by name; may be empty
	Problem        string      // what is wrong with it; "": nothing
}

// RaftGroup is what a member says about one raft group.
type RaftGroup struct {
	Name    string   `json:"-"`
	Leader  string   `json:"leader"`
	Members []string `json:"raftGroupMember"`
	Term    int64    `json:"term"`
}

// Address returns ip:port, the form in which Nacos names a member.
func (m Member) Address() string { return net.JoinHostPort(m.IP, strconv.Itoa(m.Port)) }

// shown returns the member with the members of Nacos's JSON, in its order.
func (m Member) shown() any {
	type (
		raft struct {
			Groups map[string]RaftGroup `json:"metaDataMap"`
		}
		extend struct {
			LastRefresh int64  `json:"lastRefreshTime,omitempty"`
			Raft        *raft  `json:"raftMetaData,omitempty"`
			RaftPort    string `json:"raftPort"`
			Ready       *bool  `json:"readyToUpgrade,omitempty"`
			Version     string `json:"version,omitempty"`
			Release     string `json:"nactorVersion,omitempty"`
			Problem     string `json:"problem,omitempty"`
		}
	)
	out := struct {
		IP        string          `json:"ip"`
		Port      int             `json:"port"`
		State     string          `json:"state"`
		Extend    extend          `json:"extendInfo"`
		Address   string          `json:"address"`
		Failed    int             `json:"failAccessCnt"`
		Abilities json.RawMessage `json:"abilities,omitempty"`
	}{m.IP, m.Port, m.State, extend{RaftPort: itoa(m.RaftPort), Ready: m.ReadyToUpgrade, Version: m.Version, Release: m.Release, Problem: m.Problem}, m.Address(), m.FailedAccesses, nil}
	if !m.LastRefresh.IsZero() {
		out.Extend.LastRefresh = m.LastRefresh.UnixMilli()
	}
	if len(m.RaftGroups) > 0 {
		out.Extend.Raft = &raft{map[string]RaftGroup{}}
		for _, g := range m.RaftGroups {
			out.Extend.Raft.Groups[g.Name] = g
		}
	}
	if !strings.HasPrefix(m.Version, "1.") { // those of 1.x know no abilities
		out.Abilities = fmt.Appendf(nil, `{"remoteAbility":{"supportRemoteConnection":%t},"configAbility":{"supportRemoteMetrics":false},"namingAbility":{"supportJraft":true}}`, m.GRPC)
	}
	return out
}

func shownMembers(list []Member) []any {
	out := []any{}
	for _, m := range list {
		out = append(out, m.shown())
	}
	return out
}
