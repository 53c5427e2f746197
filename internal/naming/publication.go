package naming

import (
	"cmp"
	"slices"
	"strings"
)

// Publication is everything that one connection publishes in a service. It is replaced and
// replicated as a whole, and is identified by its connection, so that nothing done to one
// connection's publication affects another's at the same address. Immutable.
type Publication struct {
	Client    *Client
	Version   Version     // assigned by the connection's node
	Instances []*Instance // as registered, sorted; none if the publication was withdrawn
	Detached  bool        // the client was asked to reconnect, and its connection is closed
}

// NewPublication returns a publication of copies of the instances. Identical ones count once.
func NewPublication(client *Client, version Version, instances []*Instance) *Publication {
	p := &Publication{Client: client, Version: version, Instances: make([]*Instance, len(instances))}
	for i, in := range instances {
		p.Instances[i] = &Instance{
			ID: in.ID, IP: in.IP, Port: in.Port, Cluster: in.Cluster,
			Weight: in.Weight, Enabled: in.Enabled, Healthy: in.Healthy, Metadata: in.Metadata,
			Ephemeral: true, Client: client, Version: version, HealthTime: version.Time,
		}
	}
	slices.SortStableFunc(p.Instances, func(a, b *Instance) int {
		return cmp.Or(
			a.Compare(b),
			cmp.Compare(a.Weight, b.Weight),
			a.Metadata.compare(b.Metadata),
			strings.Compare(a.ID, b.ID),
		)
	})
	p.Instances = slices.CompactFunc(p.Instances, (*Instance).Same)
	for i, in := range p.Instances {
		in.Ordinal = uint16(i + 1)
	}
	return p
}

// MaxPublication is the maximum number of instances in a publication.
const MaxPublication = 10_000

// Withdrawn reports whether p is a tombstone.
func (p *Publication) Withdrawn() bool { return len(p.Instances) == 0 }

// Withdrawal returns the tombstone that ends p, and no later publication of its connection.
func (p *Publication) Withdrawal() *Publication {
	return &Publication{Client: p.Client, Version: p.Version}
}

// Detach returns the publication that replaces p when its client was asked to reconnect.
func (p *Publication) Detach() *Publication {
	detached := NewPublication(p.Client, p.Version.Next(), p.Instances)
	detached.Detached = true
	return detached
}

// Supersedes reports whether p replaces o, a publication of the same connection or nil.
func (p *Publication) Supersedes(o *Publication) bool {
	if o == nil {
		return true
	}
	c := p.Version.Compare(o.Version)
	return c > 0 || c == 0 && p.Withdrawn() && !o.Withdrawn()
}

// Registration returns the state to replicate.
func (p *Publication) Registration() Registration {
	r := Registration{Publication: p, Ephemeral: true, Version: p.Version, HealthTime: p.Version.Time}
	if p.Withdrawn() {
		r.Health = Expired
	}
	return r
}

// Publications are the publications in a service, sorted by client. None is withdrawn.
type Publications []*Publication

// Find returns the publication of a connection, or nil.
func (ps Publications) Find(connection *Client) *Publication {
	if i, found := ps.search(connection); found {
		return ps[i]
	}
	return nil
}

// Put adds or replaces a connection's publication, or removes it if p is withdrawn. Like
// [slices.Insert], it modifies ps and returns the result.
func (ps Publications) Put(p *Publication) Publications {
	switch i, found := ps.search(p.Client); {
	case found && p.Withdrawn():
		return slices.Delete(ps, i, i+1)
	case found:
		ps[i] = p
	case !p.Withdrawn():
		return slices.Insert(ps, i, p)
	}
	return ps
}

func (ps Publications) search(connection *Client) (int, bool) {
	return slices.BinarySearchFunc(ps, connection, func(p *Publication, c *Client) int { return p.Client.Compare(c) })
}
