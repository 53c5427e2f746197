package actorpb

import (
	"bytes"
	"math"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"nactor/internal/naming"
)

// Registrations are most of the traffic between nodes and of a node's snapshot. They
// are encoded and decoded by hand, because the generated types would allocate a dozen objects for
// each. The field numbers are those of actorpb.proto. Strings were validated when they entered the
// server; other nodes reject invalid UTF-8.

// usualSize is how many bytes of an encoding fit into a buffer on the stack.
const usualSize = 1 << 10

// EncodeService encodes a [Service]. The age of tombstones is relative to now.
func EncodeService(key naming.Key, list []naming.Registration, now naming.Instant) []byte {
	return bytes.Clone(AppendService(make([]byte, 0, usualSize), key, list, now))
}

// AppendService appends what [EncodeService] returns.
func AppendService(b []byte, key naming.Key, list []naming.Registration, now naming.Instant) []byte {
	m, start := buffer(b).open(1)
	m = m.string(1, key.Namespace).string(2, key.Group).string(3, key.Name).close(start)
	for i := range list {
		m, start = m.open(2)
		m = m.registration(&list[i], now).close(start)
	}
	return m
}

// EncodeRegistrations encodes each element as a [Registration]. The age of tombstones is relative
// to now.
func EncodeRegistrations(list []naming.Registration, now naming.Instant) [][]byte {
	out := make([][]byte, len(list))
	for i := range list {
		out[i] = bytes.Clone(make(buffer, 0, usualSize).registration(&list[i], now))
	}
	return out
}

// encodeInstance encodes an [Instance] as it was registered, without any override.
func encodeInstance(in *naming.Instance) []byte {
	return bytes.Clone(make(buffer, 0, usualSize).instanceFields(in, in.Client))
}

func (m buffer) registration(r *naming.Registration, now naming.Instant) buffer {
	if r.Version != (naming.Version{}) {
		v, start := m.open(1)
		m = v.fixed64(1, r.Version.Time).fixed32(2, r.Version.Node).close(start)
	}
	switch {
	case r.Publication != nil:
		m = m.publication(r.Publication)
	case r.Instance != nil:
		m = m.instance(2, r.Instance, r.Instance.Client)
	case r.Addr != (naming.Addr{}):
		m = m.instance(2, &naming.Instance{IP: r.IP, Port: r.Port, Cluster: r.Cluster, Ephemeral: r.Ephemeral}, nil)
	}
	m = m.uint32(3, wireHealth[r.Health]).fixed64(4, r.HealthTime)
	if r.Health == naming.Expired {
		m = m.uint32(5, uint32(max(0, now.Since(r.RemovedAt)).Milliseconds()))
	}
	if r.Health == naming.Late {
		m = m.bool(6, true)
	}
	if r.SilentSince != 0 {
		m = m.uint32(7, uint32(min(max(0, now.Since(r.SilentSince)), maxSilence).Milliseconds()))
	}
	if r.Twin {
		m = m.bool(10, true)
	}
	return m
}

// The values of Registration.health.
const (
	wireHealthy = iota
	wireUnhealthy
	wireRemoved
)

var wireHealth = [...]uint32{
	naming.Healthy: wireHealthy, naming.Late: wireHealthy, naming.Unhealthy: wireUnhealthy, naming.Expired: wireRemoved,
}

// maxSilence keeps the start of a timeout within the range of the receiver's clock.
const maxSilence = 23 * time.Hour

func (m buffer) publication(p *naming.Publication) buffer {
	for i, in := range p.Instances {
		if i == 0 {
			m = m.instance(2, in, p.Client)
		} else {
			m = m.instance(9, in, nil)
		}
	}
	m, start := m.open(8)
	return m.string(1, p.Client.ID).string(2, p.Client.Node).bool(3, p.Detached).close(start)
}

func (m buffer) instance(field byte, in *naming.Instance, c *naming.Client) buffer {
	m, start := m.open(field)
	return m.instanceFields(in, c).close(start)
}

func (m buffer) instanceFields(in *naming.Instance, c *naming.Client) buffer {
	m = m.string(1, in.IP).uint32(2, uint32(in.Port)).string(3, in.Cluster).fixed64(4, math.Float64bits(in.Weight))
	m = m.bool(5, in.Enabled).bool(6, in.Healthy).bool(7, in.Ephemeral)
	for key, value := range in.Metadata.All() {
		m = m.string(8, key).string(8, value)
	}
	if c != nil {
		m = m.string(10, c.ID).string(11, c.Node)
	}
	if in.ID != "" {
		m = m.string(12, in.ID)
	}
	if in.Precedence != 0 {
		m = m.uint32(13, uint32(protowire.EncodeZigZag(int64(in.Precedence))))
	}
	if in.EditedOffline {
		m = m.bool(14, true)
	}
	return m
}
