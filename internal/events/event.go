package events

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"nactor/internal/auth"
	"nactor/internal/naming"
)

// Event is one fact. Its JSON is both the stored format and that of the API, so only add to it. The
// store relies on Seq, Time, ID, Kind and Resource preceding the details.
type Event struct {
	Seq  int64     `json:"seq"` // grows with each event that a node stores; near the time in Unix µs
	Time time.Time `json:"time"`
	ID   ID        `json:"id"`
	Node string    `json:"node"` // host:port of the node that recorded it
	Kind Kind      `json:"kind"`
	Resource

	IP         string `json:"ip,omitempty"` // of the instance
	Port       int    `json:"port,omitempty"`
	Cluster    string `json:"cluster,omitempty"`
	Persistent bool   `json:"persistent,omitempty"`

	Origin
	Availability Availability `json:"availability,omitempty"`

	// Details is optional, so that a registration allocates nothing. It is never nil in what a search
	// or a subscriber gets, and is immutable.
	*Details
}

// Details are the fields that only some kinds have.
type Details struct {
	NamespaceName string `json:"namespaceName,omitempty"` // not stored: the API adds the current one

	Reason        string    `json:"reason,omitempty"`
	LastHeartbeat time.Time `json:"lastHeartbeat,omitzero"`
	Connection    string    `json:"connection,omitempty"`

	Changed        []string `json:"changed,omitempty"` // "weight", "metadata"
	Weight         *float64 `json:"weight,omitempty"`
	PreviousWeight *float64 `json:"previousWeight,omitempty"`
	Drained        bool     `json:"drained,omitempty"` // a drain keeps the new instance offline

	MD5         string `json:"md5,omitempty"`
	PreviousMD5 string `json:"previousMd5,omitempty"`
	Gray        string `json:"gray,omitempty"` // "beta" or "tag/NAME"

	Subscribers int      `json:"subscribers,omitempty"`
	Delivered   int      `json:"delivered,omitempty"`
	Slowest     string   `json:"slowest,omitempty"`
	SlowestMs   int64    `json:"slowestMs,omitempty"`
	Undelivered []string `json:"undelivered,omitempty"` // at most maxUndelivered

	UDP *UDPAudience `json:"udp,omitempty"` // only in the store and between nodes

	Member    string `json:"member,omitempty"` // host:port of the node concerned
	Version   string `json:"version,omitempty"`
	DataModel string `json:"dataModel,omitempty"`

	Heaviest []Share `json:"heaviest,omitempty"` // only administrators get them

	Op      string            `json:"op,omitempty"`
	Request string            `json:"request,omitempty"` // as in the audit log
	Status  int               `json:"status,omitempty"`
	Params  map[string]string `json:"params,omitempty"`

	Of      Kind `json:"of,omitempty"`
	Count   int  `json:"count,omitempty"`
	Omitted int  `json:"omitted,omitempty"` // earlier events about the same subject that were damped

	// Of a [BulkChange], whose Count is that of its configs:
	Since  time.Time `json:"since,omitzero"`
	Others int       `json:"others,omitempty"` // changes to anything else
}

var noDetails Details

// Share is a client's part of the requests that had to wait, or of the memory that clients hold.
type Share struct {
	User    string     `json:"user,omitempty"`
	Addr    netip.Addr `json:"address"`
	Percent int        `json:"percent"`
}

func (s Share) String() string {
	if s.User == "" {
		return fmt.Sprintf("%s (%d%%)", s.Addr, s.Percent)
	}
	return fmt.Sprintf("%s at %s (%d%%)", s.User, s.Addr, s.Percent)
}

// JoinShares lists shares, separated by commas.
func JoinShares(shares []Share) string {
	list := make([]string, len(shares))
	for i, s := range shares {
		list[i] = s.String()
	}
	return strings.Join(list, ", ")
}

// Availability says that an event changed whether its service has a healthy and enabled instance.
type Availability string

// The changes of availability.
const (
	Lost   Availability = "lost"
	Gained Availability = "gained"
)

// Resource is the service or config that an event is about, or zero.
type Resource struct {
	Namespace string `json:"namespace,omitempty"` // "public", never "", for the default one
	Group     string `json:"group,omitempty"`
	Service   string `json:"service,omitempty"`
	DataID    string `json:"dataId,omitempty"`
}

// Service returns the resource of a service.
func Service(k naming.Key) Resource {
	return Resource{Namespace: k.Namespace, Group: k.Group, Service: k.Name}
}

// Config returns the resource of a config.
func Config(namespace, group, dataID string) Resource {
	return Resource{Namespace: cmp.Or(namespace, naming.DefaultNamespace), Group: group, DataID: dataID}
}

// Target returns the resource as permissions name it.
func (r Resource) Target() auth.Resource {
	if r.DataID != "" {
		return auth.Resource{Namespace: r.Namespace, Group: r.Group, Name: r.DataID, Kind: auth.Config}
	}
	return auth.Resource{Namespace: r.Namespace, Group: r.Group, Name: r.Service}
}

// Origin says why something happens.
type Origin struct {
	Cause    Cause      `json:"cause,omitempty"`
	User     string     `json:"user,omitempty"`
	Source   netip.Addr `json:"source,omitzero"`
	Operator bool       `json:"operator,omitempty"` // the request is in the audit log
	Failure  string     `json:"-"`                  // of a health check or a connection; the event has it as its Reason
}

// Username returns User, or "" if that is one of the audit log's placeholders for a caller without
// an account.
func (o Origin) Username() string {
	if o.User == "(nobody)" || o.User == "(by address)" || o.User == "(by cluster key)" {
		return ""
	}
	return o.User
}

// ID identifies a fact. Nodes that record the same fact derive the same ID.
type ID uint64

// Identify derives an ID.
func Identify(parts ...string) (id ID) {
	for _, p := range parts {
		id = id.And(naming.Hash(p))
	}
	return id
}

// And derives an ID from another and a number.
func (id ID) And(n uint64) ID { return ID(naming.Mix(uint64(id)*31 + n + 1)) }

// MarshalText returns 16 hex digits, because JavaScript cannot hold the number.
func (id ID) MarshalText() ([]byte, error) {
	return hex.AppendEncode(nil, binary.BigEndian.AppendUint64(make([]byte, 0, 8), uint64(id))), nil
}

// UnmarshalText is the inverse of [ID.MarshalText].
func (id *ID) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	*id = ID(n)
	return err
}

// position orders the events of all nodes.
type position struct {
	Time int64 // Unix µs
	ID   ID
}

func (e *Event) position() position { return position{e.Time.UnixMicro(), e.ID} }

func (p position) compare(o position) int {
	return cmp.Or(cmp.Compare(p.Time, o.Time), cmp.Compare(p.ID, o.ID))
}

func newestFirst(a, b Event) int {
	return cmp.Or(b.position().compare(a.position()), cmp.Compare(a.Node, b.Node))
}
