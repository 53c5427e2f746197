package voters

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"nactor/internal/naming"
)

// Removed is a node that an operator has removed for good.
type Removed struct {
	ID      string    `json:"id"`
	Address string    `json:"address"` // of HTTP
	At      time.Time `json:"at"`
}

// RemovedDocument is the name of the document in the store that lists the removed nodes.
const RemovedDocument = "removed-members"

// RemovedNodes are all of them, as the store has them in a document. Immutable.
type RemovedNodes struct {
	list    []Removed // the newest last
	Version uint64    // of the document
}

// maxRemoved are remembered. It is a bound, no more: each was a machine that broke.
const maxRemoved = 1000

// DecodeRemoved reads a version of the document.
func DecodeRemoved(value []byte, version uint64) (*RemovedNodes, error) {
	out := &RemovedNodes{Version: version}
	if len(value) == 0 {
		return out, nil
	}
	if err := json.Unmarshal(value, &out.list); err != nil {
		return nil, fmt.Errorf("read which nodes were removed for good: %w", err)
	}
	return out, nil
}

// With returns the document with more nodes in it.
func (r *RemovedNodes) With(more []Removed) ([]byte, error) {
	list := slices.DeleteFunc(slices.Clone(r.list), func(old Removed) bool {
		return slices.ContainsFunc(more, func(m Removed) bool { return m.ID == old.ID })
	})
	list = append(list, more...)
	return json.Marshal(list[max(0, len(list)-maxRemoved):])
}

// Find returns the node with an id, nil if it was not removed.
func (r *RemovedNodes) Find(id string) *Removed {
	i := slices.IndexFunc(r.list, func(m Removed) bool { return m.ID == id })
	if i < 0 {
		return nil
	}
	return &r.list[i]
}

// NoMember is what the refusal to remove a node begins with that is no member.
const NoMember = "no member is called"

// StopFirst is what the refusal ends with to remove a node that is here, or was so a moment ago.
const StopFirst = "stop it first"

// LastTwo reports whether a node is one of exactly two members. Neither has a quorum without the
// other, so it can be removed only while it runs.
func (c *Cluster) LastTwo(id string) bool { return len(c.Voters) == 2 && c.votes(id) }

// Removable returns the nodes with a name, an address or an id, that an operator wants removed, or why they cannot be:
// whoever may be alive is not. self is the node that is asked; it can go only if goes says so. spare tells why the
// store cannot do without a member.
func (c *Cluster) Removable(name, self string, goes bool, spare func(id string) error, gone *RemovedNodes, now time.Time) (out []Removed, err error) {
	known := map[string]string{} // id → address
	for _, v := range c.Voters {
		known[v.ID] = c.Address(v.Addr)
	}
	for _, n := range c.Nodes {
		if n.ID == self && !c.votes(self) {
			continue // it has never joined the others
		}
		if !c.Removed(n.ID) || c.votes(n.ID) {
			known[n.ID] = n.Address
		}
	}
	var all []string
	for id, address := range known {
		all = append(all, address)
		if id != name && address != name {
			continue
		}
		n := c.node(id)
		switch {
		case id == self && goes:
		case id == self:
			return nil, naming.Invalid("%s is the node that you ask: if it is to go, stop it and ask another", address)
		case n != nil && n.up() && c.LastTwo(id):
			return nil, naming.Invalid("%s is not removed: it is alive, and stopping it would cost the quorum; keep it running and ask that node itself: nactor members remove %[1]s --yes --server %[1]s", address)
		case n != nil && n.here():
			return nil, naming.Invalid("%s is not removed: it is %s; "+StopFirst, address, n.Status)
		case c.votes(id):
			if err := spare(id); err != nil {
				return nil, err
			}
		}
		out = append(out, Removed{ID: id, Address: address, At: now.UTC().Truncate(time.Second)})
	}
	was := slices.ContainsFunc(gone.list, func(r Removed) bool { return r.ID == name || r.Address == name })
	if len(out) == 0 && !was { // said twice it is done already
		slices.Sort(all)
		return nil, naming.Invalid(NoMember+" %.64q; there are %s", name, strings.Join(slices.Compact(all), ", "))
	}
	return out, nil
}
