package grpc

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"

	"nactor/internal/budget"
)

// gRPC reads a message of any size that it may have, and tells nobody before it has all of it. So each connection looks
// at what passes: the heads of frames, and the length that each message begins with. A large message that is unfinished
// counts against the budget. One that does not fit is given a length that gRPC refuses at once, with RESOURCE_EXHAUSTED.

const (
	// smallIntake is what the unfinished messages of a connection may hold before they count.
	smallIntake = 64 << 10
	// messageCost is how much memory a message takes for each of its bytes: as frames, as text, in the store, in its
	// log and in the history.
	messageCost = 8
	// stallTime is how long an unfinished message may make no progress. Clients send one without a pause.
	stallTime = 10 * time.Second

	prefix = 5 // bytes before a message: whether it is compressed, and its length
)

// intake follows what a client sends. Only who reads the connection uses it, but for the fields at its end.
type intake struct {
	most int // bytes of a message

	preface int // bytes of that of HTTP/2 that have passed
	head    [9]byte
	filled  int    // bytes of head that are there
	stream  uint32 // of the frame
	left    int    // bytes of the frame that are to come
	padding int    // how many of them are no data; -1: the next byte says it
	data    bool
	last    bool // the frame ends the stream

	open  map[uint32]*incoming // by stream
	small int                  // bytes of unfinished messages that do not count

	waiting atomic.Int64 // unfinished messages
	moved   atomic.Int64 // when one of them last went on, ns

	memory *budget.Budget
	mu     sync.Mutex // guards what follows; never taken for a small message
	held   int64      // taken from the budget
	over   bool
}

// incoming is a message of which gRPC does not have everything.
type incoming struct {
	prefix  [prefix]byte
	filled  int   // bytes of prefix that are there
	left    int   // bytes that are to come after it
	small   int   // what counts in intake.small
	cost    int64 // what was taken from the budget
	refused bool  // gRPC reads no further; the client may not know it yet
}

// pass looks at bytes that gRPC is about to read. It reports false when the connection has to end: a message does not
// fit, and it is too late to say so.
func (in *intake) pass(b []byte) bool {
	n := min(len(http2.ClientPreface)-in.preface, len(b))
	in.preface += n
	for b = b[n:]; len(b) > 0; {
		if in.left == 0 {
			n := copy(in.head[in.filled:], b)
			b = b[n:]
			if in.filled += n; in.filled == len(in.head) {
				in.begin()
			}
			continue
		}
		if in.padding < 0 {
			in.padding = int(b[0])
			b = b[1:]
			in.left--
		}
		part := b[:min(in.left, len(b))]
		b = b[len(part):]
		in.left -= len(part)
		if in.data && !in.take(part[:max(len(part)-max(in.padding-in.left, 0), 0)]) {
			return false
		}
		if in.left == 0 {
			in.end()
		}
	}
	return true
}

// begin reads the head of a frame.
func (in *intake) begin() {
	h := &in.head
	in.filled, in.left, in.stream = 0, int(h[0])<<16|int(h[1])<<8|int(h[2]), binary.BigEndian.Uint32(h[5:])&^(1<<31)
	kind, flags := http2.FrameType(h[3]), http2.Flags(h[4])
	in.data, in.padding = kind == http2.FrameData, 0
	if in.data && in.left > 0 && flags.Has(http2.FlagDataPadded) {
		in.padding = -1
	}
	in.last = kind == http2.FrameRSTStream || (in.data || kind == http2.FrameHeaders) && flags.Has(http2.FlagDataEndStream)
	if in.left == 0 {
		in.end()
	}
}

func (in *intake) end() {
	if in.last && in.open[in.stream] != nil {
		in.forget(in.open[in.stream])
	}
}

// take looks at data of a stream.
func (in *intake) take(b []byte) bool {
	for len(b) > 0 {
		m := in.open[in.stream]
		if m == nil {
			// Nearly always a message is in one piece, and nothing has to be remembered.
			if len(b) >= prefix {
				if n := prefix + int(binary.BigEndian.Uint32(b[1:])); n <= len(b) {
					b = b[n:]
					continue
				}
			}
			if m = in.expect(); m == nil {
				return false
			}
		}
		if m.refused {
			return true
		}
		in.moved.Store(time.Now().UnixNano())
		if m.filled < prefix {
			n := copy(m.prefix[m.filled:], b)
			if m.filled += n; m.filled == prefix {
				m.left = int(binary.BigEndian.Uint32(m.prefix[1:]))
				if m.left > in.most || !in.count(m) {
					if n < prefix-1 && m.left <= in.most {
						return false // gRPC has read a part of the length
					}
					copy(b[max(n-prefix+1, 0):n], "\xff\xff\xff\xff")
					m.refused = true
					in.waiting.Add(-1)
					return true
				}
			}
			b = b[n:]
		}
		n := min(m.left, len(b))
		m.left -= n
		b = b[n:]
		if m.filled == prefix && m.left == 0 {
			in.forget(m)
		}
	}
	return true
}

// expect begins a message; nil: the client goes on with too many that were refused.
func (in *intake) expect() *incoming {
	if len(in.open) > 2*maxStreams {
		return nil
	}
	if in.open == nil {
		in.open = map[uint32]*incoming{}
	}
	m := &incoming{}
	in.open[in.stream] = m
	in.waiting.Add(1)
	return m
}

// forget ends a message of the stream of the frame.
func (in *intake) forget(m *incoming) {
	delete(in.open, in.stream)
	if !m.refused {
		in.waiting.Add(-1)
	}
	in.small -= m.small
	if m.cost > 0 {
		in.mu.Lock()
		defer in.mu.Unlock()
		if !in.over {
			in.held -= m.cost
			in.memory.Give(m.cost)
		}
	}
}

// count reserves memory for a message, unless the connection has but little under way.
func (in *intake) count(m *incoming) bool {
	if in.small+m.left <= smallIntake {
		m.small = m.left
		in.small += m.small
		return true
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if cost := int64(m.left) * messageCost; !in.over && in.memory.Take(cost) {
		in.held += cost
		m.cost = cost
		return true
	}
	return false
}

// close gives back what the connection has taken.
func (in *intake) close() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.over {
		in.over = true
		in.memory.Give(in.held)
	}
}

// stalled reports whether a message has begun and does not go on.
func (in *intake) stalled(now time.Time) bool {
	return in.waiting.Load() > 0 && now.Sub(time.Unix(0, in.moved.Load())) > stallTime
}
