package webhook

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"nactor/internal/wake"
)

const (
	// gatherTime lets the events of all nodes about one incident arrive.
	gatherTime = 2 * time.Second
	// minInterval allows 6 messages a minute. The strictest provider, DingTalk, allows 20, which
	// leaves room for tests and for a change of the sender.
	minInterval = 10 * time.Second
	maxBackoff  = 5 * time.Minute
	maxAttempts = 10
)

// sender sends the messages of one target, one at a time.
type sender struct {
	Target
	node   string
	client *http.Client
	log    *slog.Logger
	queued wake.Signal

	mu         sync.Mutex
	queue      queue
	inFlight   int
	unreported int // dropped events that no message has mentioned yet
	stats      Stats
}

// enqueue adds the events that the target wants. dropped were lost on the way here.
func (s *sender) enqueue(list []event, dropped int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range list {
		if s.wants(e) && !s.queue.add(e) {
			dropped++
		}
	}
	s.unreported += dropped
	s.stats.Dropped += uint64(dropped)
	if len(s.queue.events) > 0 {
		s.queued.Send()
	}
}

// run sends until ctx ends. Then it tries once more to send what is left, until flush ends.
func (s *sender) run(ctx, flush context.Context) {
	var m *message
	for ctx.Err() == nil {
		select {
		case <-s.queued:
			_ = wake.Sleep(ctx, gatherTime) // a stop only shortens it
			m = s.deliver(ctx, flush, s.next())
		case <-ctx.Done():
		}
	}
	if m != nil && s.attempt(flush, m) != nil {
		s.giveUp(m)
	}
	if m = s.next(); m != nil && s.attempt(flush, m) != nil {
		s.giveUp(m)
	}
}

// next takes the next message from the queue, or returns nil.
func (s *sender) next() *message {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := s.queue.take(formats[s.Format].maxEvents)
	if len(list) == 0 {
		return nil
	}
	if len(s.queue.events) > 0 {
		s.queued.Send()
	}
	m := newMessage(s.node, list, s.unreported)
	s.inFlight, s.unreported = len(list), 0
	return m
}

// deliver sends a message with retries, and waits until the next may be sent. It returns the message
// if ctx ends before a retry.
func (s *sender) deliver(ctx, flush context.Context, m *message) (unsent *message) {
	for attempt := 1; m != nil; attempt++ {
		wait := minInterval - gatherTime
		switch f := s.attempt(flush, m); {
		case f == nil:
			m = nil
		case f.temporary && attempt < maxAttempts:
			wait = max(min(minInterval<<(attempt-1), maxBackoff), f.retryAfter)
		default:
			s.giveUp(m)
			m, wait = nil, max(wait, f.retryAfter)
		}
		if wake.Sleep(ctx, wait) != nil {
			break
		}
	}
	return m
}

func (s *sender) attempt(ctx context.Context, m *message) *failure {
	f := post(ctx, s.client, &s.Target, m)
	if f != nil {
		s.log.Warn("cannot send a webhook message", "target", s.Name, "err", f.reason, "temporary", f.temporary)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if f != nil {
		s.stats.Failed++
		return f
	}
	s.stats.Sent++
	s.inFlight = 0
	return nil
}

func (s *sender) giveUp(m *message) {
	s.log.Warn("dropped a webhook message; nactor events lists what happened", "target", s.Name, "events", len(m.Events))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inFlight = 0
	s.unreported += len(m.Events) + m.Dropped
	s.stats.Dropped += uint64(len(m.Events))
}
