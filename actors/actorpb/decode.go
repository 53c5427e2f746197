package actorpb

import (
	"errors"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/VictoriaMetrics/easyproto"

	"nactor/internal/naming"
)

// DecodeService is the inverse of [EncodeService]. The result does not alias b.
func DecodeService(b []byte, now naming.Instant) (key naming.Key, list []naming.Registration, err error) {
	for f := (fields{rest: b}); f.next(&err); {
		switch f.FieldNum {
		case 1:
			key, err = decodeKey(f.message())
		case 2:
			var r naming.Registration
			r, err = decodeRegistration(f.message(), now)
			list = append(list, r)
		}
	}
	return key, list, err
}

// DecodeRegistrations is the inverse of [EncodeRegistrations].
func DecodeRegistrations(all [][]byte, now naming.Instant) (list []naming.Registration, err error) {
	list = make([]naming.Registration, len(all))
	for i, b := range all {
		if list[i], err = decodeRegistration(b, now); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func decodeKey(b []byte) (key naming.Key, err error) {
	for f := (fields{rest: b}); f.next(&err); {
		switch f.FieldNum {
		case 1:
			key.Namespace = intern(f.str(&err))
		case 2:
			key.Group = intern(f.str(&err))
		case 3:
			key.Name = intern(f.str(&err))
		}
	}
	return key, err
}

func decodeRegistration(b []byte, now naming.Instant) (r naming.Registration, err error) {
	var in naming.Instance
	var health, removedMillis uint32
	var late bool
	var publication *naming.Publication
	var more []*naming.Instance
	for f := (fields{rest: b}); f.next(&err); {
		switch f.FieldNum {
		case 1:
			r.Version, err = decodeVersion(f.message())
		case 2:
			in, err = decodeInstance(f.message())
		case 3:
			health, _ = f.Uint32()
		case 4:
			r.HealthTime, _ = f.Fixed64()
		case 5:
			removedMillis, _ = f.Uint32()
		case 6:
			late, _ = f.Bool()
		case 7:
			millis, _ := f.Uint32()
			r.SilentSince = now.Add(-time.Duration(millis) * time.Millisecond)
		case 8:
			publication, err = decodePublisher(f.message())
		case 9:
			var next naming.Instance
			next, err = decodeInstance(f.message())
			more = append(more, &next)
		case 10:
			r.Twin, _ = f.Bool()
		}
	}
	switch {
	case health >= wireRemoved:
		r.Health, r.RemovedAt = naming.Expired, now.Add(-time.Duration(removedMillis)*time.Millisecond)
	case health == wireUnhealthy:
		r.Health = naming.Unhealthy
	case late:
		r.Health = naming.Late
	}
	if publication != nil {
		if len(more) >= naming.MaxPublication {
			return r, errors.New("a publication has too many instances")
		}
		if publication.Version = r.Version; r.Health != naming.Expired {
			publication.Instances = append([]*naming.Instance{new(in)}, more...)
		}
		for i, in := range publication.Instances {
			in.Client, in.Ordinal, in.Ephemeral, in.Version, in.HealthTime = publication.Client, uint16(i+1), true, r.Version, r.Version.Time
		}
		r.Publication, r.Ephemeral = publication, true
		return r, err
	}
	if r.Addr, r.Ephemeral = in.Addr(), in.Ephemeral; r.Ephemeral && r.Health != naming.Expired {
		in.Healthy, in.Late = r.Health < naming.Unhealthy, r.Health == naming.Late
		in.Version, in.HealthTime, in.Clock = r.Version, r.HealthTime, &naming.BeatClock{}
		r.Instance = new(in)
	}
	return r, err
}

func decodePublisher(b []byte) (p *naming.Publication, err error) {
	p = &naming.Publication{Client: &naming.Client{}}
	for f := (fields{rest: b}); f.next(&err); {
		switch f.FieldNum {
		case 1:
			p.Client.ID = intern(f.str(&err))
		case 2:
			p.Client.Node = intern(f.str(&err))
		case 3:
			p.Detached, _ = f.Bool()
		}
	}
	return p, err
}

func decodeVersion(b []byte) (v naming.Version, err error) {
	for f := (fields{rest: b}); f.next(&err); {
		switch f.FieldNum {
		case 1:
			v.Time, _ = f.Fixed64()
		case 2:
			v.Node, _ = f.Fixed32()
		}
	}
	return v, err
}

// decodeInstance is the inverse of [encodeInstance].
func decodeInstance(b []byte) (in naming.Instance, err error) {
	metadata := make([]string, 0, 2*usualPairs)
	var client naming.Client
	for f := (fields{rest: b}); f.next(&err); {
		switch f.FieldNum {
		case 1:
			in.IP = intern(f.str(&err))
		case 2:
			port, _ := f.Uint32()
			in.Port = int(port)
		case 3:
			in.Cluster = intern(f.str(&err))
		case 4:
			in.Weight, _ = f.Double()
		case 5:
			in.Enabled, _ = f.Bool()
		case 6:
			in.Healthy, _ = f.Bool()
		case 7:
			in.Ephemeral, _ = f.Bool()
		case 8:
			metadata = append(metadata, f.str(&err))
		case 10:
			client.ID = intern(f.str(&err))
		case 11:
			client.Node = intern(f.str(&err))
		case 12:
			in.ID = strings.Clone(f.str(&err))
		case 13:
			precedence, _ := f.Sint32()
			in.Precedence = naming.Precedence(precedence)
		case 14:
			in.EditedOffline, _ = f.Bool()
		}
	}
	if in.Metadata = toMetadata(metadata); client.ID != "" {
		in.Client = new(client)
	}
	return in, err
}

// fields iterates over the fields of a message. A field of an unexpected wire type reads as empty.
type fields struct {
	easyproto.FieldContext
	rest []byte
}

// next advances to the next field. It returns false at the end, or if this or an earlier field has
// set *err.
func (f *fields) next(err *error) bool {
	if len(f.rest) == 0 || *err != nil {
		return false
	}
	if f.rest, *err = f.NextField(f.rest); *err == nil && f.FieldNum == 0 {
		*err = errors.New("a field has the number 0") // as in a file with a zero-filled tail
	}
	return *err == nil
}

func (f *fields) message() []byte {
	b, _ := f.MessageData()
	return b
}

// str returns a string field that aliases the message.
func (f *fields) str(err *error) string {
	s, _ := f.String()
	if !utf8.ValidString(s) {
		*err = errors.New("a string field is not valid UTF-8")
	}
	return s
}

// intern returns a copy of s that does not alias the message.
func intern(s string) string {
	switch s { // the most common names need no allocation
	case naming.DefaultNamespace:
		return naming.DefaultNamespace
	case naming.DefaultGroup:
		return naming.DefaultGroup
	case naming.DefaultCluster:
		return naming.DefaultCluster
	}
	return strings.Clone(s)
}
