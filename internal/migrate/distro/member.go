package distro

import (
	"net"
	"strconv"
	"strings"
)

// States of a member, as another node sees it.
const (
	StateUp         = "UP"
	StateSuspicious = "SUSPICIOUS" // failed to answer; still responsible for its services
	StateDown       = "DOWN"
)

// Member is a node as a Java node sees it, and what it reports of itself.
type Member struct {
	IP      string `json:"ip"`
	Port    int    `json:"port"`
	State   string `json:"state"`
	Extend  Extend `json:"extendInfo"`
	Address string `json:"address"` // ip:port, exactly as in cluster.conf
	Failed  int    `json:"failAccessCnt"`
}

// MemberAt returns a member that is up at an address, ip:port, as cluster.conf has it. Without a port
// it has the default one; Port is 0 when the address is none.
func MemberAt(address string) Member {
	m := Member{IP: address, Port: 8848, State: StateUp, Address: address}
	if i := strings.LastIndexByte(address, ':'); i >= 0 {
		m.IP = address[:i]
		m.Port, _ = strconv.Atoi(address[i+1:])
	} else {
		m.Address += ":8848"
	}
	if m.IP == "" || m.Port < 0 || m.Port > 65535 {
		m.Port = 0
	}
	m.Extend.RaftPort = strconv.Itoa(m.Port - 1000)
	return m
}

// Extend is what a member says besides.
type Extend struct {
	Raft     *RaftState `json:"raftMetaData,omitempty"`
	RaftPort string     `json:"raftPort,omitempty"`
	Version  string     `json:"version,omitempty"`        // "": no report has come from it yet
	Ready    *bool      `json:"readyToUpgrade,omitempty"` // nodes of 2.0 only
}

// RaftState is what a member knows of the raft groups that it is in.
type RaftState struct {
	Groups map[string]RaftGroup `json:"metaDataMap"`
}

// RaftGroup is one raft group. Its members have raft's addresses: ip:port of [Member.RaftAddress].
type RaftGroup struct {
	Leader  string   `json:"leader"`
	Members []string `json:"raftGroupMember"`
	Term    int64    `json:"term"`
}

// RaftAddress returns where the member serves raft.
func (m Member) RaftAddress() string {
	port := m.Extend.RaftPort
	if port == "" {
		port = strconv.Itoa(m.Port - 1000)
	}
	return net.JoinHostPort(m.IP, port)
}

// Refusal is the answer to a Java node's report (POST /v1/core/cluster/report) that keeps the
// answering node out of its ring. Java reads the error text in the character set that the header
// names, and fails with "Connection refused": the one failure after which a member is down at once.
// Any other error makes it suspicious first, and responsible for services.
var Refusal = struct {
	Status        int
	Header, Value string
	Body          string
}{503, "Accept-Charset", "Connection refused", "observer"}
