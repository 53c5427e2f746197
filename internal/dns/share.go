package dns

import (
	"context"
	"sync"
	"time"

	"nactor/internal/admission"
)

const (
	// A protocol gets these fractions of one core.
	usualShare, overloadShare = 2, 8
	// burst is the time that an idle server has in hand.
	burst = 100 * time.Millisecond
	// No response takes as long as this. Time beyond it has gone to other processes, and is not charged.
	maxPerQuery, maxPerByte = 50 * time.Microsecond, 100 * time.Nanosecond
	// minRest saves a timer for each query.
	minRest = time.Millisecond
)

// share limits the CPU time of the queries of one protocol. They do not join the queue of package
// admission: a flood would keep that queue full, and then heartbeats must wait in it too.
type share struct {
	admission func() *admission.Controller

	mu        sync.Mutex
	paidUntil time.Time
}

// run calls respond, one call at a time, and returns its response. If the calls have used up the
// share, it rests before it returns. Once ctx is done, it returns nil.
func (s *share) run(ctx context.Context, respond func() []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return nil
	}
	start := time.Now()
	resp := respond()
	took := time.Since(start)

	factor := time.Duration(overloadShare)
	if seat, free := s.admission().TryEnter(admission.Read, nil); free {
		seat.Leave()
		factor = usualShare
	}
	if earliest := start.Add(-burst); s.paidUntil.Before(earliest) {
		s.paidUntil = earliest
	}
	s.paidUntil = s.paidUntil.Add(factor * min(took, maxPerQuery+maxPerByte*time.Duration(len(resp))))
	if rest := s.paidUntil.Sub(start) - took; rest >= minRest {
		time.Sleep(rest)
	}
	return resp
}
