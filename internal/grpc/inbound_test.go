package grpc

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"nactor/internal/admission"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/grpc/grpctest"
)

// prefixed returns the prefix of an n-byte message, followed by the first received bytes of its
// body.
func prefixed(n, received int) []byte {
	b := binary.BigEndian.AppendUint32([]byte{0}, uint32(n))
	return append(b, make([]byte, received)...)
}

// However a connection's bytes are split, the tracker sees the same messages and releases all
// memory.
func TestInboundTrackerFollowsEveryStream(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var wire bytes.Buffer
		wire.WriteString(http2.ClientPreface)
		f := http2.NewFramer(&wire, nil)
		f.AllowIllegalWrites = true
		rest := map[uint32][]byte{} // unsent bytes by stream
		for id := uint32(1); id < 12; id += 2 {
			for range 1 + rng.IntN(3) {
				n := []int{0, 10, 3000, 40_000, 200_000}[rng.IntN(5)]
				rest[id] = append(rest[id], prefixed(n, n)...)
			}
		}
		unfinished := rng.IntN(2) == 0 // the last stream lacks a byte
		if unfinished {
			rest[13] = prefixed(100_000, 99_999)
		}
		for len(rest) > 0 {
			for id, b := range rest {
				n := min(len(b), 1+rng.IntN(16_000))
				ends := n == len(b) && id != 13
				if rng.IntN(3) == 0 {
					_ = f.WriteDataPadded(id, ends, b[:n], make([]byte, rng.IntN(200)))
				} else {
					_ = f.WriteData(id, ends, b[:n])
				}
				if rest[id] = b[n:]; len(rest[id]) == 0 {
					delete(rest, id)
				}
			}
			_ = f.WritePing(false, [8]byte{})
		}
		memory := admission.New(admission.Options{Memory: 2 * 1 << 40})
		in := inboundTracker{memory: memory, maxMessage: defaultMaxMessage}
		want := bytes.Clone(wire.Bytes())
		for b := wire.Bytes(); len(b) > 0; {
			n := min(len(b), 1+rng.IntN(5000))
			if !in.scan(b[:n]) {
				t.Fatalf("seed %d: rejected", seed)
			}
			if !bytes.Equal(b[:n], want[:n]) {
				t.Fatalf("seed %d: bytes were changed", seed)
			}
			b, want = b[n:], want[n:]
		}
		if open := len(in.partial); (open == 1) != unfinished || open > 1 || int(in.pending.Load()) != open {
			t.Fatalf("seed %d: %d messages are incomplete, %d pending", seed, open, in.pending.Load())
		}
		if !unfinished && (memory.Status().LargeRequests != 0 || in.freeBytes != 0) {
			t.Errorf("seed %d: %d bytes stay reserved, %d uncharged", seed, memory.Status().LargeRequests, in.freeBytes)
		}
		if in.close(); memory.Status().LargeRequests != 0 {
			t.Errorf("seed %d: %d bytes stay reserved after close", seed, memory.Status().LargeRequests)
		}
	}
}

// Incomplete messages stay within the memory budget and eventually time out. Well-behaved clients
// are still served.
func TestIncompleteMessages(t *testing.T) {
	memory := admission.New(admission.Options{Memory: 2 * 200 << 20})
	r := newRig(t, func(cfg *Config) { cfg.Admission = memory })
	w := r.newCanary()
	conn, err := grpctest.SendPartial(r.addr, 100, 10<<20)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if n := conn.Rejected(); n != 98 { // each 10 MiB message costs 80 MiB of the 200 MiB budget
		t.Errorf("%d of 100 are rejected", n)
	}
	w.assertServed()
	p := r.dial()
	p.setup()
	in := newPayload(typeConfigPublish, []byte(`{"dataId":"d","group":"g","content":"`+strings.Repeat("x", 8<<20)+`"}`))
	if err := p.conn.Invoke(t.Context(), "/Request/request", in, &grpcpb.Payload{}); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("a large message that does not fit: %v", err)
	}
	w.assertServed()
	r.server.conns.closeStalled(time.Now())
	if memory.Status().LargeRequests == 0 {
		t.Error("an active connection was closed")
	}
	r.server.conns.closeStalled(time.Now().Add(stallTimeout + time.Second))
	eventually(t, "the memory is released", func() bool { return memory.Status().LargeRequests == 0 })
	if err := p.conn.Invoke(t.Context(), "/Request/request", in, &grpcpb.Payload{}); err != nil {
		t.Errorf("the same message when there is room: %v", err)
	}
}
