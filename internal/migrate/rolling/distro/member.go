package distro

import (
	"net"
	"strconv"
	"strings"

	"nactor/internal/nodestate"
)

// Member is an entry in a Java node's member list, and also the body of a member report.
type Member struct {
	IP         string          `json:"ip"` // an IPv6 address has brackets
	Port       int             `json:"port"`
	State      nodestate.State `json:"state"`
	ExtendInfo ExtendInfo      `json:"extendInfo"`
	Address    string          `json:"address"` // ip:port, exactly as in cluster.conf
	FailCount  int             `json:"failAccessCnt"`
}

// MemberAt returns a member in state UP for an address as written in cluster.conf (ip:port). The
// port defaults to 8848. Port is 0 if the address is invalid.
func MemberAt(address string) Member {
	m := Member{IP: address, Port: 8848, State: nodestate.Up, Address: address}
	if i := strings.LastIndexByte(address, ':'); i > strings.LastIndexByte(address, ']') {
		m.IP = address[:i]
		m.Port, _ = strconv.Atoi(address[i+1:])
	} else {
		m.Address += ":8848"
	}
	if m.IP == "" || m.Port < 0 || m.Port > 65535 {
		m.Port = 0
	}
	m.ExtendInfo.RaftPort = strconv.Itoa(m.Port - 1000)
	return m
}

// ExtendInfo holds a member's additional attributes.
type ExtendInfo struct {
	Raft     *RaftState `json:"raftMetaData,omitempty"`
	RaftPort string     `json:"raftPort,omitempty"`
	Version  string     `json:"version,omitempty"`        // empty until the member has reported
	Ready    *bool      `json:"readyToUpgrade,omitempty"` // Nacos 2.0 only
	// LastReport is when the node that lists the member got its last report, in Unix milliseconds.
	LastReport int64 `json:"lastRefreshTime,omitempty"`
}

// RaftState is a member's view of its raft groups.
type RaftState struct {
	Groups map[string]RaftGroup `json:"metaDataMap"`
}

// RaftGroup describes one raft group. Its addresses are raft addresses; see [Member.RaftAddress].
type RaftGroup struct {
	Leader  string   `json:"leader"`
	Members []string `json:"raftGroupMember"`
	Term    int64    `json:"term"`
}

// RaftAddress returns the ip:port of the member's raft server.
func (m Member) RaftAddress() string {
	port := m.ExtendInfo.RaftPort
	if port == "" {
		port = strconv.Itoa(m.Port - 1000)
	}
	return net.JoinHostPort(strings.Trim(m.IP, "[]"), port)
}

// ReportRejection is the response to a member report (POST /v1/core/cluster/report) that keeps the
// responding node out of the Java node's ring. Java decodes the error body with the charset named
// in the header, and so fails with "Connection refused", the only error that marks a member DOWN
// immediately. Any other error first marks it SUSPICIOUS, and a suspicious member owns services.
var ReportRejection = struct {
	Status        int
	Header, Value string
	Body          string
}{503, "Accept-Charset", "Connection refused", "observer"}
