package voters

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/sys/ipaddr"
)

// Removed is a node that an operator has permanently removed.
type Removed struct {
	ID      string    `json:"id"`
	Address string    `json:"address"` // HTTP address
	At      time.Time `json:"at"`
}

// RemovedDocument is the name of the document in the store that lists the removed nodes.
const RemovedDocument = "removed-members"

// RemovedNodes is one version of the document that lists the removed nodes. It is immutable.
type RemovedNodes struct {
	list    []Removed // oldest first
	Version uint64    // of the document
}

// maxRemoved caps the list. It is only a safety limit: each entry stands for a failed machine.
const maxRemoved = 1000

// DecodeRemoved decodes a version of the document.
func DecodeRemoved(value []byte, version uint64) (*RemovedNodes, error) {
	out := &RemovedNodes{Version: version}
	if len(value) == 0 {
		return out, nil
	}
	if err := json.Unmarshal(value, &out.list); err != nil {
		return nil, fmt.Errorf("decode the list of removed nodes: %w", err)
	}
	return out, nil
}

// With returns the encoded document with more nodes added.
func (r *RemovedNodes) With(more []Removed) ([]byte, error) {
	list := slices.DeleteFunc(slices.Clone(r.list), func(old Removed) bool {
		return slices.ContainsFunc(more, func(m Removed) bool { return m.ID == old.ID })
	})
	list = append(list, more...)
	return json.Marshal(list[max(0, len(list)-maxRemoved):])
}

// Find returns the removed node with an id, or nil if there is none.
func (r *RemovedNodes) Find(id string) *Removed {
	i := slices.IndexFunc(r.list, func(m Removed) bool { return m.ID == id })
	if i < 0 {
		return nil
	}
	return &r.list[i]
}

// HasAddress reports whether a node at an address was removed.
func (r *RemovedNodes) HasAddress(address string) bool {
	return slices.ContainsFunc(r.list, func(m Removed) bool { return m.Address == address })
}

// NoMember begins the error message for removing a node that is not a member. The CLI matches on
// it.
const NoMember = "no member is called"

// StopFirst ends the error message for removing a node that is alive or suspect. The CLI matches on
// it.
const StopFirst = "stop it first"

// LastTwo reports whether a node is one of exactly two members. Neither has a quorum without the
// other, so it can be removed only while it runs.
func (c *Cluster) LastTwo(id string) bool { return len(c.Voters) == 2 && c.isVoter(id) }

// Removable returns the nodes whose address or id is name, or an error if an operator may not
// remove them. A node that may be alive cannot be removed. self is the node that handles the
// request; it may be removed only if allowSelf is set. canRemove returns an error if removing a
// member would cost the quorum.
func (c *Cluster) Removable(
	name, self string, allowSelf bool, canRemove func(id string) error, removed *RemovedNodes, now time.Time,
) (out []Removed, err error) {
	known := map[string]string{} // id → address
	for _, v := range c.Voters {
		known[v.ID] = c.Address(v.Addr)
	}
	for _, n := range c.Nodes {
		if n.ID == self && !c.isVoter(self) {
			continue // this node has not joined the cluster
		}
		if !c.Removed(n.ID) || c.isVoter(n.ID) {
			known[n.ID] = n.Address
		}
	}
	var all []string
	for id, address := range known {
		all = append(all, address)
		if id != name && !ipaddr.SameHostPort(address, name) {
			continue
		}
		n := c.node(id)
		switch {
		case id == self && allowSelf && c.LastTwo(id): // storing the removal proves that the other responds
		case id == self && !allowSelf:
			return nil, errdefs.Invalid("%s is the node that handles this request; "+
				"to remove it, stop it and send the request to another node", address)
		case n != nil && n.up() && c.LastTwo(id):
			return nil, errdefs.Invalid("cannot remove %s: it is alive, and stopping it would cost the quorum; "+
				"keep it running and ask that node itself: nactor members remove %[1]s --yes --server %[1]s", address)
		case id != self && n != nil && n.mayBeAlive():
			return nil, errdefs.Invalid("cannot remove %s: it is %s; "+StopFirst, address, n.Status)
		case c.isVoter(id):
			if err := canRemove(id); err != nil {
				return nil, err
			}
		}
		out = append(out, Removed{ID: id, Address: address, At: now.UTC().Truncate(time.Second)})
	}
	alreadyRemoved := slices.ContainsFunc(removed.list, func(r Removed) bool {
		return r.ID == name || ipaddr.SameHostPort(r.Address, name)
	})
	if len(out) == 0 && !alreadyRemoved { // removing a node twice is not an error
		slices.Sort(all)
		return nil, errdefs.Invalid(NoMember+" %.64q; the members are %s", name, strings.Join(slices.Compact(all), ", "))
	}
	return out, nil
}
