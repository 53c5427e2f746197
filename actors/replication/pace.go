package replication

import (
	"time"

	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// All messages to a node share one connection, whose queue has no limit. So changes and the pages of
// anti-entropy each have a window: the bytes in flight. It holds what the link carries in about a
// second, which is then the longest that other messages wait.
const (
	minWindow = 64 << 10
	maxWindow = messageSize
)

// resize returns the next window, after it took some time to deliver size bytes.
func resize(window, size int, took time.Duration) int {
	switch {
	case took > 2*timeouts.RetryInterval:
		return max(window/2, minWindow)
	case took < timeouts.RetryInterval && size > window*3/4:
		return min(window*2, maxWindow)
	}
	return window
}

// inFlight tracks the unacknowledged messages with changes.
type inFlight struct {
	messages []sentMessage
	size     int
	window   int
}

type sentMessage struct {
	to     uint64 // its last change
	size   int
	queued int // bytes in flight, including its own
	at     naming.Instant
}

// room returns how many more bytes may be sent.
func (f *inFlight) room() int { return f.window - f.size }

func (f *inFlight) add(to uint64, size int, now naming.Instant) {
	f.size += size
	f.messages = append(f.messages, sentMessage{to, size, f.size, now})
}

// ack removes the messages with changes up to seq.
func (f *inFlight) ack(seq uint64, now naming.Instant) {
	n := 0
	for ; n < len(f.messages) && f.messages[n].to <= seq; n++ {
		f.size -= f.messages[n].size
	}
	if n > 0 {
		last := f.messages[n-1]
		f.window = resize(f.window, last.queued, now.Since(last.at))
		f.messages = append(f.messages[:0], f.messages[n:]...)
	}
}

// reset gives the messages up for lost.
func (f *inFlight) reset() { *f = inFlight{messages: f.messages[:0], window: minWindow} }

// transfer is a period in which large messages keep arriving slowly, here or at the peer. Other
// messages and their responses wait behind them.
type transfer struct {
	began, seen naming.Instant
	backlog     bool // it carries changes that were left to anti-entropy
}

// extend records that a message is arriving.
func (t *transfer) extend(now naming.Instant) {
	if !t.running(now, timeouts.MaxPause) {
		t.began, t.backlog = now, false
	}
	t.seen = now
}

// running reports whether a message was arriving within the last d.
func (t *transfer) running(now naming.Instant, d time.Duration) bool {
	return t.seen != 0 && now.Since(t.seen) < d
}

// maxTransit is the age at which a message is ignored. A connection can deliver it after a
// partition, when what it says is long over.
const maxTransit = timeouts.Request

// longTransfer may outlast the tombstones that supersede what it carries, so all nodes hold theirs.
const longTransfer = naming.DefaultDeleteTimeout

// admit reports whether a late message is accepted. The transfer's time does not count, and the
// transfer lasts until the messages that have queued up behind it are through.
func (t *transfer) admit(now naming.Instant, age time.Duration) bool {
	if !t.running(now, timeouts.MaxPause) {
		return age <= maxTransit
	}
	t.seen = now
	return age <= maxTransit+now.Since(t.began)
}
