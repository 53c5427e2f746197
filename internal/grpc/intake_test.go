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

	"nactor/internal/budget"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/grpc/grpctest"
)

// message is the beginning of one of n bytes, of which some are there.
func message(n, there int) []byte {
	b := binary.BigEndian.AppendUint32([]byte{0}, uint32(n))
	return append(b, make([]byte, there)...)
}

// However the bytes of a connection come, the same messages are seen, and all memory is given back.
func TestIntakeFollowsEveryStream(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var wire bytes.Buffer
		wire.WriteString(http2.ClientPreface)
		f := http2.NewFramer(&wire, nil)
		f.AllowIllegalWrites = true
		rest := map[uint32][]byte{} // what streams are still to send
		for id := uint32(1); id < 12; id += 2 {
			for range 1 + rng.IntN(3) {
				n := []int{0, 10, 3000, 40_000, 200_000}[rng.IntN(5)]
				rest[id] = append(rest[id], message(n, n)...)
			}
		}
		unfinished := rng.IntN(2) == 0 // the last stream lacks a byte
		if unfinished {
			rest[13] = message(100_000, 99_999)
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
		memory := budget.New(1 << 40)
		in := intake{memory: memory, most: defaultMaxMessage}
		want := bytes.Clone(wire.Bytes())
		for b := wire.Bytes(); len(b) > 0; {
			n := min(len(b), 1+rng.IntN(5000))
			if !in.pass(b[:n]) {
				t.Fatalf("seed %d: refused", seed)
			}
			if !bytes.Equal(b[:n], want[:n]) {
				t.Fatalf("seed %d: bytes were changed", seed)
			}
			b, want = b[n:], want[n:]
		}
		if open := len(in.open); (open == 1) != unfinished || open > 1 || int(in.waiting.Load()) != open {
			t.Fatalf("seed %d: %d messages are unfinished, %d wait", seed, open, in.waiting.Load())
		}
		if !unfinished && (memory.Used() != 0 || in.small != 0) {
			t.Errorf("seed %d: %d bytes stay reserved, %d small ones", seed, memory.Used(), in.small)
		}
		if in.close(); memory.Used() != 0 {
			t.Errorf("seed %d: %d bytes stay reserved after the end", seed, memory.Used())
		}
	}
}

// Messages that are begun and not finished take no more memory than there is, and end after a while. Who behaves is served.
func TestUnfinishedMessages(t *testing.T) {
	memory := budget.New(200 << 20)
	r := newRig(t, func(cfg *Config) { cfg.Memory = memory })
	w := r.witness()
	conn, err := grpctest.Unfinish(r.addr, 100, 10<<20)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if n := conn.Refused(); n != 98 { // a message of 10 MB takes 80 of the 200
		t.Errorf("%d of 100 are refused", n)
	}
	w.wellServed()
	p := r.dial()
	p.setup()
	in := frame(typeConfigPublish, []byte(`{"dataId":"d","group":"g","content":"`+strings.Repeat("x", 8<<20)+`"}`))
	if err := p.conn.Invoke(t.Context(), "/Request/request", in, &grpcpb.Payload{}); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("a large message that does not fit: %v", err)
	}
	w.wellServed()
	r.server.conns.endStalled(time.Now())
	if memory.Used() == 0 {
		t.Error("a connection that was heard of just now is ended")
	}
	r.server.conns.endStalled(time.Now().Add(stallTime + time.Second))
	eventually(t, "given back", func() bool { return memory.Used() == 0 })
	if err := p.conn.Invoke(t.Context(), "/Request/request", in, &grpcpb.Payload{}); err != nil {
		t.Errorf("the same message when there is room: %v", err)
	}
}
