package switchover

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"nactor/internal/naming"
)

// Remedy tells an operator what to do about twins, in one sentence.
const Remedy = "keep each ip:port in one cluster of its service (deregister the others, or move them to another port or service), " +
	"or run nactor upgrade accept-loss"

// Consent says which [naming.Twins] the switch to 2.0 may hide. The store keeps it beside the
// [State]. The zero value allows none.
type Consent struct {
	// Never1X means that the cluster has been without 1.x nodes since its registry was empty. Its
	// first switch then waits for no twins: its users expect 2.0, and a new cluster must start.
	Never1X bool

	// Accepted has the instances that an operator has given up for the switch that ends Epoch. Listed
	// twins are included, because health can change which one is listed.
	Accepted []uint64 // sorted
	All      bool     // the operator has given up any that the switch finds
	Epoch    uint64
}

// Basis is why a switch may hide twins.
type Basis string

// The bases. A switch that hides twins without one did not know of them.
const (
	NoBasis  Basis = ""
	Accepted Basis = "accepted"
	Never1X  Basis = "never-1x"
)

// Covers returns why the switch that ends an epoch may hide twins.
func (c Consent) Covers(epoch uint64, t naming.Twins) Basis {
	if c.Never1X && epoch == 0 {
		return Never1X
	}
	for _, id := range instanceIDs(t) {
		if _, found := slices.BinarySearch(c.Accepted, id); !found && !c.All || c.Epoch != epoch {
			return NoBasis
		}
	}
	return Accepted
}

// Accept returns a consent for the switch that ends an epoch: to hide exactly these twins or, with
// all, any.
func (c Consent) Accept(epoch uint64, twins []naming.Twins, all bool) Consent {
	c.Epoch, c.Accepted, c.All = epoch, nil, all
	for i := 0; i < len(twins) && !all; i++ {
		c.Accepted = append(c.Accepted, instanceIDs(twins[i])...)
	}
	slices.Sort(c.Accepted)
	return c
}

// MaxAccepted is how many instances of a [Consent] fit into a document of the store.
const MaxAccepted = 90_000

// instanceIDs returns a hash of each twin.
func instanceIDs(t naming.Twins) (ids []uint64) {
	for _, in := range append([]*naming.Instance{t.Listed}, t.Hidden...) {
		ids = append(ids, InstanceID(t.Key, in))
	}
	return ids
}

// InstanceID returns a hash of an instance's identity in 1.x. It is stored, so it must not change.
func InstanceID(key naming.Key, in *naming.Instance) uint64 {
	return naming.Hash(fmt.Sprintf("%q %d %t", []string{key.Namespace, key.Group, key.Name, in.IP, in.Cluster}, in.Port, in.Ephemeral))
}

// storedConsent is the format of a [Consent] in the store.
type storedConsent struct {
	Never1X  bool   `json:"never1x"`
	Epoch    uint64 `json:"epoch"`
	All      bool   `json:"all,omitempty"`
	Accepted []byte `json:"accepted,omitempty"` // 8 bytes for each, big-endian
}

// Encode serializes the consent for the store.
func (c Consent) Encode() []byte {
	s := storedConsent{Never1X: c.Never1X, Epoch: c.Epoch, All: c.All}
	for _, id := range c.Accepted {
		s.Accepted = binary.BigEndian.AppendUint64(s.Accepted, id)
	}
	b, _ := json.Marshal(s) // no field can fail
	return b
}

// DecodeConsent is the inverse of [Consent.Encode]. Empty input is the zero value.
func DecodeConsent(b []byte) (Consent, error) {
	var s storedConsent
	if len(b) > 0 {
		if err := json.Unmarshal(b, &s); err != nil {
			return Consent{}, fmt.Errorf("read which instances the switch may hide: %w", err)
		}
	}
	c := Consent{Never1X: s.Never1X, Epoch: s.Epoch, All: s.All}
	for rest := s.Accepted; len(rest) >= 8; rest = rest[8:] {
		c.Accepted = append(c.Accepted, binary.BigEndian.Uint64(rest))
	}
	return c, nil
}

// Loss describes the instances that 2.0 hides, or will hide after the switch.
type Loss struct {
	Instances int         `json:"instances"`
	Blocking  int         `json:"blocking"` // how many of them the switch waits for
	Remedy    string      `json:"remedy,omitempty"`
	Twins     []LostTwins `json:"twins"` // blocking ones first; may be filtered or truncated
}

// LostTwins is one ip:port of a [Loss].
type LostTwins struct {
	Key       naming.Key `json:"-"`
	Service   string     `json:"service"` // namespace##group@@name
	IP        string     `json:"ip"`
	Port      int        `json:"port"`
	Ephemeral bool       `json:"ephemeral"`
	Listed    string     `json:"listed"` // the cluster in which 2.0 lists it
	Hidden    []string   `json:"hidden"` // the clusters in which it does not
	Blocking  bool       `json:"blocking"`
	Text      string     `json:"text"` // without the service
}

// LossOf describes twins. blocks reports whether the switch waits for them.
func LossOf(all []naming.Twins, blocks func(naming.Twins) bool) Loss {
	var loss Loss
	blocking, others := []LostTwins{}, []LostTwins{}
	for _, t := range all {
		row := LostTwins{
			Key: t.Key, Service: ServiceName(t.Key), IP: t.Listed.IP, Port: t.Listed.Port, Ephemeral: t.Listed.Ephemeral,
			Listed: t.Listed.Cluster, Blocking: blocks(t), Text: t.String(),
		}
		for _, in := range t.Hidden {
			row.Hidden = append(row.Hidden, in.Cluster)
		}
		loss.Instances += len(t.Hidden)
		if row.Blocking {
			loss.Blocking, loss.Remedy = loss.Blocking+len(t.Hidden), Remedy
			blocking = append(blocking, row)
		} else {
			others = append(others, row)
		}
	}
	loss.Twins = append(blocking, others...)
	return loss
}

// ServiceName formats a service as Nacos's upgrade metrics do.
func ServiceName(key naming.Key) string { return key.Namespace + "##" + key.Grouped() }
