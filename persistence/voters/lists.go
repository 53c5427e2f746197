package voters

import (
	"slices"
	"time"
)

// unlistedDelay is how long an unlisted voter must have been unreachable, unless it has said that it
// leaves. It covers the nodes that start together with the leader.
const unlistedDelay = 5 * time.Second

// leaving reports whether a node is shutting down, so that its member list no longer matters.
func (c *Cluster) leaving(id string) bool {
	n := c.node(id)
	return n != nil && n.Leaving
}

// AddressOf returns the address that operators know a voter by.
func (c *Cluster) AddressOf(v Voter) string {
	if n := c.node(v.ID); n != nil {
		return n.Address
	}
	return c.Address(v.Addr)
}

// listedByAny reports whether a live member lists an address, or might: its list is unknown.
func (c *Cluster) listedByAny(address string) bool {
	return c.Listed(address) || slices.ContainsFunc(c.Nodes, func(n Node) bool {
		list := c.Lists[n.ID]
		return n.mayBeAlive() && !n.Leaving && (list == nil || slices.Contains(list, address))
	})
}

// Unlisted returns the voters that the member lists have dropped. The lists count only if all live
// members have the same one, and each entry is a voter: any other may be a Java node, whose list is
// unknown, or another name of a voter. A node lists itself, so none of the result is alive, unless
// it is leaving.
func (c *Cluster) Unlisted() (out []Voter) {
	for _, n := range c.Nodes {
		if (n.mayBeAlive() || n.Status == "apart" && c.isVoter(n.ID)) && len(c.Lists[n.ID]) == 0 {
			return nil
		}
	}
	var agreed []string
	for id, list := range c.Lists {
		if len(list) == 0 {
			return nil
		}
		if c.leaving(id) {
			continue
		}
		if list = slices.Sorted(slices.Values(list)); agreed != nil && !slices.Equal(list, agreed) {
			return nil
		}
		agreed = list
	}
	found := map[string]bool{}
	for _, v := range c.Voters {
		if address := c.AddressOf(v); slices.Contains(agreed, address) {
			found[address] = true
		} else {
			out = append(out, v)
		}
	}
	if len(found) != len(agreed) || len(agreed) < max(c.Expect, 1) {
		return nil
	}
	return out
}
