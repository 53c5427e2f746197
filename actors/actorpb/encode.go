package actorpb

import (
	"time"

	"github.com/VictoriaMetrics/easyproto"

	"nactor/internal/naming"
)

// Registrations are most of the traffic between nodes and of a node's snapshot. They
// are encoded and decoded by hand, because the generated types would allocate a dozen objects for
// each. The field numbers are those of actorpb.proto. Strings were validated when they entered the
// server; other nodes reject invalid UTF-8.

var marshalers easyproto.MarshalerPool

// EncodeService encodes a [Service]. The age of tombstones is relative to now.
func EncodeService(key naming.Key, list []naming.Registration, now naming.Instant) []byte {
	return AppendService(nil, key, list, now)
}

// AppendService appends what [EncodeService] returns.
func AppendService(b []byte, key naming.Key, list []naming.Registration, now naming.Instant) []byte {
	m := marshalers.Get()
	defer marshalers.Put(m)
	service := m.MessageMarshaler()
	k := service.AppendMessage(1)
	k.AppendString(1, key.Namespace)
	k.AppendString(2, key.Group)
	k.AppendString(3, key.Name)
	for _, r := range list {
		encodeRegistration(service.AppendMessage(2), r, now)
	}
	return m.Marshal(b)
}

// EncodeRegistrations encodes each element as a [Registration]. The age of tombstones is relative
// to now.
func EncodeRegistrations(list []naming.Registration, now naming.Instant) [][]byte {
	m := marshalers.Get()
	defer marshalers.Put(m)
	out := make([][]byte, len(list))
	for i, r := range list {
		m.Reset()
		encodeRegistration(m.MessageMarshaler(), r, now)
		out[i] = m.Marshal(nil)
	}
	return out
}

func encodeRegistration(m *easyproto.MessageMarshaler, r naming.Registration, now naming.Instant) {
	if r.Version != (naming.Version{}) {
		v := m.AppendMessage(1)
		v.AppendFixed64(1, r.Version.Time)
		v.AppendFixed32(2, r.Version.Node)
	}
	switch {
	case r.Publication != nil:
		encodePublication(m, r.Publication)
	case r.Instance != nil:
		encodeInstance(m.AppendMessage(2), r.Instance, r.Instance.Client)
	case r.Addr != (naming.Addr{}):
		encodeInstance(m.AppendMessage(2), &naming.Instance{IP: r.IP, Port: r.Port, Cluster: r.Cluster, Ephemeral: r.Ephemeral}, nil)
	}
	m.AppendUint32(3, wireHealth[r.Health])
	m.AppendFixed64(4, r.HealthTime)
	if r.Health == naming.Expired {
		m.AppendUint32(5, uint32(max(0, now.Since(r.RemovedAt)).Milliseconds()))
	}
	if r.Health == naming.Late {
		m.AppendBool(6, true)
	}
	if r.SilentSince != 0 {
		m.AppendUint32(7, uint32(min(max(0, now.Since(r.SilentSince)), maxSilence).Milliseconds()))
	}
	if r.Twin {
		m.AppendBool(10, true)
	}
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

func encodePublication(m *easyproto.MessageMarshaler, p *naming.Publication) {
	for i, in := range p.Instances {
		if i == 0 {
			encodeInstance(m.AppendMessage(2), in, p.Client)
		} else {
			encodeInstance(m.AppendMessage(9), in, nil)
		}
	}
	publisher := m.AppendMessage(8)
	publisher.AppendString(1, p.Client.ID)
	publisher.AppendString(2, p.Client.Node)
	publisher.AppendBool(3, p.Detached)
}

// encodeInstance encodes an instance as it was registered, without any override.
func encodeInstance(m *easyproto.MessageMarshaler, in *naming.Instance, c *naming.Client) {
	m.AppendString(1, in.IP)
	m.AppendUint32(2, uint32(in.Port))
	m.AppendString(3, in.Cluster)
	m.AppendDouble(4, in.Weight)
	m.AppendBool(5, in.Enabled)
	m.AppendBool(6, in.Healthy)
	m.AppendBool(7, in.Ephemeral)
	for key, value := range in.Metadata.All() {
		m.AppendString(8, key)
		m.AppendString(8, value)
	}
	if c != nil {
		m.AppendString(10, c.ID)
		m.AppendString(11, c.Node)
	}
	if in.ID != "" {
		m.AppendString(12, in.ID)
	}
	if in.Precedence != 0 {
		m.AppendSint32(13, int32(in.Precedence))
	}
	if in.EditedOffline {
		m.AppendBool(14, true)
	}
}
