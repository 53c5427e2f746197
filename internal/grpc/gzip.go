package grpc

import (
	"context"
	"encoding/binary"
	"reflect"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"nactor/internal/naming/wire"
)

// grpc-go has no API for a message that is already compressed, and a registered compressor will not
// do. It would make every gRPC port of the process accept gzip, and every client advertise it. All
// messages of a stream would pass through it. And its output is copied for each message, so memory
// would grow with the size of a list times its slow subscribers.
//
// So this file uses two internals of grpc-go: the methods of its transport stream, and the fields
// of [grpc.PreparedMsg]. TestLargeListIsCompressed fails if an update changes them.

// encodingStream is the part of grpc-go's transport stream that [grpc.SetSendCompressor] uses.
type encodingStream interface {
	ClientAdvertisedCompressors() []string
	SetSendCompress(name string) error
}

// negotiateGzip announces gzip in the response headers of a call if its client accepts that, and
// reports whether it has. Each message still says in its prefix whether it is compressed.
func (s *Server) negotiateGzip(ctx context.Context) bool {
	const name = "gzip"
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(encodingStream)
	accepted := ok && s.cfg.Compress && slices.Contains(stream.ClientAdvertisedCompressors(), name)
	return accepted && stream.SetSendCompress(name) == nil
}

// compressResponse returns what to send for the response to a unary call.
func (s *Server) compressResponse(ctx context.Context, m *message) any {
	if m.deflated == nil || !s.negotiateGzip(ctx) {
		return m
	}
	return m.compress()
}

// compress returns what to send for m on a call that has negotiated gzip: m itself, unless it has a
// list with a compressed form.
func (m *message) compress() any {
	if m.deflated == nil || m.deflated() == nil {
		return m
	}
	head, tail := wire.GzipAround(append(m.envelope(), m.body[:m.at]...), m.shared, m.body[m.at:])
	payload := mem.BufferSlice{mem.SliceBuffer(head), mem.SliceBuffer(m.deflated()), mem.SliceBuffer(tail)}
	const compressedFlag = 1
	prepared := &grpc.PreparedMsg{}
	setField(prepared, "hdr", binary.BigEndian.AppendUint32([]byte{compressedFlag}, uint32(payload.Len())))
	setField(prepared, "payload", payload)
	return prepared
}

// setField sets an unexported field. It panics unless the name and the type match.
func setField(p *grpc.PreparedMsg, name string, value any) {
	f := reflect.ValueOf(p).Elem().FieldByName(name)
	reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(value))
}
