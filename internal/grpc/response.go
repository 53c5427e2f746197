package grpc

import (
	"strconv"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// message is a payload that the server sends. Its JSON is body, with shared inserted at the offset
// at. shared is the instances of a service: one copy serves all responses and pushes.
type message struct {
	kind   string
	body   []byte
	shared []byte
	at     int

	deflated func() []byte // of shared; see [naming.Rendering]
}

func (m *message) size() int { return len(m.body) + len(m.shared) }

// codec encodes a [message] as a grpcpb.Payload without copying its JSON. It leaves decoding to
// gRPC's protobuf codec.
type codec struct{ encoding.CodecV2 }

// Field numbers in grpcpb.proto.
const (
	fieldMetadata, fieldType protowire.Number = 2, 3
	fieldBody, fieldValue    protowire.Number = 3, 2
)

// envelope returns the protobuf encoding that precedes the JSON.
func (m *message) envelope() []byte {
	envelope := make([]byte, 0, len(m.kind)+16)
	for _, f := range [...]struct {
		outer, inner protowire.Number
		size         int
		value        string
	}{{fieldMetadata, fieldType, len(m.kind), m.kind}, {fieldBody, fieldValue, m.size(), ""}} {
		envelope = protowire.AppendVarint(protowire.AppendTag(envelope, f.outer, protowire.BytesType),
			uint64(protowire.SizeTag(f.inner)+protowire.SizeBytes(f.size)))
		envelope = protowire.AppendVarint(protowire.AppendTag(envelope, f.inner, protowire.BytesType), uint64(f.size))
		envelope = append(envelope, f.value...)
	}
	return envelope
}

// Marshal implements [encoding.CodecV2].
func (codec) Marshal(v any) (mem.BufferSlice, error) {
	m := v.(*message)
	envelope := m.envelope()
	if m.shared == nil {
		return mem.BufferSlice{mem.SliceBuffer(envelope), mem.SliceBuffer(m.body)}, nil
	}
	return mem.BufferSlice{
		mem.SliceBuffer(envelope), mem.SliceBuffer(m.body[:m.at]), mem.SliceBuffer(m.shared), mem.SliceBuffer(m.body[m.at:]),
	}, nil
}

// response is what a handler returns.
type response struct {
	ErrorCode int
	Message   string
	RequestID string
	Type      string         // InstanceResponse, BatchInstanceResponse
	fields    responseFields // nil if its type has no others
}

// responseFields are the fields specific to a response type.
type responseFields interface {
	// appendTo appends them as JSON members, each preceded by a comma.
	appendTo(m *message)
}

// initialBody is the capacity of a new body, which fits most without their shared part.
const initialBody = 512

// reply encodes a response. Some clients check success, others resultCode.
func reply(kind string, r response) *message {
	b := make([]byte, 0, initialBody)
	if r.ErrorCode == 0 {
		b = append(b, `{"resultCode":200,"errorCode":0`...)
	} else {
		b = strconv.AppendInt(append(b, `{"resultCode":500,"errorCode":`...), int64(r.ErrorCode), 10)
	}
	b = appendOptional(b, `,"message":`, r.Message)
	b = appendOptional(b, `,"requestId":`, r.RequestID)
	b = strconv.AppendBool(append(b, `,"success":`...), r.ErrorCode == 0)
	m := &message{kind: kind, body: appendOptional(b, `,"type":`, r.Type)}
	if r.fields != nil {
		r.fields.appendTo(m)
	}
	m.body = append(m.body, '}')
	return m
}

// errorReply returns an ErrorResponse.
func errorReply(requestID string, code int, message string) *message {
	return reply(typeError, response{ErrorCode: code, Message: message, RequestID: requestID})
}

// appendOptional appends a JSON member unless its value is empty. prefix has its name and the
// punctuation around that.
func appendOptional(b []byte, prefix, value string) []byte {
	if value == "" {
		return b
	}
	return wire.AppendString(append(b, prefix...), value)
}

// serverCheckFields are those of a ServerCheckResponse.
type serverCheckFields struct{ connectionID string }

func (f serverCheckFields) appendTo(m *message) {
	m.body = append(appendOptional(m.body, `,"connectionId":`, f.connectionID), `,"supportAbilityNegotiation":true`...)
}

// serviceListFields are those of a ServiceListResponse.
type serviceListFields struct {
	count int
	names []string
}

func (f serviceListFields) appendTo(m *message) {
	m.body = strconv.AppendInt(append(m.body, `,"count":`...), int64(f.count), 10)
	m.body = wire.AppendStrings(append(m.body, `,"serviceNames":`...), f.names)
}

// serviceFields are those of a QueryServiceResponse, a SubscribeServiceResponse or a
// NotifySubscriberRequest.
type serviceFields struct {
	key   naming.Key
	view  *naming.View // nil for an unknown service
	query wire.Query
}

func (f serviceFields) appendTo(m *message) {
	body, gap := wire.AppendServiceInfo(append(m.body, `,"serviceInfo":`...), f.key, f.view, f.query)
	m.body = body
	m.shared = gap.Hosts.Bytes
	m.at = gap.At
	m.deflated = gap.Hosts.Deflated
}
