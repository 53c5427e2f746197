package actorpb

import (
	"errors"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/VictoriaMetrics/easyproto"

	"nactor/internal/naming"
)

// DecodeService is the inverse of [EncodeService]. What it returns shares no memory with b.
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
			key.Namespace = own(f.text(&err))
		case 2:
			key.Group = own(f.text(&err))
		case 3:
			key.Name = own(f.text(&err))
		}
	}
	return key, err
}

func decodeRegistration(b []byte, now naming.Instant) (r naming.Registration, err error) {
	var in naming.Instance
	var health, ended uint32
	for f := (fields{rest: b}); f.next(&err); {
		switch f.FieldNum {
		case 1:
			r.Version, err = decodeVersion(f.message())
		case 2:
			in, err = decodeInstance(f.message())
		case 3:
			health, _ = f.Uint32()
		case 4:
			r.Judged, _ = f.Fixed64()
		case 5:
			ended, _ = f.Uint32()
		}
	}
	r.Addr, r.Ephemeral, r.Health = in.Addr(), in.Ephemeral, naming.Health(min(health, uint32(naming.Expired)))
	switch {
	case r.Health == naming.Expired:
		r.Ended = now.Add(-time.Duration(ended) * time.Millisecond)
	case r.Ephemeral:
		in.Healthy, in.Version, in.Judged, in.Clock = r.Health == naming.Healthy, r.Version, r.Judged, &naming.BeatClock{}
		r.Instance = new(in)
	}
	return r, err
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

// decodeInstance decodes the instance of a registration, but for its health, which the registration tells.
func decodeInstance(b []byte) (in naming.Instance, err error) {
	metadata := make([]string, 0, 32)
	var client naming.Client
	for f := (fields{rest: b}); f.next(&err); {
		switch f.FieldNum {
		case 1:
			in.IP = own(f.text(&err))
		case 2:
			port, _ := f.Uint32()
			in.Port = int(port)
		case 3:
			in.Cluster = own(f.text(&err))
		case 4:
			in.Weight, _ = f.Double()
		case 5:
			in.Enabled, _ = f.Bool()
		case 7:
			in.Ephemeral, _ = f.Bool()
		case 8:
			metadata = append(metadata, f.text(&err))
		case 10:
			client.ID = own(f.text(&err))
		case 11:
			client.Node = own(f.text(&err))
		}
	}
	if in.Metadata = toMetadata(metadata); client.ID != "" {
		in.Client = new(client)
	}
	return in, err
}

// fields reads the fields of a message one after the other. One of another type than expected counts as empty.
type fields struct {
	easyproto.FieldContext
	rest []byte
}

// next goes to the next field. False: there is none, or err says what is wrong with this or an earlier one.
func (f *fields) next(err *error) bool {
	if len(f.rest) == 0 || *err != nil {
		return false
	}
	if f.rest, *err = f.NextField(f.rest); *err == nil && f.FieldNum == 0 {
		*err = errors.New("a field has the number 0") // as in a file whose end was never written
	}
	return *err == nil
}

func (f *fields) message() []byte {
	b, _ := f.MessageData()
	return b
}

// text returns a text in the memory of the message.
func (f *fields) text(err *error) string {
	s, _ := f.String()
	if !utf8.ValidString(s) {
		*err = errors.New("a text is not valid UTF-8")
	}
	return s
}

// own copies a text out of its message.
func own(s string) string {
	switch s { // most names are these
	case naming.DefaultNamespace:
		return naming.DefaultNamespace
	case naming.DefaultGroup:
		return naming.DefaultGroup
	case naming.DefaultCluster:
		return naming.DefaultCluster
	}
	return strings.Clone(s)
}
